/* Trains Rspamd's Bayes classifier, through its controller, with the messages that users move into or out of Junk. It
 * has a thread of its own, and sends one message at a time. Learn jobs wait in memory only (learn_queue.h), so those
 * that wait at the end are lost. */
#pragma once

#include "frontend/backend/backend.h"
#include "proto/base/uidset.h"

struct rspamd_learn;

struct rspamd_learn_config {
    const char *url;           /* "": nothing is learnt */
    const char *password_file; /* "": no password is sent */
    uint64_t timeout_ms;       /* for one message */
    struct backend *backend;   /* outlives the struct rspamd_learn */
};

/* Checks how the URL is written. ERR_INVAL with the reason in why. */
MUST_CHECK enum err rspamd_learn_url_check(const char *url, struct buf *why);
/* *out is NULL without a URL. ERR_INVAL, ERR_IO with the reason in why. */
MUST_CHECK enum err rspamd_learn_open(const struct rspamd_learn_config *cfg, struct rspamd_learn **out,
                                      struct buf *why);
/* Nobody may call rspamd_learn_add any more. NULL is fine. */
void rspamd_learn_close(struct rspamd_learn *t);
/* Queues the messages. Any thread; it does not wait. `rspamd_learn` is the struct rspamd_learn. */
void rspamd_learn_add(void *rspamd_learn, const struct account_ref *account, struct mailbox_id mailbox,
                      const struct uidset *uids, bool spam);
