/* Accounts that share folders with each other. A guest who is still remote would go on working in the old copy of a
 * switched owner's folder, and a switched guest has no access to a remote owner's. So they are switched together. */
#pragma once

#include "deploy/admin/migration/job/job.h"

/* Sorts a run's accounts into groups, by their places in its selection. */
struct partners {
    struct run *run;
    bool going_back;     /* the accounts are to become remote: their local partners are named, in notes */
    size_t *parent;      /* a forest; each tree is a group. Under the run's lock */
    bool *shares_anyone; /* of each account */
    struct arena arena;
};

MUST_CHECK enum err partners_open(struct run *r, struct partners *out);
void partners_close(struct partners *p);
/* Joins the job's account with its selected partners, by the imported rights. A remote partner who is not selected is
 * named: as a problem, or with --force in a note. Any thread. */
void partners_find(struct partners *p, struct account_job *j);
/* After the last import, which may have brought further rights: names the account's guests in the same way. */
void partners_find_new(struct partners *p, struct account_job *j);

struct partner_place {
    size_t account; /* in the selection */
    size_t group;
    bool last; /* one of the group shares with anyone, so it is switched after all others */
};
/* All accounts, group by group, and those with `last` at the end. NULL without memory. */
struct partner_place *partners_order(struct partners *p);
