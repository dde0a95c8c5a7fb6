#include "storage/method/read.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/mailbox/content.h"
#include "storage/method/node_info.h"

enum err method_mailbox(const struct store *s, uint64_t account, uint64_t mailbox, struct account_row *out_account,
                        struct mailbox_row *out_mailbox)
{
    struct account_id a = {account};
    TRY(account_get_live(s, a, out_account));
    return mailbox_get_complete(s, a, mailbox, out_mailbox);
}

enum err method_body_range(const struct store *s, const struct email_row *email, uint32_t offset, uint32_t length,
                           struct buf *out)
{
    if (offset >= email_bytes(email) || length == 0) {
        return OK;
    }
    uint32_t n = u32_min(u32_min(length, BODY_REPLY_MAX), email_bytes(email) - offset);
    return content_read(s, email, offset, n, out);
}

bool method_damage_lasts(const struct read_context *rc)
{
    return rc->node != NULL && rc->node->is_repairing != NULL && !rc->node->is_repairing(rc->node->ctx, rc->shard);
}

enum err method_uids(ProtobufCBinaryData in, struct uidset *out)
{
    enum err e = uidset_decode(out, pb_slice(in), SIZE_MAX);
    if (e == ERR_CORRUPT) {
        return ERR_INVAL;
    }
    return e;
}

enum err method_pack_uids(struct arena *a, const struct uidset *set, ProtobufCBinaryData *out)
{
    SCOPED_BUF(b, SIZE_MAX / 2);
    TRY(uidset_encode(set, &b));
    void *copy = arena_dup(a, buf_slice(&b).p, b.len);
    TRY_ALLOC(copy);
    *out = pb_bytes(slice_make(copy, b.len));
    return OK;
}

static size_t varint_bytes(uint32_t v)
{
    uint8_t unused[10];
    return varint_put(unused, v);
}

enum err method_pack_uids_page(struct arena *a, const struct uidset *set, uint32_t from_uid, size_t bytes_max,
                               ProtobufCBinaryData *out, uint32_t *out_next)
{
    size_t first = 0;
    while (first < set->n && set->runs[first].last < from_uid) {
        first++;
    }
    size_t end = first;
    uint32_t before = 0;
    for (size_t bytes = varint_bytes(UINT32_MAX); end < set->n; end++) {
        const struct uidset_run *r = &set->runs[end];
        bytes += varint_bytes(r->first - before) + varint_bytes(r->last - r->first);
        if (bytes > bytes_max && end > first) {
            break;
        }
        before = r->last;
    }
    struct uidset page = {.runs = first < set->n ? &set->runs[first] : NULL, .n = end - first};
    *out_next = end < set->n ? set->runs[end].first : 0;
    return method_pack_uids(a, &page, out);
}

size_t method_keywords_bytes(const struct keyword_table *t)
{
    size_t n = 0;
    for (size_t i = 0; i < t->n; i++) {
        n += strlen(t->names[i]) + 3;
    }
    return n;
}

size_t method_uids_room(bool pages, const struct keyword_table *t)
{
    if (!pages) {
        return SIZE_MAX;
    }
    if (t == NULL) {
        return REPLY_BYTES_MAX;
    }
    return REPLY_BYTES_MAX - method_keywords_bytes(t);
}

/* --- keywords beside rows --- */

static bool is_wide(uint32_t keywords)
{
    return keywords > FLAG_KEYWORDS_MAX + 8 * FLAG_OVERFLOW_BYTES;
}

size_t overflow_bytes(uint32_t keywords)
{
    if (is_wide(keywords)) {
        return FLAG_OVERFLOW_BYTES + FLAG_OVERFLOW_MORE_BYTES;
    }
    return FLAG_OVERFLOW_BYTES;
}

enum err overflow_alloc(struct overflow_columns *o, struct arena *a, size_t n, uint32_t keywords)
{
    *o = (struct overflow_columns){.wide = is_wide(keywords)};
    if (keywords <= FLAG_KEYWORDS_MAX) {
        return OK;
    }
    o->low.p = arena_alloc(a, n * FLAG_OVERFLOW_BYTES);
    o->more.p = arena_alloc(a, o->wide ? n * FLAG_OVERFLOW_MORE_BYTES : 0);
    if (o->low.p == NULL || o->more.p == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

enum err overflow_add(struct overflow_columns *o, const struct store *s, struct account_id a, uint32_t mailbox,
                      uint32_t uid, uint64_t flags)
{
    struct flagset set;
    if ((flags & FLAG_OVERFLOW) == 0) {
        return OK;
    }
    if (o->low.p == NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(flagset_get(s, a, mailbox, uid, flags, &set));
    column_bytes(&o->low, set.over, FLAG_OVERFLOW_BYTES);
    if (o->wide) {
        column_bytes(&o->more, set.over + FLAG_OVERFLOW_BYTES, FLAG_OVERFLOW_MORE_BYTES);
    }
    return OK;
}
