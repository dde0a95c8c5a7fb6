/* Aliases: what one is now, and changes that nobody else's change gets in between. Addresses are as they are stored
 * (verb_name). Results lie in the arena. Nothing here prints. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "deploy/admin/verbs/aliases/targets.h"

#define VERB_NO_ALIAS PHRASE("no_alias", "there is no such alias (see `pillarbox ctl alias list`)")

/* The alias of exactly this address. */
MUST_CHECK enum err verb_alias_get(struct verb *v, const char *address, struct verb_targets *out);
/* Like verb_alias_get, with the result in another arena. */
MUST_CHECK enum err verb_alias_read(struct verb *v, const char *address, struct arena *arena, struct verb_targets *out);
/* The alias "@domain": its catch-all, or what makes it an alias domain. */
MUST_CHECK enum err verb_alias_get_domain(struct verb *v, const char *domain, struct verb_targets *out);

/* Reads the alias, lets `edit` fill `made`, which is empty at first, and stores that with its audit line. Begins again
 * if somebody else has changed the alias meanwhile. Nothing is written after an error of `edit`, or if nothing changes.
 * What `edit` allocates in the verb's arena is freed if it is called again. ERR_NOTFOUND: no such domain. */
typedef enum err (*verb_alias_edit)(struct verb *v, const struct verb_targets *old, struct verb_targets *made,
                                    void *user);
MUST_CHECK enum err verb_alias_change(struct verb *v, const char *address, verb_alias_edit edit, void *user);
/* The same for the forward of this account. ERR_NOTFOUND: it has lost the address meanwhile. */
MUST_CHECK enum err verb_alias_change_of(struct verb *v, const char *address, uint64_t forwarder, verb_alias_edit edit,
                                         void *user);
/* The same for targets that follow another change, such as a rename. An alias that an import has made stays one. */
MUST_CHECK enum err verb_alias_follow(struct verb *v, const char *address, verb_alias_edit edit, void *user);
/* The same for targets that do not depend on the old ones. out_old may be NULL. */
MUST_CHECK enum err verb_alias_replace(struct verb *v, const char *address, const struct verb_targets *targets,
                                       struct verb_targets *out_old);
