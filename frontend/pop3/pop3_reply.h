/* Replies: the mapping from enum err to -ERR with response codes (RFC 2449, 8; RFC 3206), and the ways a reply is
 * written. */
#pragma once

#include <stdint.h>

#include "proto/base/err.h"

struct buf;
struct pop3_drop;
struct pop3_session;

struct pop3_status {
    const char *code; /* "[SYS/TEMP] ", or "" */
    const char *text;
};

/* Total: every err but OK has a reply. */
struct pop3_status pop3_status_of(enum err e);

/* Each returns OK, or the error that ends the session. */
MUST_CHECK enum err pop3_reply_ok(struct pop3_session *s, const char *text);
MUST_CHECK enum err pop3_reply_err(struct pop3_session *s, enum err e);
/* The lines of LIST or UIDL, and the dot: each message that is not marked has its number and what `column` appends. */
typedef enum err (*pop3_column_fn)(const struct pop3_drop *d, uint32_t index, struct buf *out);
MUST_CHECK enum err pop3_reply_listing(struct pop3_session *s, pop3_column_fn column);
/* The client's own mistake: counted, too many end the session. */
MUST_CHECK enum err pop3_reply_bad(struct pop3_session *s, const char *text);
/* -ERR and the end: always an error. */
MUST_CHECK enum err pop3_reply_close(struct pop3_session *s, enum err e);
