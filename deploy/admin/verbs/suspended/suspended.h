/* A user's forward, scripts and shares that are not in effect until somebody confirms them. */
#pragma once

#include "deploy/admin/verbs/aliases/forward.h"
#include "deploy/admin/verbs/sieve/sieve_running.h"

#define SUSPENDED_SECURED PB__SUSPENDED_ITEM__REASON__SECURED
#define SUSPENDED_NEW_HOLDER PB__SUSPENDED_ITEM__REASON__NEW_HOLDER

#define VERB_SUSPENDED_ID_PARAM                                                                                        \
    {                                                                                                                  \
        "id", PARAM_WORD, PARAM_ARG | PARAM_UNSCOPED, "ID of the suspended item, as listed by `suspended list`."       \
    }
#define VERB_NO_SUSPENDED_ITEM                                                                                         \
    PHRASE("no_suspended_item", "the user has no such suspended item (see `pillarbox ctl suspended list`)")

/* --- Suspending. If an item cannot be recorded, because the user's list is full or the cluster's level is too low,
 * these functions warn and succeed. The item must end in any case. --- */

/* These two only record the item. The caller ends it afterwards. */
MUST_CHECK enum err verb_suspended_forward_add(struct verb *v, const struct account_ref *user,
                                               Pb__SuspendedItem__Reason reason, const struct verb_forward *forward);
MUST_CHECK enum err verb_suspended_script_add(struct verb *v, const struct account_ref *user,
                                              Pb__SuspendedItem__Reason reason,
                                              const struct verb_running_script *script);
/* Records and removes the rights of all guests, also of those who are removed or in another domain, because they may
 * return. The members of a team keep theirs. Adds the number of affected guests to *io_count. */
MUST_CHECK enum err verb_shares_suspend(struct verb *v, const struct account_ref *user,
                                        Pb__SuspendedItem__Reason reason, bool is_team, size_t *io_count);

/* --- The verbs. Each reads its parameters `address` and `id`. --- */

extern const struct verb_cell verb_suspended_cells[];

MUST_CHECK enum err verb_suspended_list(struct verb *v);
MUST_CHECK enum err verb_suspended_confirm(struct verb *v);
MUST_CHECK enum err verb_suspended_discard(struct verb *v);
