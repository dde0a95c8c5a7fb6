#include "frontend/mail/queued/queued_header.h"

#include "frontend/verify/dkim/dkim_coverage.h"
#include "proto/base/scope.h"
#include "proto/message/fold.h"
#include "proto/message/message.h"
#include "proto/message/message_id.h"
#include "proto/message/utf8.h"

#define CONVERTED_FIELDS_MAX 64 /* Each one costs a pass over the header. */

enum err queued_header_split(struct slice prefix, struct buf *out_signatures, struct buf *out_others)
{
    struct slice name, value, field;
    while (msg_header_next(&prefix, &name, &value, &field)) {
        TRY(buf_append_slice(dkim_is_signing_field(name) ? out_signatures : out_others, field));
    }
    return OK;
}

/* --- ASCII --- */

static enum err field_to_ascii(struct slice field, struct buf *out)
{
    if (utf8_is_ascii(field)) {
        return buf_append_slice(out, field);
    }
    SCOPED_BUF(encoded, QUEUED_HEADER_BYTES_MAX);
    TRY(msg_header_encode(field, "unknown-8bit", &encoded));
    if (!utf8_is_ascii(buf_slice(&encoded))) {
        return ERR_UNSUPPORTED;
    }
    return msg_header_fold(buf_slice(&encoded), out);
}

enum err queued_header_to_ascii(struct slice header, struct buf *out)
{
    struct slice rest = header;
    struct slice name, value, field;
    unsigned converted = 0;
    while (msg_header_next(&rest, &name, &value, &field)) {
        if (!utf8_is_ascii(field) && (++converted > CONVERTED_FIELDS_MAX || dkim_header_covers(header, name))) {
            return ERR_UNSUPPORTED;
        }
        TRY(field_to_ascii(field, out));
    }
    return buf_append_slice(out, rest);
}

/* --- Message-ID --- */

struct message_ids {
    size_t n;
    struct slice valid; /* The first field that is valid; empty if none is. */
    struct slice last_value;
};

static struct message_ids message_ids_find(struct slice header)
{
    struct message_ids ids = {.last_value = slice_str("")};
    struct slice name, value, field;
    while (msg_header_next(&header, &name, &value, &field)) {
        if (!slice_ieq_str(name, "Message-ID")) {
            continue;
        }
        ids.n++;
        ids.last_value = slice_trim(value);
        if (ids.valid.n == 0 && msg_id_is_valid(value)) {
            ids.valid = field;
        }
    }
    return ids;
}

bool queued_header_has_bad_id(struct slice header)
{
    const struct message_ids ids = message_ids_find(header);
    return (ids.n > 1 || (ids.n == 1 && ids.valid.n == 0)) && !dkim_header_covers(header, slice_str("Message-ID"));
}

/* An id that only lacks its brackets is kept, so that replies still match the sender's copy. */
static enum err message_id_write(const struct message_ids *ids, const char *id, const char *hostname, struct buf *out)
{
    if (ids->valid.n > 0) {
        return buf_append_slice(out, ids->valid);
    }
    if (msg_id_lacks_only_brackets(ids->last_value)) {
        return buf_printf(out, "Message-ID: <%.*s>\r\n", (int)ids->last_value.n, (const char *)ids->last_value.p);
    }
    return buf_printf(out, "Message-ID: <%s@%s>\r\n", id, hostname);
}

enum err queued_header_repair_id(struct slice header, const char *id, const char *hostname, struct buf *out)
{
    const struct message_ids ids = message_ids_find(header);
    struct slice name, value, field;
    size_t seen = 0;
    if (!queued_header_has_bad_id(header)) {
        return ERR_UNSUPPORTED;
    }
    while (msg_header_next(&header, &name, &value, &field)) {
        if (!slice_ieq_str(name, "Message-ID")) {
            TRY(buf_append_slice(out, field));
        } else if (++seen == ids.n) {
            TRY(message_id_write(&ids, id, hostname, out));
        }
    }
    return buf_append_slice(out, header);
}
