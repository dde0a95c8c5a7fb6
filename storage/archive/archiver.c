#include "storage/archive/archiver.h"

#include <inttypes.h>

#include "proto/base/explain.h"
#include "proto/rpc/transport/frame.h"
#include "storage/mailbox/email.h"

#define WHY_BYTES_MAX 1000
#define PAGE_LOCATIONS 2000

enum err archiver_init(struct archiver *x)
{
    x->claim_status = ERR_AUTHZ;
    buf_init(&x->why, WHY_BYTES_MAX);
    archive_window_init(&x->window, &x->buckets);
    return pack_encoder_new(&x->encoder);
}

void archiver_fini(struct archiver *x)
{
    buf_fini(&x->why);
    archive_window_fini(&x->window);
    pack_encoder_free(x->encoder);
}

/* --- the report --- */

static void line_add(struct archive_report *r, struct slice line)
{
    const size_t at = strlen(r->reasons);
    if (line.n > 0 && at + line.n + 2 <= sizeof(r->reasons)) {
        memcpy(r->reasons + at, line.p, line.n);
        memcpy(r->reasons + at + line.n, "\n", 2);
    }
}

void archive_report_add(struct archive_report *to, const struct archive_report *from)
{
    to->failures += from->failures;
    to->packs += from->packs;
    to->messages += from->messages;
    to->deleted += from->deleted;
    to->missing += from->missing;
    to->damaged += from->damaged;
    to->repaired += from->repaired;
    if (strstr(to->reasons, from->reasons) == NULL) {
        line_add(to, slice_trim(slice_str(from->reasons)));
    }
}

void archiver_note(struct archiver *x)
{
    line_add(&x->report, buf_slice(&x->why));
    buf_reset(&x->why);
}

void archiver_fail(struct archiver *x, enum err e)
{
    x->report.failures++;
    if (x->why.len == 0) {
        (void)!buf_printf(&x->why, "shard %" PRIu32 ", account %" PRIu64 ": %s", x->shard.v, x->account.v,
                          e == ERR_LOCKED ? "it is moving; try again later" : err_text(e));
    }
    archiver_note(x);
}

enum err archiver_tolerate(struct archiver *x, enum err e)
{
    if (e == ERR_CORRUPT || e == ERR_COLD) {
        archiver_fail(x, e);
    } else if (e != ERR_EXPUNGED) {
        return e;
    }
    return OK;
}

enum err archiver_claim_check(struct archiver *x)
{
    if (x->reads_only) {
        x->claim_status = EXPLAIN(&x->why, ERR_AUTHZ,
                                  "a standby site, a drill, and a cluster that is being restored "
                                  "or upgraded only read the archive");
    } else {
        x->claim_status = archive_claim_read(&x->buckets, &x->host.cluster_id, &x->claim, &x->why);
    }
    return x->claim_status;
}

static enum err pack_seen(void *ctx, const struct bucket_item *item)
{
    (void)ctx;
    (void)item;
    return ERR_EXISTS;
}

/* Under a mistyped URL, new packs would lie apart from the old ones. A shard without a leader is not waited for. */
static enum err urls_check(struct archiver *x)
{
    const struct bucket_listing listing = {.prefix = ARCHIVE_PACKS_PREFIX, .visit = pack_seen};
    const struct archive_cluster *c = &x->host.cluster;
    const Pb__ReadArchiveStatus req = PB__READ_ARCHIVE_STATUS__INIT;
    for (size_t i = 0; i < x->buckets.n; i++) {
        const enum err e = x->buckets.at[i]->list(x->buckets.at[i], &listing, &x->why);
        if (e == ERR_EXISTS) {
            return OK;
        }
        TRY(e);
    }
    for (uint32_t shard = 1; shard <= c->shards(c->ctx); shard++) {
        ProtobufCMessage *m;
        SCOPED_ARENA(arena, ARCHIVE_ARENA_BYTES);
        if (c->read(c->ctx, (struct shard_id){shard}, METHOD_ARCHIVE_STATUS, &req.base, &arena, &m) == OK &&
            ((const Pb__ReadArchiveStatusResult *)(void *)m)->messages > 0) {
            return EXPLAIN(&x->why, ERR_INVAL,
                           "this cluster has archived mail, but archive.url leads to no pack. "
                           "Correct the URL. Only if the packs are lost for good, use --force");
        }
    }
    return OK;
}

enum err archiver_claim(struct archiver *x, const Pb__ReadArchiveOrder *how)
{
    const struct archive_claim claim = {x->host.cluster_id, clock_wall_ms(x->host.clock), how->promoted};
    if (!x->reads_only && !how->force) {
        TRY(urls_check(x));
    }
    if (!x->reads_only) {
        TRY(archive_claim_write(&x->buckets, &claim, how->force, &x->why));
    }
    return archiver_claim_check(x);
}

/* --- reading --- */

void archiver_snapshot_end(struct store *s)
{
    if (s->t != NULL) {
        kv_abort(s->t);
    }
}

enum err archiver_pack_next(struct archiver *x, enum archive_table table, struct archive_name from,
                            struct archive_pack *out)
{
    ARCHIVER_SNAPSHOT(x, s);
    return archive_pack_next(&s, table, from, out);
}

static enum err read_once(struct archiver *x, uint64_t email, struct archive_octets want, struct buf *out)
{
    struct email_row row;
    ARCHIVER_SNAPSHOT(x, s);
    TRY(email_find(&s, x->account, email, &row));
    return archive_read(&x->window.reader, &s, &row, want, out);
}

enum err archiver_read(struct archiver *x, uint64_t email, struct archive_octets want, struct buf *out)
{
    enum err e;
    while ((e = read_once(x, email, want, out)) == ERR_COLD) {
        TRY(archive_window_fetch(&x->window, &x->why));
    }
    return e;
}

enum err archiver_locations_walk(struct archiver *x, uint64_t *io_email, void *ctx,
                                 enum err (*visit)(void *ctx, const struct store *s, const Pb__ArchiveLocation *l))
{
    SCOPED_ARENA(arena, ARCHIVE_ARENA_BYTES);
    for (;;) {
        ARCHIVER_SNAPSHOT(x, s);
        for (size_t i = 0; i < PAGE_LOCATIONS; i++) {
            Pb__ArchiveLocation *l;
            arena_reset(&arena);
            const enum err e = archive_location_next(&s, x->account, *io_email, &arena, &l);
            if (e != OK) {
                return store_optional(e);
            }
            TRY(visit(ctx, &s, l));
            *io_email = l->email + 1;
        }
    }
}

/* --- writing --- */

enum err archiver_write(struct archiver *x, struct archive_write w, const ProtobufCMessage *op, struct buf *result)
{
    SCOPED_BUF(packed, RPC_FRAME_BYTES_MAX);
    if (op != NULL) {
        TRY(pb_pack(op, &packed));
    }
    w.shard = x->shard;
    w.op = buf_slice(&packed);
    return x->host.write(x->host.cluster.ctx, &w, result);
}

enum err archiver_pack_write(struct archiver *x, const struct archive_pack *pack, Pb__OpArchivePack__Step step)
{
    Pb__OpArchivePack op = PB__OP_ARCHIVE_PACK__INIT;
    op.account = pack->name.account.v;
    op.pack = pb_bytes(slice_make(pack->name.id.b, sizeof(pack->name.id)));
    op.step = step;
    op.copies = pack->copies;
    return archiver_write(x, (struct archive_write){.account = pack->name.account, .method = METHOD_ARCHIVE_PACK},
                          &op.base, NULL);
}
