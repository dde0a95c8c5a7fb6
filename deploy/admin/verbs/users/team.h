/* Teams. The members are the users who have rights on all of a mailbox's folders, also on future ones. A mark in the
 * directory tells a team from a person's mailbox; teams from before LEVEL_TEAMS have none. Results lie in the arena. */
#pragma once

#include "deploy/admin/verbs/accounts/share.h"

struct verb_team_members {
    struct share_right *list; /* ordered by address */
    size_t n;
};

/* Those in the caller's view. */
MUST_CHECK enum err verb_team_members(struct verb *v, struct account_ref *team, struct verb_team_members *out);
/* Whether the member has a grant for the team's address. */
MUST_CHECK enum err verb_team_member_sends(struct verb *v, const char *team, const char *member, bool *out);

MUST_CHECK enum err verb_team_is_marked(struct verb *v, const char *name, bool *out);
/* Gives each member its usual rights on the folder and its subfolders. It does nothing if the mailbox is not a team's.
 * It reports its failure. */
MUST_CHECK enum err verb_team_folder_share(struct verb *v, struct account_ref *team, const char *folder);
/* made: the account was made as a team. It does nothing in a cluster that has no marks yet. */
MUST_CHECK enum err verb_team_mark(struct verb *v, const char *team, bool made);
/* A mailbox that was not made as a team stops being one when its last member has left. */
MUST_CHECK enum err verb_team_unmark_if_empty(struct verb *v, struct account_ref *team);
