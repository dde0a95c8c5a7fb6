/* The grace period of a mailbox under an autoexpunge rule (deploy/docs/adr/0025-autoexpunge.md). Only a mailbox that a
 * rule applies to, and that has messages, has a row. Deleting the row is always safe, because a new period then begins.
 */
#pragma once

#include "storage/mailbox/row.h"

struct grace_row {
    uint64_t age_ms; /* These two identify the rule. */
    uint64_t rule_set_ms;
    uint64_t since_ms;    /* When the grace period began. */
    uint64_t seen_ms;     /* When the row was last confirmed. */
    uint64_t seen_modseq; /* The account's MODSEQ at `seen_ms`. */
};

static_assert(sizeof(struct grace_row) == 40, "rows are on disk");

/* Reads a mailbox's row. Fails with ERR_NOTFOUND or ERR_CORRUPT. */
MUST_CHECK enum err grace_get(const struct store *s, struct account_id a, uint32_t mailbox, struct grace_row *out);
MUST_CHECK enum err grace_put(const struct store *s, struct account_id a, uint32_t mailbox,
                              const struct grace_row *row);
/* Does nothing if there is no row. */
MUST_CHECK enum err grace_del(const struct store *s, struct account_id a, uint32_t mailbox);
