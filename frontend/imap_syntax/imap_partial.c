#include "frontend/imap_syntax/imap_partial.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"

/* partial-range = nz-number ":" nz-number / "-" nz-number ":" "-" nz-number */
bool imap_parse_partial_range(struct imap_cursor *c, struct imap_partial *io)
{
    if (io->first != 0) {
        return imap_parse_fail(c, "PARTIAL may be given only once");
    }
    if (!imap_parse_sp(c)) {
        return false;
    }
    io->from_end = imap_take(c, '-');
    if (!imap_parse_nz_number(c, &io->first) || !imap_parse_char(c, ':')) {
        return false;
    }
    if (imap_take(c, '-') != io->from_end) {
        return imap_parse_fail(c, "The ends of a PARTIAL range must have the same sign");
    }
    return imap_parse_nz_number(c, &io->last);
}

struct imap_span imap_partial_span(const struct imap_partial *p, uint32_t n)
{
    if (p->first == 0) {
        return (struct imap_span){0, n};
    }
    uint32_t skipped = u32_min(u32_min(p->first, p->last) - 1, n);
    uint32_t end = u32_min(u32_max(p->first, p->last), n);
    if (p->from_end) {
        return (struct imap_span){n - end, n - skipped};
    }
    return (struct imap_span){skipped, end};
}

enum err imap_span_add(const struct uidset *set, struct imap_span span, struct uidset *io)
{
    if (span.from == span.to) {
        return OK;
    }
    SCOPED_UIDSET(bounds);
    SCOPED_UIDSET(members);
    TRY(uidset_add_range(&bounds, uidset_at(set, span.from), uidset_at(set, span.to - 1)));
    TRY(uidset_intersect(&members, set, &bounds));
    return uidset_union(io, &members);
}

enum err imap_partial_keep(const struct imap_partial *p, const struct uidset *gone, struct uidset *io)
{
    if (p->first == 0) {
        return OK;
    }
    SCOPED_UIDSET(kept);
    TRY(uidset_subtract(io, gone));
    TRY(imap_span_add(io, imap_partial_span(p, uidset_count(io)), &kept));
    return uidset_copy(io, &kept);
}
