/* What a target's scripts may know of the RCPTs that lead to it. A target gets one copy, however many RCPTs lead to it,
 * so its one run sees them all, except blind recipients who forward to it. */
#pragma once

#include "frontend/sieve_host/script_decide.h"
#include "frontend/smtp/envelope/smtp_envelope.h"

/* Sets `in_header` on the RCPTs that follow a forward and that To or Cc names. */
void smtp_paths_find_in_header(struct smtp_envelope *e, struct slice header);

/* A target that a catch-all leads to has all its addresses in X-Original-To. A short list is stored in the target's
 * row. A longer one needs a body that the other recipients do not share, and the scripts' machinery stores that. */

/* Sets each target's `stands_in` and `long_fields`. Call this before the message's data. Fails with ERR_NOMEM. */
MUST_CHECK enum err smtp_paths_find_long_lists(struct smtp_envelope *e);
/* Puts as much of each list as fits into its target's fields. Call this once, when the targets are final. ERR_NOMEM. */
MUST_CHECK enum err smtp_paths_list_caught(struct smtp_envelope *e);
/* Appends X-Original-To and Delivered-To for a target with `long_fields`. Errors are those of the buffer. */
MUST_CHECK enum err smtp_paths_write_long_fields(const struct smtp_envelope *e, const struct smtp_target *t,
                                                 struct buf *out);

/* Sets the recipient's addresses, fields and forward owner. `io_addresses` must have room for a pointer for each RCPT,
 * and must outlive the recipient. Errors are those of the buffer. */
MUST_CHECK enum err smtp_paths_describe(const struct smtp_envelope *e, const struct smtp_target *t,
                                        struct buf *io_addresses, struct script_recipient *io);

/* Whether the RCPT's target at this position is reached only through a private forward. */
bool smtp_paths_is_private(const struct smtp_rcpt *r, uint32_t position);
