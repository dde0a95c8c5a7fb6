/* Relayed domains and their lists (storage/directory/relayed.h). Domains are as they are stored, and names are folded
 * local parts. Results lie in the arena. Nothing here prints; errors are those of ctl_setting_change. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_RELAYED_H
#define DEPLOY_PROGRAM_CTL_CTL_RELAYED_H

#include "deploy/program/ctl/ctl_set.h"

enum ctl_relayed { CTL_RELAYED_NO, CTL_RELAYED_ALL, CTL_RELAYED_LISTED };

/* "no", "all", "listed". */
const char *ctl_relayed_name(enum ctl_relayed how);
MUST_CHECK enum err ctl_relayed_get(struct ctl *c, const char *domain, enum ctl_relayed *out);
/* Leaves the list as it is. This write takes the words of ctl_audit. */
MUST_CHECK enum err ctl_relayed_set(struct ctl *c, const char *domain, enum ctl_relayed how);

MUST_CHECK enum err ctl_relayed_list(struct ctl *c, const char *domain, struct ctl_set *out);
/* Changes the list part by part, each by compare-and-set. A name that stays is on the list all the while. `edit` gets a
 * part and the given names that belong into it: ctl_set_add, ctl_set_remove or ctl_relayed_replace. */
typedef enum err (*ctl_relayed_edit)(struct ctl *c, struct ctl_set *io, const struct ctl_set *given);
MUST_CHECK enum err ctl_relayed_replace(struct ctl *c, struct ctl_set *io, const struct ctl_set *given);
MUST_CHECK enum err ctl_relayed_list_change(struct ctl *c, const char *domain, ctl_relayed_edit edit,
                                            const struct ctl_set *names);

#endif /* DEPLOY_PROGRAM_CTL_CTL_RELAYED_H */
