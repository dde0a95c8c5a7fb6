/* Replies: strings, and OK, NO and BYE with response codes (RFC 5804, 1.3). Each function returns OK, or the error that
 * ends the session. */
#pragma once

#include "proto/base/err.h"
#include "proto/base/slice.h"

struct managesieve_session;

struct managesieve_status {
    const char *code; /* NULL: none */
    const char *text;
};

extern const struct managesieve_status managesieve_too_large;
/* For any error of the store of scripts. */
struct managesieve_status managesieve_status_of(enum err e);

/* Any octets: quoted where the grammar allows it, else as a literal. */
MUST_CHECK enum err managesieve_write_string(struct managesieve_session *s, struct slice text);
MUST_CHECK enum err managesieve_write_literal(struct managesieve_session *s, struct slice text);

MUST_CHECK enum err managesieve_reply_ok(struct managesieve_session *s, const char *text);
MUST_CHECK enum err managesieve_reply_no(struct managesieve_session *s, const char *code, const char *text);
/* OK, or NO for this error of the store. */
MUST_CHECK enum err managesieve_reply_result(struct managesieve_session *s, enum err result);
/* NO to the client's own mistake. It ends a SASL exchange, and too many in a row end the session. */
MUST_CHECK enum err managesieve_reply_bad(struct managesieve_session *s, const char *text);
/* Always an error. */
MUST_CHECK enum err managesieve_reply_bye(struct managesieve_session *s, const char *code, const char *text);
