/* SPDX-License-Identifier: MIT */
/*
 * The XML of S3's responses: nested elements with text. Attributes and namespaces are ignored.
 *
 * The agent is deployed with its libraries, and Debian 12's libxml2 (through libstdc++) and expat
 * both need glibc 2.36, which Ubuntu 22.04 and RHEL 9 lack.
 */
#ifndef ORDEAL_TOPOLOGIES_ARCHIVE_S3_XML_H
#define ORDEAL_TOPOLOGIES_ARCHIVE_S3_XML_H

#include "lib/base/arena.h"

struct xml_element {
    const char *name; /* without its namespace prefix */
    const char *text; /* what follows its last child, or all of its content */
    struct xml_element *parent, *first_child, *last_child, *next;
};

/* Returns the root element, or NULL if the document is malformed or incomplete, or has a DTD. */
const struct xml_element *xml_parse(struct arena *arena, const char *document);
/* Returns the text of the first child with that name, or NULL. `element` may be NULL. */
const char *xml_child_text(const struct xml_element *element, const char *name);

#endif
