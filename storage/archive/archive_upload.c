/* Makes a pack in memory, and uploads it. Its row comes first, so that the cluster knows of every object. */
#include "proto/base/minmax.h"
#include "proto/encryption/block.h"
#include "proto/pack/blob.h"
#include "storage/archive/archive_holes.h"
#include "storage/archive/archive_steps.h"
#include "storage/mailbox/email.h"

struct builder {
    struct archiver *x;
    struct archive_pack pack;
    struct buf bytes;
    struct arena arena;
    size_t n;
    Pb__ArchiveLocation *emails[ARCHIVE_PACK_EMAILS_MAX];
};

static void builder_fini(struct builder *b)
{
    buf_fini(&b->bytes);
    arena_fini(&b->arena);
}

/* Without its frames. Each upload has a new key, so no nonce is used twice. */
static enum err location_begin(struct builder *b, uint64_t number, Pb__ArchiveLocation *l)
{
    struct msg_attachments holes;
    struct email_row email;
    ARCHIVER_SNAPSHOT(b->x, s);
    TRY(email_find(&s, b->x->account, number, &email));
    TRY(archive_holes_find(&s, &email, &holes));
    if (holes.n == 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    pb__archive_location__init(l);
    l->email = number;
    l->pack = pb_bytes(slice_make(b->pack.name.id.b, sizeof(b->pack.name.id)));
    l->offset = (uint32_t)b->bytes.len;
    l->n_holes = 2 * (size_t)holes.n;
    l->holes = arena_dup(&b->arena, holes.ranges, l->n_holes * sizeof(*l->holes));
    l->frame_ends = arena_calloc(&b->arena, holes.bytes / ARCHIVE_FRAME_BYTES + holes.n, sizeof(*l->frame_ends));
    l->key = (ProtobufCBinaryData){ENCRYPTION_KEY_BYTES, arena_alloc(&b->arena, ENCRYPTION_KEY_BYTES)};
    if (l->holes == NULL || l->frame_ends == NULL || l->key.data == NULL) {
        return ERR_NOMEM;
    }
    rng_fill(b->x->host.rng, l->key.data, l->key.len);
    return OK;
}

static enum err hole_add(struct builder *b, Pb__ArchiveLocation *l, uint32_t offset, uint32_t end)
{
    SCOPED_BUF(octets, ARCHIVE_FRAME_BYTES);
    SCOPED_BUF(blob, PACK_BLOB_STORED_MAX);
    for (; offset < end; offset += ARCHIVE_FRAME_BYTES) {
        const struct archive_octets frame = {offset, u32_min(end - offset, ARCHIVE_FRAME_BYTES)};
        buf_reset(&octets);
        buf_reset(&blob);
        TRY(archiver_read(b->x, l->email, frame, &octets));
        TRY(pack_blob_encode(b->x->encoder, buf_slice(&octets), &blob));
        TRY(encryption_block_encrypt(l->key.data, (uint32_t)l->n_frame_ends, buf_slice(&blob), &b->bytes));
        l->frame_ends[l->n_frame_ends++] = (uint32_t)b->bytes.len - l->offset;
    }
    return OK;
}

static enum err email_add(struct builder *b, uint64_t number)
{
    Pb__ArchiveLocation *l = arena_alloc(&b->arena, sizeof(*l));
    TRY_ALLOC(l);
    TRY(location_begin(b, number, l));
    for (size_t i = 0; i < l->n_holes; i += 2) {
        TRY(hole_add(b, l, l->holes[i], l->holes[i] + l->holes[i + 1]));
    }
    b->emails[b->n++] = l;
    b->pack.bytes = (uint32_t)b->bytes.len;
    return OK;
}

static enum err pack_open(struct builder *b)
{
    Pb__ArchiveContents contents = PB__ARCHIVE_CONTENTS__INIT;
    Pb__OpArchivePack op = PB__OP_ARCHIVE_PACK__INIT;
    SCOPED_BUF(packed, ARCHIVE_ARENA_BYTES);
    for (size_t i = 0; i < b->n; i++) {
        b->emails[i]->pack_bytes = b->pack.bytes;
    }
    contents.emails = b->emails;
    contents.n_emails = b->n;
    TRY(pb_pack(&contents.base, &packed));
    encryption_sha256(buf_slice(&b->bytes), b->pack.sha256);
    op.account = b->x->account.v;
    op.pack = b->emails[0]->pack;
    op.bytes = b->pack.bytes;
    op.sha256 = pb_bytes(slice_make(b->pack.sha256, sizeof(b->pack.sha256)));
    op.contents = pb_bytes(buf_slice(&packed));
    return archiver_write(b->x, (struct archive_write){.account = b->x->account, .method = METHOD_ARCHIVE_PACK},
                          &op.base, NULL);
}

static enum err pack_upload(struct builder *b)
{
    const struct archive_object object = archive_object_of(&b->pack.name);
    struct archiver *x = b->x;
    x->moved_bytes += b->bytes.len;
    TRY(archiver_claim_check(x));
    TRY(pack_open(b));
    for (size_t i = 0; i < x->buckets.n; i++) {
        TRY(x->buckets.at[i]->put(x->buckets.at[i], object.key, buf_slice(&b->bytes), &x->why));
    }
    TRY(archiver_pack_write(x, &b->pack, PB__OP_ARCHIVE_PACK__STEP__UPLOADED));
    x->report.packs++;
    x->report.messages += b->n;
    return OK;
}

enum err archive_upload(struct archiver *x, const struct archive_selection *emails)
{
    SCOPED(builder_fini) struct builder b = {.x = x, .pack.name = {x->account, rng_u128(x->host.rng)}};
    buf_init(&b.bytes, UINT32_MAX / 2);
    arena_init(&b.arena, ARCHIVE_ARENA_BYTES);
    for (size_t i = 0; i < emails->n; i++) {
        TRY(archiver_tolerate(x, email_add(&b, emails->at[i].email)));
        buf_truncate(&b.bytes, b.pack.bytes); /* the frames of an email that has failed */
    }
    if (b.n == 0) {
        return OK;
    }
    return pack_upload(&b);
}
