/* Ends the rights to send from an address (sender identities) when their reason ends, and returns them after a restore.
 * Such a right names an address, so it would count for that address's next holder. Names are as they are stored. */
#pragma once

#include "deploy/admin/verbs/transition/transition.h"

/* Stands for the future owner of a domain that is removed. */
#define VERB_NO_KEEPER UINT64_MAX

/* Visits each right of another user that stands for the address, also with a detail or in an alias domain. The visit
 * gets the right as it is stored. Users whose rights the request itself declares are left out. */
typedef enum err (*verb_send_holder_visit)(struct verb *v, const char *holder, const char *address, void *user);
MUST_CHECK enum err verb_send_rights_visit(struct verb *v, const char *address, verb_send_holder_visit visit,
                                           void *user);
/* Ends all rights of other users to send from the address. */
MUST_CHECK enum err verb_send_rights_end(struct verb *v, const char *address);
/* Gives a user the right again. */
MUST_CHECK enum err verb_send_rights_return(struct verb *v, const char *holder, const char *address);

/* Ends the rights between the domain and those hosted domains that do not belong to `keeper`, its future owner. */
MUST_CHECK enum err verb_send_rights_cut(struct verb *v, const char *domain, uint64_t keeper);
/* Does the same, but only to the rights that the domain's own users have. */
MUST_CHECK enum err verb_send_rights_cut_users(struct verb *v, const char *domain, uint64_t keeper);
/* Ends the user's rights for domains that the user's present tenant does not own, with a warning. */
MUST_CHECK enum err verb_send_rights_confine(struct verb *v, const char *user);
/* Removes the rights for other owners' domains from a saved setting, in memory. */
MUST_CHECK enum err verb_send_rights_confine_saved(struct verb *v, const char *user, Pb__Setting *io,
                                                   bool *out_any_left);
