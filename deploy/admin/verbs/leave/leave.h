/* The steps of `user leave`, in their order. None depends on an earlier run, so an interrupted one is repeated. Each
 * reads the verb's parameters, reports its failure, and may reset the arena. */
#pragma once

#include "deploy/admin/verbs/accounts/folder_copy.h"
#include "deploy/admin/verbs/users/memberships.h"

struct verb_leave {
    struct account_ref user;
    bool dry_run;
    bool remove;
    bool has_left;                    /* An earlier run has marked the user as a leaver. */
    struct verb_folder_copy copy;     /* its parent is NULL if nobody gets the folders */
    struct verb_folder_counts counts; /* of that copy */
    uint64_t tenant;
    uint64_t deleted_messages; /* Number of messages that the removal deletes without copying them. */
    uint64_t deleted_bytes;
};

/* leave_check.c: refuses what can be foreseen, and warns of mail that nobody will read or that is deleted, before
 * anything is changed. It fills the fields from `has_left` on; `counts` only for a dry run. */
MUST_CHECK enum err verb_leave_check(struct verb *v, struct verb_leave *l);

/* leave_access.c: checks the forward and the reply as their own verbs do, and writes nothing. */
MUST_CHECK enum err verb_leave_settings_check(struct verb *v, const struct verb_leave *l);
/* Ends all ways in, and sets the forward and the reply. When it returns, all frontends know of that. */
MUST_CHECK enum err verb_leave_shut_out(struct verb *v, const struct verb_leave *l);
/* Ends the user's rights in other mailboxes, and gives a row for each of those. */
MUST_CHECK enum err verb_leave_teams(struct verb *v, const struct verb_leave *l);

/* leave_rules.c: gives a row for each rule or script of a colleague that redirects mail to the user. */
extern const struct verb_cell verb_leave_rule_cells[];
void verb_leave_rules(struct verb *v, const struct verb_memberships *own);

/* leave_mail.c: copies the folders and removes the mailbox, as far as either is asked for. */
MUST_CHECK enum err verb_leave_mail(struct verb *v, struct verb_leave *l);
/* For a run that has ended between the removal of the account and that of its name. */
MUST_CHECK enum err verb_leave_name_remove(struct verb *v, const struct verb_leave *l);
