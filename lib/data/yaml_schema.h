/* SPDX-License-Identifier: MIT */
/*
 * JSON schemas (draft 7) of YAML files, made from the tables that read them. They serve an editor's
 * completion: every valid file fits them, but not every file that fits them is valid.
 */
#ifndef ORDEAL_LIB_YAML_SCHEMA_H
#define ORDEAL_LIB_YAML_SCHEMA_H

#include "lib/data/yaml.h"

/* A whole file, whose key `schema` has the value `format`. */
json_t *yaml_schema_of_file(const char *format, const struct yaml_field *fields);
json_t *yaml_schema_of_fields(const struct yaml_field *fields);
/* `nodes` gives the schema of a PARAM_NODES value; NULL: anything. */
json_t *yaml_schema_of_params(const struct param *params, json_t *(*nodes)(void) );
/* These take over their argument. */
json_t *yaml_schema_of_mapping(json_t *properties);
json_t *yaml_schema_of_words(json_t *words); /* one of them, in any case */
json_t *yaml_schema_one_or_list(json_t *item);
json_t *yaml_schema_or_scalar(json_t *schema);

#endif
