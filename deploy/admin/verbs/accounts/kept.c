#include "deploy/admin/verbs/accounts/kept.h"

#include <inttypes.h>
#include <stdio.h>

#include "deploy/admin/verbs/accounts/account.h"
#include "proto/base/bytes.h"
#include "proto/base/piece.h"
#include "proto/message/message.h"

#define HEADER_CHARACTERS_MAX 200

enum err verb_kept_open(struct verb *v, struct verb_kept_walk *out)
{
    const char *user = verb_text(v, "address");
    struct backend *backend;
    *out = (struct verb_kept_walk){.request = PB__READ_KEPT__INIT, .more = true};
    TRY(verb_missing(v, verb_account(v, user, &out->shard, &out->account), user, VERB_NO_USER));
    out->request.account = out->account.v;
    out->request.name = (char *)(uintptr_t)verb_text(v, "mailbox");
    out->request.since_ms = verb_number(v, "since");
    out->request.until_ms = verb_number(v, "until");
    out->request.removed = verb_given(v, "removed");
    out->with_copies = verb_given(v, "copies");
    Pb__ReadKept selection = out->request;
    if (verb_given(v, "last_deletion")) {
        selection = (Pb__ReadKept)PB__READ_KEPT__INIT;
        selection.account = out->request.account;
        selection.removed = out->request.removed;
    }
    kept_copies_init(&out->known, out->shard, &selection);
    if (out->request.removed) {
        TRY(verb_require(v, FEATURE_REMOVED_MAIL));
    }
    TRY(verb_backend(v, &backend));
    out->request.with_references = backend_has(backend, FEATURE_KEPT_COPIES);
    return OK;
}

void verb_kept_close(struct verb_kept_walk *w)
{
    kept_copies_fini(&w->known);
}

static bool page_sound(const Pb__ReadKeptResult *r)
{
    size_t n = r->rows;
    return r->time_ms.len == 8 * n && r->mailbox.len == 4 * n && r->uid.len == 4 * n && r->internal_s.len == 8 * n &&
           r->size.len == 4 * n && r->lens.len == 12 * n;
}

static struct slice text_cut(struct slice *io_texts, const uint8_t *length)
{
    const struct slice text = slice_sub(*io_texts, 0, get_le32(length));
    *io_texts = slice_sub(*io_texts, text.n, io_texts->n);
    return text;
}

static enum err page_visit(struct verb *v, struct verb_kept_walk *w, const Pb__ReadKeptResult *r, verb_kept_visit visit,
                           void *user)
{
    struct slice texts = slice_make(r->texts.data, r->texts.len);
    if (!page_sound(r)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (size_t i = 0; i < r->rows; i++) {
        struct verb_kept kept = {.key = {get_le64(r->time_ms.data + 8 * i), get_le32(r->mailbox.data + 4 * i),
                                         get_le32(r->uid.data + 4 * i)},
                                 .internal_s = (int64_t)get_le64(r->internal_s.data + 8 * i),
                                 .size = get_le32(r->size.data + 4 * i)};
        kept.mailbox = text_cut(&texts, r->lens.data + 12 * i);
        kept.from = text_cut(&texts, r->lens.data + 12 * i + 4);
        kept.subject = text_cut(&texts, r->lens.data + 12 * i + 8);
        if (w->request.with_references) {
            struct kept_reference reference;
            TRY(kept_reference_get(r, i, &reference));
            TRY(kept_copies_has(v, &w->known, reference, &kept.is_copy));
        }
        w->copies += kept.is_copy;
        if (!kept.is_copy || w->with_copies) {
            TRY(visit(v, &kept, user));
        }
    }
    return OK;
}

enum err verb_kept_page(struct verb *v, struct verb_kept_walk *w, verb_kept_visit visit, void *user)
{
    const Pb__ReadKeptResult *r = NULL;
    TRY(verb_call(v, w->shard, w->account, rpc_kept(&w->request, &r)));
    TRY(page_visit(v, w, r, visit, user));
    w->more = r->more;
    w->retention_ms = r->retention_ms;
    w->request.from_ms = r->next_ms;
    w->request.from_mailbox = r->next_mailbox;
    w->request.from_uid = r->next_uid;
    arena_reset(&v->arena);
    return OK;
}

enum err verb_kept_all(struct verb *v, struct verb_kept_walk *w, verb_kept_visit visit, void *user)
{
    while (w->more) {
        TRY(verb_kept_page(v, w, visit, user));
    }
    return OK;
}

static enum err header_describe(const void *of, struct buf *out)
{
    const struct slice *raw = of;
    TRY(msg_header_decode(slice_trim(*raw), out));
    uint8_t *p = (uint8_t *)(uintptr_t)buf_slice(out).p;
    for (size_t i = 0, characters = 0; i < out->len; i++) {
        characters += (p[i] & 0xc0) != 0x80;
        if (characters > HEADER_CHARACTERS_MAX) {
            buf_truncate(out, i);
            return buf_append_str(out, "\xe2\x80\xa6");
        }
        if (p[i] == '\0') { /* would end the text */
            p[i] = '?';
        }
    }
    return OK;
}

const char *verb_kept_header(struct verb *v, struct slice raw)
{
    return verb_text_of(&v->arena, header_describe, &raw);
}

void verb_kept_id_write(struct verb_kept_key key, char out[VERB_KEPT_ID_BYTES])
{
    snprintf(out, VERB_KEPT_ID_BYTES, "%" PRIu64 "-%u-%u", key.ms, key.mailbox, key.uid);
}

enum err verb_kept_id_parse(const char *id, struct verb_kept_key *out)
{
    struct slice rest = slice_str(id);
    uint64_t ms;
    uint64_t mailbox;
    uint64_t uid;
    if (slice_u64(piece_cut(&rest, '-'), &ms) != OK || slice_u64(piece_cut(&rest, '-'), &mailbox) != OK ||
        slice_u64(rest, &uid) != OK || ms > INT64_MAX || mailbox > UINT32_MAX || uid > UINT32_MAX) {
        return ERR_INVAL;
    }
    *out = (struct verb_kept_key){ms, (uint32_t)mailbox, (uint32_t)uid};
    return OK;
}
