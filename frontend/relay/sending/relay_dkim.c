#include "frontend/relay/sending/relay_dkim.h"

#include "proto/base/piece.h"
#include "proto/message/message.h"

/* frontend/sign folds a field only between its tags. */
static bool is_rsa(struct slice tags)
{
    while (tags.n > 0) {
        struct slice tag = piece_take(&tags, ';');
        while (tag.n > 0 && tag.p[0] <= ' ') {
            tag = slice_sub(tag, 1, tag.n);
        }
        if (slice_istarts_with(tag, "a=rsa-")) {
            return true;
        }
    }
    return false;
}

size_t relay_dkim_filter(uint8_t *prefix, size_t n, enum route_dkim wanted)
{
    if (wanted == ROUTE_DKIM_BOTH || n == 0) {
        return n;
    }
    struct slice rest = slice_make(prefix, n);
    struct slice name, value, field;
    bool wants_rsa = wanted == ROUTE_DKIM_RSA;
    size_t kept = 0;
    while (msg_header_next(&rest, &name, &value, &field)) {
        if (slice_ieq_str(name, "DKIM-Signature")) {
            if (!wants_rsa || !is_rsa(value)) {
                continue;
            }
            wants_rsa = false; /* those who ask for RSA take one signature at most */
        }
        memmove(prefix + kept, field.p, field.n);
        kept += field.n;
    }
    memmove(prefix + kept, prefix + n - rest.n, rest.n);
    return kept + rest.n;
}
