/* The fields of one header, in their order and by name. All of it lies in one arena. Errors are those of mail.h. */
#pragma once

#include "frontend/sieve/match/match.h"
#include "proto/base/arena.h"

/* What has been made of a field's value. A slice's `p` is NULL until somebody has asked. */
struct sieve_field_forms {
    struct slice text;
    struct slice addresses;
};

/* A line that is no field is one without a name. */
struct sieve_field {
    const uint8_t *line;
    uint32_t line_bytes; /* with folds and line end */
    uint32_t name_bytes;
    uint32_t value_off; /* in the line */
    uint32_t value_bytes;
    bool deleted;
    bool detached;             /* It is found by its name, but is not part of the header. */
    bool in_part;              /* it is not of the message's own header */
    struct sieve_field *below; /* in the header; deleted fields stay in this list */
    struct sieve_field *next;  /* with the same name */
    struct sieve_field_forms *forms;
};

struct sieve_field_group;

struct sieve_fields {
    struct arena *arena;
    struct sieve_budget *budget;
    bool in_part;
    struct sieve_field *top;
    struct sieve_field *bottom;
    struct sieve_field_group **buckets; /* NULL: the header has not been read */
    size_t n_buckets;
};

/* The caller has set the first three members, and zeroed the others. The fields point into the block. */
MUST_CHECK enum err sieve_fields_read(struct sieve_fields *fields, struct slice block);
MUST_CHECK enum err sieve_fields_find(struct sieve_fields *fields, struct slice name, struct sieve_field **out);
/* These take one whole field, which must live as long as the arena. The first puts it below `above`, or at the top if
 * that is NULL; no field from the top to `above` may have its name. */
MUST_CHECK enum err sieve_fields_insert(struct sieve_fields *fields, struct sieve_field *above, struct slice line);
MUST_CHECK enum err sieve_fields_append(struct sieve_fields *fields, struct slice line);
/* Adds the fields of a block as detached ones. Each becomes the first field of its name. */
MUST_CHECK enum err sieve_fields_add_detached(struct sieve_fields *fields, struct slice block);
MUST_CHECK enum err sieve_fields_remove(struct sieve_fields *fields, struct sieve_field *field);
