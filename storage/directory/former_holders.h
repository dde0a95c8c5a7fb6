/* Who has left an address or a login name (SETTING_FORMER_HOLDER). A source knows mailboxes only by such names, so
 * `account import` must not give it to the name's next holder. The setting outlasts the user and the domain, and has
 * only hashes. It is written for users whom a panel knows, and for all users as long as there is a source. */
#pragma once

#include "storage/directory/directory.h"

enum dir_leaving {
    DIR_USER_REMOVED,       /* leaves its address and its login name */
    DIR_USER_RENAMED,       /* leaves its address */
    DIR_LOGIN_NAMES_CHANGED /* leaves its login name */
};

/* The name of the setting, in the arena. ERR_INVAL, ERR_NOMEM. */
MUST_CHECK enum err dir_former_holder_name(struct arena *a, const char *name, char **out);
/* As FormerHolder.import_id. */
uint64_t dir_former_holder_id(const char *import_id);
/* Comes before the change, from LEVEL_PRUNE on. user: folded. version: the entry's index. */
MUST_CHECK enum err dir_former_holder_put(const struct store *s, const char *user, struct account_id account,
                                          enum dir_leaving how, uint64_t version);
