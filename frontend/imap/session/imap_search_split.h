/* Runs a search program of any size and depth, although storage accepts only small ones (proto/mail/search_limits.h).
 *
 * A program that fits is sent as it is. Of a larger one, storage evaluates the subtrees that fit, as many together as
 * possible, and their UIDs are intersected and united here. NOT is pushed down to those subtrees, so a message that
 * arrives or is expunged between two requests never matches by mistake. Each key is sent once. The recursion, and the
 * number of UID sets in memory, grow with the logarithm of the number of keys. */
#pragma once

#include "proto/base/uidset.h"
#include "proto/schema/read.pb-c.h"

/* Replaces *out with the UIDs that match a program, and sets *out_modseq to their highest MODSEQ. */
typedef enum err (*imap_search_fn)(void *ctx, Pb__SearchKey *key, struct uidset *out, uint64_t *out_modseq);

/* Calls fn once or several times, and has the same results. ERR_LIMIT: a single search string does not fit into a
 * request. ERR_NOMEM, and the errors of fn. */
MUST_CHECK enum err imap_search_split(Pb__SearchKey *key, imap_search_fn fn, void *ctx, struct uidset *out,
                                      uint64_t *out_modseq);
