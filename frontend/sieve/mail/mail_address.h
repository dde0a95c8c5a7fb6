/* Mail addresses in one spelling: those of a message, which are read leniently, and those of a script, which must be
 * right. The caller pays the steps: the work is linear in the text. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/buf.h"

struct sieve_mail_address {
    struct slice all;    /* local part, "@" and domain, with quotes only if the local part needs them */
    struct slice local;  /* without quotes */
    struct slice domain; /* in the case and the spelling that it was written in */
    bool valid;          /* if not, `all` has what text there was, and the other two are empty */
};

/* A list in packed form. A copy of it can be walked again. */
struct sieve_mail_addresses {
    struct slice rest;
};

/* Appends the packed addresses of a field's raw value. ERR_NOMEM, ERR_LIMIT of the buf. */
MUST_CHECK enum err sieve_mail_addresses_pack(struct slice value, struct buf *out);
/* False at the end. The texts lie in the list. */
bool sieve_mail_address_next(struct sieve_mail_addresses *list, struct sieve_mail_address *out);

/* Reads a path of the envelope, as sieve_facts has it. One without a domain is not `valid`, and neither is the null
 * path, whose `all` is empty. The texts lie in the arena or in the path. ERR_INVAL: it is no path. ERR_NOMEM. */
MUST_CHECK enum err sieve_mail_path_parse(struct slice path, struct arena *arena, struct sieve_mail_address *out);

/* An address that a script gives. */
struct sieve_given_address {
    const char *address; /* spelled as `all` is, and fit for RCPT and for a header field; it may have UTF-8 */
    struct slice name;   /* the phrase before "<", without quotes: UTF-8 without control characters; may be empty */
};

/* sieve-address = addr-spec / [phrase] "<" addr-spec ">" (RFC 5228, 2.4.2.3), with comments and white space, but no
 * route, group or second address. The texts lie in the arena. ERR_INVAL: it is no such address. ERR_NOMEM. */
MUST_CHECK enum err sieve_given_address_parse(struct slice text, struct arena *arena, struct sieve_given_address *out);
