/* Replaces the bodies of emails: by stubs once their pack has been read back, and by all their octets in a recall. */
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "proto/mail/flags.h"
#include "proto/pack/blob.h"
#include "storage/archive/archive_steps.h"
#include "storage/mailbox/email.h"

#define GIVE_UP_MS (UINT64_C(24) * 3600 * 1000) /* for a pack that a bucket keeps refusing */

/* --- one email --- */

struct replacement {
    struct archiver *x;
    struct email_row email;
    Pb__ArchiveLocation *location; /* NULL in a recall */
    bool is_done;                  /* the email has this form already */
    bool stub_stays;
    Pb__BodySource source;
    uint32_t offset; /* in the mail, of the next octet to look at */
};

static enum err replacement_init(struct replacement *r, uint64_t number)
{
    const Pb__ArchiveLocation *l = r->location;
    Pb__ArchiveLocation *old;
    SCOPED_ARENA(arena, ARCHIVE_ARENA_BYTES);
    ARCHIVER_SNAPSHOT(r->x, s);
    TRY(email_find(&s, r->x->account, number, &r->email));
    pb__body_source__init(&r->source);
    r->source.size = r->email.body_bytes;
    if (l == NULL) {
        r->is_done = !email_is_archived(&r->email);
        return OK;
    }
    if (!archive_location_is_valid(l, r->email.body_bytes)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    r->source.size -= archive_location_hole_bytes(l);
    if (email_is_archived(&r->email)) {
        TRY(archive_location_get(&s, &r->email, &arena, &old));
        r->is_done = slice_eq(pb_slice(old->pack), pb_slice(l->pack));
        r->stub_stays = archive_location_same_holes(old, l);
    }
    return OK;
}

/* Replaces the content of `out` by the next octets of the new body, as a blob. */
static enum err blob_make(struct replacement *r, uint32_t bytes, struct buf *out)
{
    SCOPED_BUF(octets, PACK_BLOB_RAW_MAX);
    while (octets.len < bytes) {
        struct archive_span span = {.bytes = r->email.body_bytes};
        if (r->location != NULL) {
            span = archive_location_span(r->location, r->email.body_bytes, r->offset);
        }
        uint32_t n = span.offset + span.bytes - r->offset;
        if (!span.is_frame) {
            n = u32_min(n, bytes - (uint32_t)octets.len);
            TRY(archiver_read(r->x, r->email.number, (struct archive_octets){r->offset, n}, &octets));
        }
        r->offset += n;
    }
    buf_reset(out);
    return pack_blob_encode(r->x->encoder, buf_slice(&octets), out);
}

/* The reservation is the shard's own, since the account may be removed or over its quota. */
static enum err body_stage(struct replacement *r)
{
    Pb__OpStageBegin op = PB__OP_STAGE_BEGIN__INIT;
    ProtobufCMessage *m;
    SCOPED_ARENA(arena, ARCHIVE_ARENA_BYTES);
    SCOPED_BUF(bytes, PACK_BLOB_STORED_MAX);
    op.size = op.expected = r->source.size;
    TRY(archiver_write(r->x, (struct archive_write){.method = METHOD_STAGE_BEGIN}, &op.base, &bytes));
    TRY(pb_unpack(&pb__op_stage_begin_result__descriptor, buf_slice(&bytes), &arena, &m));
    r->source.staged_index = ((const Pb__OpStageBeginResult *)(void *)m)->staged_index;
    struct archive_write chunk = {.method = METHOD_STAGE_CHUNK, .staged_index = r->source.staged_index};
    for (; chunk.staged_offset < op.size; chunk.staged_offset += STAGE_CHUNK_BYTES) {
        chunk.staged_raw_bytes = u32_min(op.size - chunk.staged_offset, STAGE_CHUNK_BYTES);
        TRY(blob_make(r, chunk.staged_raw_bytes, &bytes));
        chunk.body = buf_slice(&bytes);
        TRY(archiver_write(r->x, chunk, NULL, NULL));
    }
    return OK;
}

static enum err email_write(struct replacement *r)
{
    Pb__OpArchiveEmail op = PB__OP_ARCHIVE_EMAIL__INIT;
    SCOPED_BUF(blob, PACK_BLOB_STORED_MAX);
    op.account = r->x->account.v;
    op.email = r->email.number;
    op.location = r->location;
    if (!r->stub_stays) {
        op.body = &r->source;
        op.blob = r->source.size <= BODY_INLINE_MAX;
        TRY(op.blob ? blob_make(r, r->source.size, &blob) : body_stage(r));
    }
    const struct archive_write w = {.account = r->x->account, .method = METHOD_ARCHIVE_EMAIL, .body = buf_slice(&blob)};
    return archiver_write(r->x, w, &op.base, NULL);
}

static enum err email_store(struct replacement *r)
{
    Pb__OpStageAbort op = PB__OP_STAGE_ABORT__INIT;
    const enum err e = email_write(r);
    op.staged_index = r->source.staged_index;
    if (e != OK && op.staged_index != 0) { /* if this fails too, it ends after an hour */
        (void)!archiver_write(r->x, (struct archive_write){.method = METHOD_STAGE_ABORT}, &op.base, NULL);
    }
    return e;
}

/* --- closing a pack --- */

/* Reads each frame as a client's read will. */
static enum err holes_compare(const struct replacement *r, struct archive_window *pack)
{
    SCOPED_BUF(stored, ARCHIVE_FRAME_BYTES);
    SCOPED_BUF(uploaded, ARCHIVE_FRAME_BYTES);
    for (uint32_t offset = 0; offset < r->email.body_bytes && !planted(PLANT_ARCHIVE_UNREAD);) {
        const struct archive_span span = archive_location_span(r->location, r->email.body_bytes, offset);
        const struct archive_octets frame = {span.offset, span.bytes};
        offset += span.bytes;
        if (!span.is_frame) {
            continue;
        }
        buf_reset(&stored);
        buf_reset(&uploaded);
        TRY(archiver_read(r->x, r->email.number, frame, &stored));
        TRY(archive_frame_read(&pack->reader, r->x->account, r->location, frame, &uploaded));
        if (!slice_eq(buf_slice(&stored), buf_slice(&uploaded))) {
            return EXPLAIN(&r->x->why, ERR_HERE(ERR_CORRUPT),
                           "a message was not archived, because its uploaded copy in the archive object %s differs "
                           "from the message on the storage nodes",
                           archive_object_of(&pack->range.pack).key);
        }
    }
    return OK;
}

static enum err email_archive(struct archiver *x, struct archive_window *pack, Pb__ArchiveLocation *l)
{
    struct replacement r = {.x = x, .location = l};
    TRY(replacement_init(&r, l->email));
    if (r.is_done) {
        return OK;
    }
    TRY(holes_compare(&r, pack));
    const enum err e = email_store(&r);
    if (e == ERR_FULL || e == ERR_LIMIT) { /* its stub could not be staged, but the next ones may make room */
        archiver_fail(x, e);
        return OK;
    }
    return e;
}

/* *out stays if the account is recalled. */
static enum err contents_read(struct archiver *x, const struct archive_name *pack, struct arena *arena,
                              Pb__ArchiveContents **out)
{
    bool all;
    bool own;
    TRY(archive_policy_recalled(&x->host.cluster, &all));
    ARCHIVER_SNAPSHOT(x, s);
    TRY(archive_recalled_get(&s, x->account, &own));
    if (all || own) {
        return OK;
    }
    return store_optional(archive_contents_get(&s, pack, arena, out));
}

/* Counts the sound copies. If all are, the window has the pack. */
static enum err copies_count(struct archiver *x, struct archive_window *w, struct archive_pack *pack)
{
    for (size_t i = 0; i < x->buckets.n; i++) {
        enum err e = archive_window_fetch_pack(w, i, pack, &x->why);
        if (e == OK || planted(PLANT_ARCHIVE_UNREAD)) {
            pack->copies++;
        } else if (e == ERR_NOTFOUND || e == ERR_CORRUPT) {
            archiver_fail(x, EXPLAIN(&x->why, e,
                                     "the bucket of %s has lost or changed the uploaded object %s; the mail in that "
                                     "object stays on the storage nodes",
                                     archive_bucket_name(i), archive_object_of(&pack->name).key));
        } else if (clock_wall_ms(x->host.clock) > archive_close_due_ms(x, pack) + GIVE_UP_MS) {
            archiver_fail(x, e);
        } else {
            return e;
        }
    }
    return OK;
}

static enum err emails_archive(struct archiver *x, struct archive_pack *pack)
{
    Pb__ArchiveContents *contents = NULL;
    SCOPED_ARENA(arena, ARCHIVE_ARENA_BYTES);
    SCOPED(archive_window_fini) struct archive_window w;
    archive_window_init(&w, &x->buckets);
    TRY(contents_read(x, &pack->name, &arena, &contents));
    TRY(copies_count(x, &w, pack));
    TRY(archiver_claim_check(x));
    for (size_t i = 0; contents != NULL && pack->copies == x->buckets.n && i < contents->n_emails; i++) {
        TRY(archiver_tolerate(x, email_archive(x, &w, contents->emails[i])));
    }
    return OK;
}

/* A pack that is still being uploaded is another leader's, or has failed. A former owner may have been deleting a pack
 * when this cluster claimed the bucket. */
uint64_t archive_close_due_ms(const struct archiver *x, const struct archive_pack *pack)
{
    if (pack->state == ARCHIVE_PACK_UPLOADING) {
        return 0;
    }
    return u64_max(pack->state_ms, x->claim.claimed_ms) + x->cfg.settle_ms;
}

enum err archive_close(struct archiver *x, struct archive_pack pack)
{
    if (pack.state == ARCHIVE_PACK_UPLOADED) {
        TRY(emails_archive(x, &pack));
    }
    TRY(archiver_pack_write(x, &pack, PB__OP_ARCHIVE_PACK__STEP__CLOSE));
    if (planted(PLANT_ARCHIVE_FAILED_DIES) && pack.copies < x->buckets.n) {
        return archiver_pack_write(x, &pack, PB__OP_ARCHIVE_PACK__STEP__KILL);
    }
    return archive_kill(x);
}

/* --- recall --- */

static enum err email_recall(struct archiver *x, uint64_t number)
{
    struct replacement r = {.x = x};
    TRY(replacement_init(&r, number));
    if (r.is_done) {
        return OK;
    }
    if (!x->host.has_room(x->host.cluster.ctx)) {
        return EXPLAIN(&x->why, ERR_FULL,
                       "the recall has stopped: less than a quarter of a node's disk is free, so no more mail is "
                       "copied back from the archive");
    }
    TRY(email_store(&r));
    x->report.messages++;
    return OK;
}

enum err archive_emails_recall(struct archiver *x, const struct archive_selection *emails)
{
    for (size_t i = 0; i < emails->n; i++) {
        TRY(archiver_tolerate(x, email_recall(x, emails->at[i].email)));
    }
    return OK;
}
