/* Flags in responses, and by their names for scripts. */
#pragma once

#include "frontend/imap/session/imap_view.h"
#include "frontend/imap_syntax/imap_out.h"

/* "(\Seen $Forwarded)"; keywords by the view's table. overflow: IMAP_OVERFLOW_BYTES, or NULL. */
void imap_out_flags(struct imap_out *o, const struct imap_view *v, uint64_t flags, const uint8_t *overflow,
                    bool recent);

/* The overflow columns: an element for each row with FLAG_OVERFLOW, in order. */
struct imap_overflow {
    struct slice rest;
    struct slice more; /* empty when no row has so many */
    uint8_t bits[IMAP_OVERFLOW_BYTES];
};
/* Takes the row's, valid until the next one; NULL for a row without. ERR_CORRUPT when a column is too short. Rows must
 * come in order. */
MUST_CHECK enum err imap_overflow_next(struct imap_overflow *o, uint64_t flags, const uint8_t **out);
/* "* FLAGS (...)" and "* OK [PERMANENTFLAGS (...)]", after SELECT and when the keyword table has changed. */
void imap_out_flag_tables(struct imap_out *o, const struct imap_view *v);

/* The flags of a row. overflow: IMAP_OVERFLOW_BYTES, which are read only with FLAG_OVERFLOW. The keywords of `table`
 * are the mailbox's, in the order of their numbers; the result points to its names. ERR_NOMEM. */
MUST_CHECK enum err imap_flags_of(uint64_t bits, const uint8_t *overflow, struct imap_flags table, struct arena *arena,
                                  struct imap_flags *out);
/* "\Seen $Forwarded" in the arena. */
MUST_CHECK enum err imap_flags_text(const struct imap_flags *flags, struct arena *arena, const char **out);
