/* Where an account's mail is served: one row with a packed Remote (proto/schema/migration.proto). An account without
 * the row is local and not frozen. */
#pragma once

#include "proto/base/arena.h"
#include "proto/schema/migration.pb-c.h"
#include "storage/mailbox/row.h"

/* *out is in the arena, with `frozen` as it is at now_ms. It is NULL if the account has no row. */
MUST_CHECK enum err remote_get(const struct store *s, struct account_id a, uint64_t now_ms, struct arena *arena,
                               Pb__Remote **out);
MUST_CHECK enum err remote_put(const struct store *s, struct account_id a, const Pb__Remote *r);
/* For callers that need no more than Remote.remote. */
MUST_CHECK enum err remote_is_remote(const struct store *s, struct account_id a, bool *out);

/* Whether this cluster serves the account: it is local and not frozen. r may be NULL. */
static inline bool remote_served_here(const Pb__Remote *r)
{
    return r == NULL || (!r->remote && !r->frozen);
}

/* Whether the account is remote, and the import has made this mailbox since it became so. r may be NULL. */
static inline bool remote_has_copy(const Pb__Remote *r, const struct mailbox_row *mailbox)
{
    return r != NULL && r->remote && mailbox->imported == r->period;
}
