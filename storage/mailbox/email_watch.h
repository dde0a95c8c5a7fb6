/* Reports the emails that a thread deletes. Many operations delete emails, far below the code that applies an entry,
 * and all of them pass through email.c. */
#pragma once

#include "proto/base/id.h"

struct email_watch {
    /* Called before the transaction is committed. An email that only gets another body is not reported. */
    void (*deleted)(void *ctx, struct account_id account, uint64_t email);
    void *ctx;
};

/* Sets the calling thread's watcher, which must stay valid until the next call. NULL removes it. */
void email_watch_set(const struct email_watch *watch);
