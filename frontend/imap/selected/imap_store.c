#include "frontend/imap/selected/imap_store.h"

#include "frontend/imap/sieve/imap_sieve_event.h"
#include "frontend/imap/session/imap_flag.h"
#include "frontend/imap/selected/imap_sync.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"

void imap_stored_fini(struct imap_stored *st)
{
    uidset_fini(&st->uids);
    uidset_fini(&st->failed);
    mem_free(st->flags);
    mem_free(st->modseqs);
    mem_free(st->overflow);
}

static enum err store_grow(uint64_t **io_column, size_t n)
{
    uint64_t *grown = mem_realloc(*io_column, n * sizeof(uint64_t));
    TRY_ALLOC(grown);
    *io_column = grown;
    return OK;
}

/* Further keywords are rare: the array is made with the first row that has them. */
static enum err take_overflow(struct imap_stored *st, const Pb__OpStoreResult *r, size_t n)
{
    struct imap_overflow column = {.rest = slice_make(r->overflow.data, r->overflow.len),
                                   .more = slice_make(r->overflow_more.data, r->overflow_more.len)};
    if (r->overflow.len == 0 && st->overflow == NULL) {
        return OK;
    }
    uint8_t *grown = mem_realloc(st->overflow, (st->n + n) * IMAP_OVERFLOW_BYTES);
    TRY_ALLOC(grown);
    size_t from = st->overflow == NULL ? 0 : st->n;
    memset(grown + from * IMAP_OVERFLOW_BYTES, 0, (st->n + n - from) * IMAP_OVERFLOW_BYTES);
    st->overflow = grown;
    for (size_t i = 0; i < n; i++) {
        const uint8_t *bits;
        TRY(imap_overflow_next(&column, get_le64(r->flags.data + 8 * i), &bits));
        if (bits != NULL) {
            memcpy(grown + (st->n + i) * IMAP_OVERFLOW_BYTES, bits, IMAP_OVERFLOW_BYTES);
        }
    }
    return OK;
}

/* Appends a result's columns. Its UIDs come after those already there: chunks go in ascending order. */
static enum err take_rows(struct imap_stored *st, const Pb__OpStoreResult *r, const struct uidset *uids)
{
    size_t n = uidset_count(uids);
    if (r->flags.len != n * 8 || r->modseqs.len != n * 8) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (n == 0) {
        return OK;
    }
    TRY(store_grow(&st->flags, st->n + n));
    TRY(store_grow(&st->modseqs, st->n + n));
    TRY(take_overflow(st, r, n));
    TRY(uidset_union(&st->uids, uids));
    for (size_t i = 0; i < n; i++) {
        st->flags[st->n + i] = get_le64(r->flags.data + 8 * i);
        st->modseqs[st->n + i] = get_le64(r->modseqs.data + 8 * i);
    }
    st->n += n;
    return OK;
}

/* Remembers what the client is about to be told, so that it is not told again. */
static enum err record_own(struct imap_view *v, const Pb__OpStoreResult *r, const struct uidset *uids)
{
    uint64_t latest = 0;
    if (r->modseq > 0) {
        return imap_view_own_add(v, r->modseq, uids);
    }
    for (size_t at = 0; at < r->modseqs.len; at += 8) {
        latest = u64_max(latest, get_le64(r->modseqs.data + at));
    }
    return latest > v->modseq ? imap_view_own_told(v, latest, uids) : OK;
}

static enum err take_result(struct imap_session *s, const Pb__OpStoreResult *r, struct imap_stored *st)
{
    SCOPED_UIDSET(set);
    TRY(imap_get_uids(&r->modified_uids, &set));
    TRY(uidset_union(&st->failed, &set));
    TRY(imap_get_uids(&r->changed_uids, &set));
    TRY(take_rows(st, r, &set));
    TRY(record_own(s->view, r, &set));
    st->modseq = r->modseq;
    return imap_announce_keywords(s, r->keywords, r->n_keywords);
}

enum err imap_store_chunk(struct imap_session *s, Pb__OpStore *req, const struct uidset *chunk, struct imap_stored *st)
{
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    const Pb__OpStoreResult *r = NULL;
    SCOPED_REPLY(reply);
    req->account = imap_selected_account(s)->id.v;
    req->mailbox = s->view->mailbox.v;
    TRY(imap_put_uids(chunk, &arena, &req->uids));
    TRY(imap_call(s, imap_selected_account(s), rpc_store(req, &r), &arena, &reply));
    TRY(take_result(s, r, st));
    imap_sieve_event_stored(s, r);
    return OK;
}

enum err imap_store_seen(struct imap_session *s, Pb__OpStore__Mode mode, const struct uidset *uids,
                         struct imap_stored *st)
{
    SCOPED_UIDSET(chunk);
    struct imap_chunks chunks = {.set = uids};
    bool more = true;
    for (;;) {
        TRY(imap_chunk_next(&chunks, OP_UIDS_MAX, &chunk, &more));
        if (!more) {
            return OK;
        }
        Pb__OpStore req = PB__OP_STORE__INIT;
        req.mode = mode;
        req.flags = FLAG_SEEN;
        TRY(imap_store_chunk(s, &req, &chunk, st));
    }
}

const uint8_t *imap_stored_overflow(const struct imap_stored *st, size_t i)
{
    bool has = st->overflow != NULL && (st->flags[i] & FLAG_OVERFLOW) != 0;
    if (has) {
        return st->overflow + i * IMAP_OVERFLOW_BYTES;
    }
    return NULL;
}

void imap_stored_patch(const struct imap_stored *st, struct imap_row *row)
{
    if (!uidset_has(&st->uids, row->uid)) {
        return;
    }
    uint32_t i = uidset_rank(&st->uids, row->uid);
    row->seen_now = true;
    row->flags = st->flags[i];
    row->overflow = imap_stored_overflow(st, i);
    row->modseq = st->modseqs[i];
}
