/* A shard's bounded history of mail. Rows are packed TraceEvents, and stay in the shard where they
 * happened. A row's key is the number of bytes that were appended before it: so rows lie in the order of apply, and the
 * size of the history needs no row of its own. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/phrase.h"
#include "proto/schema/queue_admin.pb-c.h"
#include "storage/mailbox/key.h"

/* What happened to some recipients of a message, or to an account. Every pointer may be NULL. */
struct trace {
    Pb__TraceEvent__Kind kind;
    uint64_t ms; /* of the entry */
    const Pb__QueueMessage *message;
    const char *account_name; /* for the events of an account, which have no message */
    const char *const *recipients;
    size_t n_recipients;
    const Pb__QueueReply *reply;
    const char *tls;
    const char *reason; /* of a hold, or of an operator's command */
    uint64_t due_ms;    /* of the next attempt */

    bool scoped; /* the entry has LEVEL_TRACE, so the event says who may see it. The rest counts only then */
    bool local;  /* the recipients are addresses as the sender has named them, and need not be the mail's own */
    uint64_t accepted_ms; /* of the message; 0: now */
    const char *account;  /* that the recipient has led to, if that has another name */
    const char *folder;
    Pb__JunkCause junk_cause; /* This field and the next are as in TraceEvent. */
    bool not_forwarded;

    bool for_users; /* the entry has LEVEL_TRACE_USERS, so the event has the message's author and `accounts` */
    const uint64_t *accounts; /* as TraceEvent.accounts. A row takes as many as it has room for */
    size_t n_accounts;

    bool journal; /* This field and the next two are as in TraceEvent. */
    uint64_t forward_account;
    bool forward_named;
    const struct phrase *phrase; /* The phrase of `reason`. It is dropped if the row has no room for it. */
};

/* Stands for a message that is not queued. login: who has submitted it, or "". It points to the texts. */
Pb__QueueMessage trace_message(char *id, char *reverse_path, char *login, char *message_id);

/* Appends one row, or as many as the recipients need. Texts that are too long are cut. Fails only as the store does.
 * *io_end saves the search for the last row: it is what the previous call left there, or 0 if anything else may have
 * changed the history since. */
MUST_CHECK enum err trace_append(const struct store *s, uint64_t *io_end, const struct trace *t);

struct trace_extent {
    uint64_t bytes;
    uint64_t oldest_ms; /* UINT64_MAX: the history is empty */
};

MUST_CHECK enum err trace_extent_get(const struct store *s, struct trace_extent *out);

#define TRACE_DROP_ROWS_MAX 2000

/* Drops the oldest rows while they are older than before_ms or the history is larger than keep_bytes.
 * *out_dropped_ms: the latest time among them, or 0. */
MUST_CHECK enum err trace_drop(const struct store *s, uint64_t before_ms, uint64_t keep_bytes,
                               uint64_t *out_dropped_ms);

struct trace_row {
    uint64_t start; /* its key */
    uint64_t end;   /* the next row's */
    uint64_t ms;
    struct slice packed;
};

/* Takes apart what a scan of SHARD_TRACES gives. Both: ERR_CORRUPT. */
MUST_CHECK enum err trace_row_decode(struct slice rest, struct slice value, struct trace_row *out);
MUST_CHECK enum err trace_row_event(const struct trace_row *row, struct arena *arena, Pb__TraceEvent **out);
