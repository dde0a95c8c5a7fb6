/* PARTIAL (RFC 9394): a range of positions in a command's results, counted from the first or from the last. Pure. */
#pragma once

#include "frontend/imap_syntax/imap_parse.h"
#include "proto/base/uidset.h"

/* As the client wrote it, so `first` may be the greater one. All zeros: the command has no PARTIAL. */
struct imap_partial {
    uint32_t first;
    uint32_t last;
    bool from_end; /* the numbers were negative */
};

/* The positions from <= i < to, counted from 0. */
struct imap_span {
    uint32_t from;
    uint32_t to;
};

/* After the word PARTIAL. Fails if *io has a range already. */
bool imap_parse_partial_range(struct imap_cursor *c, struct imap_partial *io);

/* The part of n results that the range asks for; it may be empty. Without a range it is all of them. */
struct imap_span imap_partial_span(const struct imap_partial *p, uint32_t n);

/* Adds the members of `set` at these positions to *io. */
MUST_CHECK enum err imap_span_add(const struct uidset *set, struct imap_span span, struct uidset *io);
/* For UID FETCH: leaves in *io only the UIDs that the range asks for, where those in `gone` do not count. Without a
 * range it changes nothing. */
MUST_CHECK enum err imap_partial_keep(const struct imap_partial *p, const struct uidset *gone, struct uidset *io);
