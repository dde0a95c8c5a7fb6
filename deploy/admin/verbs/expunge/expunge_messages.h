/* The distinct messages that a search has found, and those that the caller has chosen for removal. Several threads may
 * use one table.
 *
 * A message's id has its fingerprint, the arrival time of its newest copy, and its number of copies. A removal takes no
 * newer copy and no more copies than that, so it needs no state from the search. */
#pragma once

#include <pthread.h>

#include "deploy/admin/verbs/verb.h"
#include "proto/schema/expunge.pb-c.h"
#include "storage/mailbox/fingerprint.h"

#define EXPUNGE_MESSAGES_MAX 1000

struct expunge_message {
    uint8_t fingerprint[FINGERPRINT_BYTES];
    int64_t newest_s;
    uint64_t copies; /* This includes the deleted ones. Of a chosen message: how many may still be removed. */

    /* A chosen message lacks the remaining members. */
    int64_t oldest_s;
    uint64_t deleted;
    uint32_t size;
    const char *message_id;
    const char *from;
    const char *return_path;
    const char *subject; /* NULL: the caller may not see it. */
};

struct expunge_messages {
    pthread_mutex_t lock;
    struct arena arena;
    struct expunge_message *list;
    size_t n;
    uint64_t unlisted; /* The number of copies of messages for which the list had no room. */
};

/* One copy that storage has found. */
struct expunge_copy {
    const Pb__Match *match;
    uint32_t size;
    bool deleted; /* The user has expunged it, and could undelete it. */
    bool shows_subject;
};

extern const struct verb_cell expunge_message_cells[];

MUST_CHECK enum err expunge_messages_init(struct expunge_messages *m);
/* It also accepts a zeroed table. */
void expunge_messages_fini(struct expunge_messages *m);

/* --- searching --- */

MUST_CHECK enum err expunge_messages_count(struct verb *v, struct expunge_messages *m, const struct expunge_copy *copy);
/* Outputs the list "messages", the oldest first. It may wait for up to a second, so that mail which arrives after the
 * result is newer than all listed copies. */
void expunge_messages_give(struct verb *v, struct expunge_messages *m);

/* --- removing --- */

/* Fills the table from the parameter `id`, and reports its failure. */
MUST_CHECK enum err expunge_messages_choose(struct verb *v, struct expunge_messages *m);
/* Reserves the removal of a copy. ERR_NOTFOUND: its message is not chosen. ERR_STALE: the search has not counted it. */
MUST_CHECK enum err expunge_messages_reserve(struct expunge_messages *m, const Pb__Match *copy,
                                             struct expunge_message **out);
/* Gives a reservation back, because the copy was not where it had been found. */
void expunge_messages_release(struct expunge_messages *m, struct expunge_message *message);
