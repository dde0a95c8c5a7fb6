#include "proto/message/message_id.h"

#include "proto/message/mail_address.h"

static bool part_is_acceptable(struct slice part)
{
    const bool quoted = part.n >= 2 && part.p[0] == '"' && part.p[part.n - 1] == '"';
    for (size_t i = 0; i < part.n; i++) {
        if (part.p[i] >= 0x7f || (!quoted && (part.p[i] <= ' ' || part.p[i] == '@'))) {
            return false;
        }
    }
    return part.n > 0;
}

static bool id_has_both_parts(struct slice id)
{
    const struct mail_address parts = mail_address_split(id);
    return parts.has_at && part_is_acceptable(slice_trim(parts.local)) && part_is_acceptable(slice_trim(parts.domain));
}

/* msg-id = [CFWS] "<" id-left "@" id-right ">" [CFWS]
 * Other punctuation than a second "@" is allowed, since servers accept far more than the grammar does. */
bool msg_id_is_valid(struct slice field)
{
    const struct slice rest = slice_sub(field, slice_find(field, '<') + 1, field.n);
    const size_t end = slice_find(rest, '>');
    return end < rest.n && id_has_both_parts(slice_sub(rest, 0, end));
}

bool msg_id_lacks_only_brackets(struct slice id)
{
    for (size_t i = 0; i < id.n; i++) {
        if (id.p[i] <= ' ' || id.p[i] >= 0x7f || strchr("<>()", id.p[i]) != NULL) {
            return false;
        }
    }
    return id.n <= MSG_BARE_ID_BYTES_MAX && id_has_both_parts(id);
}
