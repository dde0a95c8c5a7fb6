/* Shared by the files of the view. */
#pragma once

#include "frontend/sieve/mail/mail.h"
#include "frontend/sieve/mail/mail_body.h"
#include "frontend/sieve/mail/mail_fields.h"

/* For a buffer whose size follows from what is in memory already, so that ERR_LIMIT always means the budget. */
#define SIEVE_MAIL_NO_LIMIT (SIZE_MAX / 4)

/* A message may ask for so many converters that they would spend the budget. Text that needs more than these is taken
 * as it stands (RFC 5228, 2.7.2). */
#define SIEVE_MAIL_CONVERTERS_MAX 4000

/* The budget grows with the body, but only while the body is read, so that no other work gains time by a large message.
 * The first number is granted for each byte that is read, until the second has been granted for each byte of the body.
 * A test takes 5 to 10 steps for a byte of usual text. */
#define SIEVE_MAIL_STEPS_PER_READ_BYTE 200
#define SIEVE_MAIL_STEPS_PER_BODY_BYTE 2000

/* A header that sieve_mail_header has given out. */
struct sieve_mail_version {
    struct slice header;
    const struct sieve_mail_version *older;
};

/* What is remembered of a part. */
struct sieve_part_cache {
    struct sieve_fields *fields;           /* in `part_headers`; NULL: not read */
    struct slice bodies[SIEVE_BODY_FORMS]; /* in `part_bodies`; `p` is NULL: not kept */
    bool is_too_long[SIEVE_BODY_FORMS];    /* to be kept */
    bool has_converter;                    /* it is counted in `n_converters` */
};

struct sieve_mail {
    const struct sieve_message *message;
    struct arena *arena;
    struct sieve_budget *budget;
    uint64_t steps_to_grant; /* that sieve_mail_grant can still add to the budget */
    uint64_t n_converters;   /* of iconv, for fields and parts */

    struct sieve_fields fields;
    size_t header_bytes;
    struct slice header;
    bool header_is_stale; /* the fields have changed since `header` was made */
    const struct sieve_mail_version *versions;

    struct msg_outline outline; /* without parts until it is asked for */
    struct sieve_part_cache *part_caches;
    struct arena part_headers; /* emptied when it has grown large */
    struct arena part_bodies;

    struct buf scratch;
    struct slice window; /* the last piece, if it lies in `scratch` */
    uint64_t window_off; /* in the body */
};

/* Adds steps to the budget for so many bytes of the body or of its text, which are about to be looked at. */
void sieve_mail_grant(struct sieve_mail *mail, size_t bytes);
/* The fields of a part that is not SIEVE_PART_TOP. */
MUST_CHECK enum err sieve_mail_part_fields(struct sieve_mail *mail, uint32_t part, struct sieve_fields **out);
/* A sink's `put` for a sink whose user is a struct buf. */
MUST_CHECK enum err sieve_sink_collect(struct sieve_sink *sink, struct slice piece);
/* Copies the text to the arena. `p` is not NULL afterwards, also for an empty text. */
MUST_CHECK static inline enum err sieve_mail_keep(struct arena *arena, struct slice text, struct slice *out)
{
    const void *copy = arena_dup(arena, text.p, text.n);
    TRY_ALLOC(copy);
    *out = slice_make(copy, text.n);
    return OK;
}
