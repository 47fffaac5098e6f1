/* SPDX-License-Identifier: MIT */
/* The bytes of a YAML file as libyaml gets them, and libyaml's errors with their likely cause. */
#ifndef ORDEAL_LIB_YAML_SOURCE_H
#define ORDEAL_LIB_YAML_SOURCE_H

#include <yaml.h>

#include "lib/base/buffer.h"
#include "lib/data/yaml.h"

#define YAML_NO_BREAK_SPACE "\xc2\xa0"
#define YAML_NO_BREAK_SPACE_FOUND "this line has a no-break space (U+00A0), replace it with a space"

/* Sets up `ret_text`, which the caller frees in any case: UTF-8 without a byte order mark. */
enum status yaml_source_read(const char *path, struct buffer *ret_text, struct error *err);
/* Reports why `parser` stopped in `text`. */
void yaml_source_complain(const struct buffer *text, const yaml_parser_t *parser,
                          struct yaml_errors *errors);

#endif
