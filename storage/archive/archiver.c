#include "storage/archive/archiver.h"

#include <inttypes.h>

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
                          e == ERR_LOCKED
                              ? "the account is being moved to another shard; try again when the move has finished"
                              : err_text(e));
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
