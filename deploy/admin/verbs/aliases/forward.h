/* A user's forward: the alias of the user's own name. It keeps a copy if it names the user. Nothing here looks its
 * targets up, so nothing tells whether another's address exists, or where it leads. */
#pragma once

#include "deploy/admin/verbs/aliases/alias.h"

extern const struct verb_cell verb_forward_fields[];

struct verb_forward {
    struct verb_targets targets; /* without the user */
    bool keep_copy;
};

/* user: as it is stored. The result lies in the arena. */
MUST_CHECK enum err verb_forward_of(struct verb *v, const char *user, const struct verb_targets *alias,
                                    struct verb_forward *out);
uint64_t verb_forward_version(const struct verb_forward *f);
/* Removes it, whatever it is. ERR_NOTFOUND: the account has lost the address meanwhile. */
MUST_CHECK enum err verb_forward_end(struct verb *v, const char *user, struct account_id account);
/* Gives the fields and the version. */
void verb_forward_give(struct verb *v, const struct verb_forward *f);

/* The `check` of a parameter that names where mail is forwarded. */
MUST_CHECK enum err verb_forward_target_check(struct verb *v, const struct verb_param *p, const char *text,
                                              uint64_t *out);
/* Refuses "ann@gmail", a slip that would lose mail. Reports its failure. */
MUST_CHECK enum err verb_forward_domain_check(struct verb *v, const char *param, const char *target);
