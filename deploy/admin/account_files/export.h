/* Writes users and aliases so that import_read reads them back unchanged. */
#pragma once

#include <jansson.h>

#include "deploy/admin/account_files/import.h"

/* A passwd-file has no aliases, and a virtual map no users. IMPORT_ALIASES has neither: it is only read. */
bool export_has_users(enum import_format format);
bool export_has_aliases(enum import_format format);
/* The properties that its users have. */
unsigned export_properties(enum import_format format);

struct export_layout {
    enum import_format format;
    unsigned settings; /* the properties outside the account's row for which a table has columns */
    bool rules;        /* A table has the column IMPORT_RULES. */
};

/* Appends what stands before the entries. */
MUST_CHECK enum err export_head(struct export_layout layout, struct buf *out);
/* Append a line; an alias has a target at least. ERR_UNSUPPORTED: the format cannot hold one of the addresses or
 * the rules, and nothing was appended. */
MUST_CHECK enum err export_user(struct export_layout layout, const struct import_entry *e, struct buf *out);
MUST_CHECK enum err export_alias(struct export_layout layout, const struct import_entry *e, struct buf *out);
/* Appends the line with the rules of "@domain". It fails like export_user. */
MUST_CHECK enum err export_domain(struct export_layout layout, const struct import_entry *e, struct buf *out);

/* A value as JSON lines and `apply` have it. NULL without memory, or if a text is not UTF-8. */
json_t *export_json(const struct property *p, struct property_value x);
