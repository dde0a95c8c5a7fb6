/* Which emails go into the next pack, or are recalled next. */
#include <stdlib.h>

#include "proto/base/compare.h"
#include "proto/base/minmax.h"
#include "storage/archive/archive_holes.h"
#include "storage/archive/archive_steps.h"
#include "storage/mailbox/email.h"

#define PAGE_MESSAGES 2000
#define OVERDUE_S (INT64_C(30) * 24 * 3600)

struct selector {
    struct archiver *x;
    struct archive_selection *out;
    struct buf packed; /* the sorted numbers of the emails in open packs */
    bool any_sparse;
};

static void selector_fini(struct selector *w)
{
    buf_fini(&w->packed);
}

static bool is_sparse(const struct archive_pack *p)
{
    return p->state == ARCHIVE_PACK_CLOSED && p->copies > 0 && p->emails > 0 && p->live_bytes <= p->bytes / 2;
}

static enum err contents_add(struct selector *w, const struct store *s, const struct archive_name *pack)
{
    Pb__ArchiveContents *contents;
    SCOPED_ARENA(arena, ARCHIVE_ARENA_BYTES);
    TRY(archive_contents_get(s, pack, &arena, &contents));
    for (size_t i = 0; i < contents->n_emails; i++) {
        TRY(buf_append(&w->packed, &contents->emails[i]->email, sizeof(uint64_t)));
    }
    return OK;
}

static enum err selector_init(struct selector *w)
{
    struct archive_name from = {.account = w->x->account};
    struct archive_pack pack;
    enum err e;
    buf_init(&w->packed, SIZE_MAX / 2);
    ARCHIVER_SNAPSHOT(w->x, s);
    for (; (e = archive_pack_next(&s, ARCHIVE_PACKS, from, &pack)) == OK; from = archive_name_after(pack.name)) {
        w->any_sparse = w->any_sparse || is_sparse(&pack);
        if (pack.state == ARCHIVE_PACK_UPLOADED) {
            TRY(store_optional(contents_add(w, &s, &pack.name)));
        }
    }
    if (w->packed.len > 0) {
        qsort(w->packed.base, w->packed.len / sizeof(uint64_t), sizeof(uint64_t), compare_u64s);
    }
    return store_optional(e);
}

static bool is_taken(const struct selector *w, uint64_t email)
{
    const size_t n = w->packed.len / sizeof(email);
    for (size_t i = 0; i < w->out->n; i++) {
        if (w->out->at[i].email == email) {
            return true;
        }
    }
    return n > 0 && bsearch(&email, w->packed.base, n, sizeof(email), compare_u64s) != NULL;
}

/* ERR_LIMIT: the selection is full. */
static enum err selection_add(struct archive_selection *io, struct archive_selected item, uint32_t bytes)
{
    io->more = io->n == ARCHIVE_PACK_EMAILS_MAX || (io->n > 0 && io->bytes + bytes > ARCHIVE_PACK_BYTES_MAX);
    if (io->more) {
        return ERR_LIMIT;
    }
    io->at[io->n++] = item;
    io->bytes += bytes;
    return OK;
}

/* --- local mail --- */

static enum err message_select(const struct selector *w, const struct store *s, const struct message_row *m)
{
    const int64_t now_s = (int64_t)(clock_wall_ms(w->x->host.clock) / 1000);
    const int64_t old_s = now_s - (int64_t)(w->x->cfg.after_ms / 1000);
    const int64_t dated_s = m->internal_s < m->save_s ? m->internal_s : m->save_s; /* a client may give any date */
    struct msg_attachments holes;
    struct email_row email;
    if (m->size <= MSG_ATTACHMENT_BYTES_MIN || dated_s > old_s) {
        return OK;
    }
    TRY(email_get(s, w->x->account, m->email, &email));
    if (email_is_archived(&email) || is_taken(w, m->email)) {
        return OK;
    }
    TRY(archive_holes_find(s, &email, &holes));
    if (holes.n == 0) {
        return OK;
    }
    w->out->overdue = w->out->overdue || (dated_s < old_s - OVERDUE_S && m->save_s < now_s - OVERDUE_S);
    return selection_add(w->out, (struct archive_selected){.email = m->email}, holes.bytes);
}

/* The cursor is a message's key. ERR_NOTFOUND at the end. */
static enum err page_select(const struct selector *w, uint64_t *io_cursor)
{
    struct key k;
    struct slice rest;
    struct slice value;
    ARCHIVER_SNAPSHOT(w->x, s);
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_account(&k, &s, w->x->account, ACCOUNT_MESSAGES);
    TRY(scan_open(&sc, &s, &k));
    key_u64(&k, *io_cursor);
    TRY(scan_seek(&sc, &k, &rest, &value));
    for (size_t i = 0; i < PAGE_MESSAGES; i++) {
        struct message_row row;
        if (rest.n != sizeof(*io_cursor) || value.n != sizeof(row)) {
            return ERR_HERE(ERR_CORRUPT);
        }
        *io_cursor = get_be64(rest.p);
        memcpy(&row, value.p, sizeof(row));
        TRY(archiver_tolerate(w->x, message_select(w, &s, &row)));
        (*io_cursor)++;
        TRY(scan_next(&sc, &rest, &value));
    }
    return OK;
}

enum err archive_select_local(struct archiver *x, uint64_t *io_cursor, struct archive_selection *out)
{
    SCOPED(selector_fini) struct selector w = {.x = x, .out = out};
    enum err e = selector_init(&w);
    while (e == OK) {
        e = page_select(&w, io_cursor);
    }
    if (out->more) {
        return OK;
    }
    return store_optional(e);
}

/* --- archived mail --- */

static enum err location_select(void *ctx, const struct store *s, const Pb__ArchiveLocation *l)
{
    const struct selector *w = ctx;
    const struct archive_selected item = {l->email, (uint64_t)get_be32(l->pack.data) << 32 | l->offset};
    (void)s;
    return selection_add(w->out, item, archive_location_hole_bytes(l));
}

static enum err sparse_select(void *ctx, const struct store *s, const Pb__ArchiveLocation *l)
{
    const struct selector *w = ctx;
    const struct archive_name name = archive_location_pack(l, w->x->account);
    struct archive_pack pack = {.state = 0};
    TRY(store_optional(archive_pack_get(s, ARCHIVE_PACKS, &name, &pack)));
    if (!is_sparse(&pack) || is_taken(w, l->email)) {
        return OK;
    }
    return location_select(ctx, s, l);
}

static int by_order(const void *a, const void *b)
{
    return compare_u64s(&((const struct archive_selected *)a)->order, &((const struct archive_selected *)b)->order);
}

static enum err walk_end(struct archive_selection *io, enum err e)
{
    qsort(io->at, io->n, sizeof(io->at[0]), by_order);
    if (io->more) {
        return OK;
    }
    return e;
}

enum err archive_select_sparse(struct archiver *x, uint64_t *io_cursor, struct archive_selection *out)
{
    SCOPED(selector_fini) struct selector w = {.x = x, .out = out};
    TRY(selector_init(&w));
    if (!w.any_sparse) {
        return OK;
    }
    return walk_end(out, archiver_locations_walk(x, io_cursor, &w, sparse_select));
}

enum err archive_select_archived(struct archiver *x, uint64_t *io_cursor, struct archive_selection *out)
{
    struct selector w = {.x = x, .out = out};
    return walk_end(out, archiver_locations_walk(x, io_cursor, &w, location_select));
}
