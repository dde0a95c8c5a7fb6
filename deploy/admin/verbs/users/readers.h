/* Finds mail that would be accepted although nobody reads it. A mailbox has a reader if its user can sign in, or if it
 * is shared with a user who can. `leaver` is the stored address of a user who no longer counts, or "".
 *
 * The results only serve warnings. So a mailbox counts as read if it cannot be examined, or lies outside the caller's
 * scope. The functions leave the verb's arena as it is. */
#pragma once

#include "deploy/admin/verbs/verb.h"

/* The readers that a change is about to take away. `includes` gets a user's stored address, or "anyone". */
struct verb_departures {
    bool (*includes)(struct verb *v, const void *of, const char *name);
    const void *of;
};

bool verb_mailbox_is_unread(struct verb *v, const char *user, const char *leaver);
bool verb_mailbox_is_unread_without(struct verb *v, const char *user, const struct verb_departures *gone);
/* Reports whether all mail for the address ends in mailboxes without a reader. A leaver's forward is not followed,
 * because it does not pass on mail that was redirected to it. */
bool verb_address_is_unread(struct verb *v, const char *address, const char *leaver);

/* Warns that nobody will read the mail for this address. */
void verb_unread_warn(struct verb *v, const char *address);
/* Warns that the team or shared mailbox loses its last reader. */
void verb_unread_team_warn(struct verb *v, const char *team);
/* Warns of each team or shared mailbox whose last reader is the leaver. */
void verb_unread_teams_warn(struct verb *v, const char *leaver);
/* Warns of each of the user's teams and shared mailboxes that has no reader after the departures. io_examined collects
 * the ids of those accounts, so that several calls examine and name each only once. */
void verb_unread_teams_warn_without(struct verb *v, const char *user, const struct verb_departures *gone,
                                    struct buf *io_examined);
