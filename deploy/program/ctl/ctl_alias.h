/* Aliases: what one is now, and changes that nobody else's change gets in between. Addresses are as they are stored
 * (ctl_name). Results lie in the arena. Nothing here prints. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_ALIAS_H
#define DEPLOY_PROGRAM_CTL_CTL_ALIAS_H

#include "deploy/program/ctl/ctl.h"

#define CTL_NO_ALIAS "there is no such alias (see `pillarbox ctl alias list`)"

/* Without targets there is no alias. */
struct ctl_targets {
    char **list;
    size_t n;
};

/* The alias of exactly this address. */
MUST_CHECK enum err ctl_alias_get(struct ctl *c, const char *address, struct ctl_targets *out);
/* The alias "@domain": its catch-all, or what makes it an alias domain. */
MUST_CHECK enum err ctl_alias_get_domain(struct ctl *c, const char *domain, struct ctl_targets *out);
/* The domain to which an alias domain with these targets leads; NULL: they are addresses. */
const char *ctl_targets_domain(const struct ctl_targets *t);
/* The place of an address among them, in either spelling of its domain; t->n if it is not there. */
size_t ctl_targets_find(struct ctl *c, const struct ctl_targets *t, const char *address);
/* Appends an address that is not there yet. ERR_LIMIT. */
MUST_CHECK enum err ctl_targets_add(struct ctl *c, struct ctl_targets *t, const char *address);
/* With spaces between them; NULL without memory. */
const char *ctl_targets_text(struct ctl *c, const struct ctl_targets *t);

/* Reads the alias, lets `edit` fill `made`, which is empty at first, and stores that with its audit line. Begins again
 * if somebody else has changed the alias meanwhile. Nothing is written after an error of `edit`, or if nothing changes.
 * ERR_NOTFOUND: no such domain. */
typedef enum err (*ctl_alias_edit)(struct ctl *c, const struct ctl_targets *old, struct ctl_targets *made, void *user);
MUST_CHECK enum err ctl_alias_change(struct ctl *c, const char *address, ctl_alias_edit edit, void *user);
/* The same for targets that do not depend on the old ones. out_old may be NULL. */
MUST_CHECK enum err ctl_alias_replace(struct ctl *c, const char *address, const struct ctl_targets *targets,
                                      struct ctl_targets *out_old);

#endif /* DEPLOY_PROGRAM_CTL_CTL_ALIAS_H */
