/* The queue of messages that wait for Rspamd to learn them. Accounts are served round robin, and each account's jobs in
 * order. Pure; not thread-safe. */
#pragma once

#include "frontend/backend/backend.h"
#include "proto/base/list.h"
#include "proto/base/uidset.h"

#define LEARN_QUEUE_PER_ACCOUNT_MAX 200
#define LEARN_QUEUE_ACCOUNTS_MAX 1000

struct learn_job {
    struct mailbox_id mailbox;
    uint32_t uid;
    bool spam;
};

struct learn_queue {
    struct list accounts; /* the next one is first */
    uint32_t n_accounts;
};

void learn_queue_init(struct learn_queue *l);
void learn_queue_fini(struct learn_queue *l);
/* Returns how many learn jobs were dropped for lack of room. An account loses its oldest ones, since the later ones may
 * correct them. */
uint32_t learn_queue_add(struct learn_queue *l, const struct account_ref *account, struct mailbox_id mailbox,
                         const struct uidset *uids, bool spam);
/* False: there is none. */
bool learn_queue_take(struct learn_queue *l, struct account_ref *out_account, struct learn_job *out);
