/* What the commands and tests share that look at the message: the run's view, the part that a loop stands at, and the
 * fields that names and tags select. */
#pragma once

#include "frontend/sieve/engine/sieve_command.h"
#include "frontend/sieve/mail/mail.h"

/* :index and :last (RFC 5260, 6) */
extern const struct sieve_tag sieve_tags_index[];
/* :mime and :anychild (RFC 5703, 4) */
extern const struct sieve_tag sieve_tags_mime[];

MUST_CHECK enum err sieve_call_mail(struct sieve_call *call, struct sieve_mail **out);

/* Where the innermost foreverypart stands, which may be in a script that has included this one. */
struct sieve_loop {
    uint32_t depth; /* 0: there is no loop, and `part` is SIEVE_PART_TOP */
    uint32_t part;
};
MUST_CHECK enum err sieve_call_loop(struct sieve_call *call, struct sieve_loop **out);
/* For `check`: how many foreverypart of this script stand around the call. */
uint32_t sieve_call_loops_around(const struct sieve_call *call);

/* For `check` of a command with :index. */
MUST_CHECK enum err sieve_select_check(struct sieve_call *call);

/* A walk over fields: part by part, and within a part name by name. */
struct sieve_select {
    struct sieve_call *call;
    struct sieve_mail *mail;
    const struct slice *names;
    uint32_t n_names;
    const struct sieve_argument *index; /* NULL: all fields */
    uint32_t part;
    uint32_t part_end;
    uint32_t next_name;
    struct sieve_field *next;
    uint64_t passed; /* fields of this part */
    uint64_t wanted; /* with :index, the number of this part's field from the top; 0: it has none */
};

/* Selects by the call's :mime, :anychild, :index and :last. An index counts through all names, in each part anew. */
MUST_CHECK enum err sieve_select_begin(struct sieve_call *call, const struct slice *names, uint32_t n_names,
                                       struct sieve_select *out);
/* NULL at the end. The field may be deleted before the next call. */
MUST_CHECK enum err sieve_select_next(struct sieve_select *select, struct sieve_field **out);

/* The whole of a test whose arguments are names and keys: `show` hands the values of each field to
 * sieve_compare_value. */
typedef enum err (*sieve_field_show)(struct sieve_call *call, struct sieve_mail *mail, struct sieve_field *field);
MUST_CHECK enum err sieve_select_compare(struct sieve_call *call, sieve_field_show show, enum sieve_values values,
                                         bool *out_result);

enum sieve_address_part {
    SIEVE_ADDRESS_ALL,
    SIEVE_ADDRESS_LOCAL,
    SIEVE_ADDRESS_DOMAIN,
    SIEVE_ADDRESS_USER,  /* the local part before the delimiter of its detail (RFC 5233) */
    SIEVE_ADDRESS_DETAIL /* and behind it */
};

/* By the call's tag of sieve_tags_address_part. */
enum sieve_address_part sieve_call_address_part(const struct sieve_call *call);
/* Hands the part to sieve_compare_value, if the address has it. One that is not valid has only SIEVE_ADDRESS_ALL. */
MUST_CHECK enum err sieve_compare_address(struct sieve_call *call, enum sieve_address_part part,
                                          const struct sieve_mail_address *address);
