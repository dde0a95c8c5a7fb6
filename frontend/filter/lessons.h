/* Messages that wait to be taught to a spam filter. Accounts take turns, and each has its lessons in their order. Pure;
 * not thread-safe. */
#ifndef FRONTEND_FILTER_LESSONS_H
#define FRONTEND_FILTER_LESSONS_H

#include "frontend/backend/backend.h"
#include "proto/base/list.h"
#include "proto/base/uidset.h"

#ifdef __cplusplus
extern "C" {
#endif

#define LESSONS_PER_ACCOUNT_MAX 200
#define LESSONS_ACCOUNTS_MAX 1000

struct lesson {
    struct mailbox_id mailbox;
    uint32_t uid;
    bool spam;
};

struct lessons {
    struct list accounts; /* the next one is first */
    uint32_t n_accounts;
};

void lessons_init(struct lessons *l);
void lessons_fini(struct lessons *l);
/* Returns how many lessons were dropped for lack of room. An account loses its oldest ones, since the later ones may
 * correct them. */
uint32_t lessons_add(struct lessons *l, const struct account_ref *account, struct mailbox_id mailbox,
                     const struct uidset *uids, bool spam);
/* False: there is none. */
bool lessons_take(struct lessons *l, struct account_ref *out_account, struct lesson *out);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_FILTER_LESSONS_H */
