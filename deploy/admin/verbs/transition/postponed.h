/* A forward or a right to send connects two users, and can return only when both exist. If a restore finds that the
 * other user is removed too, it stores the link for that user's restore. Users can therefore be restored in any order.
 * The links are kept in a mark (alias_mark.h) that is named after the awaited account. */
#pragma once

#include "deploy/admin/verbs/directory/setting.h"

/* Stores a link until the account is restored. Returns ERR_LIMIT if too many links wait for that account. */
MUST_CHECK enum err verb_postponed_add(struct verb *v, uint64_t awaited, Pb__PostponedLink link);
/* Sets *out to the mark with the links that wait for the account, or to NULL. It is allocated in the arena. */
MUST_CHECK enum err verb_postponed_get(struct verb *v, uint64_t awaited, const Pb__AliasMark **out);
/* Forgets the links. An interrupted restore needs them again, so only the account's next removal calls this. */
MUST_CHECK enum err verb_postponed_end(struct verb *v, uint64_t awaited);
