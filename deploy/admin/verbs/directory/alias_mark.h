/* An alias has no identity besides its address. So a removal marks each alias from which it takes a user, and a restore
 * rejoins only an alias that still has this mark. The mark ends when an administrator removes or creates the alias.
 * `forwarder` is the account whose forward the alias is, or 0. Below LEVEL_ENDED_GRANTS there are no marks. */
#pragma once

#include "deploy/admin/verbs/directory/setting.h"

/* Sets *out_id to the id of the alias's mark. If it has none, it gets one if `creates` is true; otherwise the id is 0.
 */
MUST_CHECK enum err verb_alias_mark_take(struct verb *v, const char *alias, uint64_t forwarder, bool creates,
                                         uint64_t *out_id);
/* Sets *out to the mark, in the arena, or to NULL. */
MUST_CHECK enum err verb_alias_mark_get(struct verb *v, const char *alias, uint64_t forwarder,
                                        const Pb__AliasMark **out);
/* Records whether the alias is missing because removals have taken its last target. */
MUST_CHECK enum err verb_alias_mark_emptied(struct verb *v, const char *alias, uint64_t forwarder, bool emptied);
MUST_CHECK enum err verb_alias_mark_end(struct verb *v, const char *alias);
/* Call it when a user's forward is ended or replaced on purpose, so that no restore adds a target to it. */
MUST_CHECK enum err verb_forward_mark_end(struct verb *v, const char *user, struct account_id account);
/* Lets the mark follow its alias into a renamed domain. */
MUST_CHECK enum err verb_alias_mark_move(struct verb *v, const char *from, const char *to);
/* Lets `edit` change the mark, which is empty if there was none, and stores it for another year. */
typedef enum err (*verb_mark_edit)(struct verb *v, Pb__AliasMark *io, void *user);
MUST_CHECK enum err verb_alias_mark_edit(struct verb *v, const char *alias, verb_mark_edit edit, void *user);
/* Sets io_found[i] for each of the aliases that has a mark. It reads many marks in one call. */
MUST_CHECK enum err verb_alias_marks_find(struct verb *v, const char *const *aliases, size_t n, bool *io_found);
/* Stores the mark, which expires after a year. */
MUST_CHECK enum err verb_alias_mark_put(struct verb *v, const char *alias, Pb__AliasMark mark);
