/* Runs Sieve scripts over messages of one mailbox, for IMAPSIEVE (imap_sieve_event.h) and FILTER. It takes one message
 * at a time, and each needs a call to storage: so memory does not grow with their number, and other connections go on.
 */
#pragma once

#include "frontend/imap/sieve/imap_actions.h"

struct imap_sieve {
    struct imap_session *s;
    const struct sieve_script *scripts;
    uint32_t n_scripts;
    struct mailbox_id mailbox;
    const char *mailbox_name;
    const char *cause; /* of an event; NULL: it is FILTER */
    /* May be NULL. Gives the flags of a message that have changed, in the arena. */
    enum err (*changed_flags)(void *user, uint32_t uid, struct arena *arena, struct imap_flags *out);
    /* Is told of each message, unless that has been expunged. */
    void (*done)(void *user, uint32_t uid, const struct imap_outcome *outcome);
    void *user;
};

/* "line 3, column 1: ...", in the arena or static. */
const char *imap_sieve_problem(const struct sieve_problem *problem, struct arena *arena);

/* What goes wrong with one message is in its outcome. An error means that storage does not answer or the mailbox is
 * gone: the remaining messages stay as they are. FILTER also ends when its client is gone. */
MUST_CHECK enum err imap_sieve_run(const struct imap_sieve *run, const struct uidset *uids);
