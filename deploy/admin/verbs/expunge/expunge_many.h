/* This module runs `mail expunge` for a selection of accounts. If one account fails, the others are still searched. */
#pragma once

#include "deploy/admin/verbs/expunge/expunge_account.h"

extern const struct verb_cell verb_expunge_account_cells[];
extern const struct verb_cell verb_expunge_unreached_cells[];

struct verb_expunge_outcome {
    struct verb_expunge_count total;
    bool permanent;  /* Some messages cannot be undeleted. */
    bool incomplete; /* The list "unreached" has rows. */
};

/* Expunges from the accounts that the verb's parameters select. Outputs all of the result except its totals. */
MUST_CHECK enum err verb_expunge_many(struct verb *v, const struct verb_expunge_filter *filter,
                                      struct verb_expunge_outcome *out);
