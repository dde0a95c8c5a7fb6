#include "storage/mailbox/archive_location.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/encryption/block.h"

#define FRAME_STORED_BYTES_MAX (ARCHIVE_FRAME_BYTES + 64)

static uint32_t frames_of(uint32_t hole_bytes)
{
    return (hole_bytes - 1) / ARCHIVE_FRAME_BYTES + 1;
}

static bool frames_are_valid(const Pb__ArchiveLocation *l)
{
    uint32_t end = 0;
    for (size_t i = 0; i < l->n_frame_ends; i++) {
        if (l->frame_ends[i] <= end || l->frame_ends[i] - end > FRAME_STORED_BYTES_MAX) {
            return false;
        }
        end = l->frame_ends[i];
    }
    return (uint64_t)l->offset + end <= l->pack_bytes;
}

bool archive_location_is_valid(const Pb__ArchiveLocation *l, uint32_t mail_bytes)
{
    uint64_t end = 0;
    size_t frames = 0;
    if (l->pack.len != sizeof(struct u128) || l->key.len != ENCRYPTION_KEY_BYTES || l->n_holes % 2 != 0) {
        return false;
    }
    for (size_t i = 0; i < l->n_holes; i += 2) {
        if (l->holes[i] <= end || l->holes[i + 1] == 0) {
            return false;
        }
        end = (uint64_t)l->holes[i] + l->holes[i + 1];
        frames += frames_of(l->holes[i + 1]);
    }
    return frames > 0 && frames == l->n_frame_ends && end <= mail_bytes && frames_are_valid(l);
}

uint32_t archive_location_hole_bytes(const Pb__ArchiveLocation *l)
{
    uint32_t bytes = 0;
    for (size_t i = 1; i < l->n_holes; i += 2) {
        bytes += l->holes[i];
    }
    return bytes;
}

bool archive_location_same_holes(const Pb__ArchiveLocation *a, const Pb__ArchiveLocation *b)
{
    return a->n_holes == b->n_holes && memcmp(a->holes, b->holes, a->n_holes * sizeof(*a->holes)) == 0;
}

struct archive_name archive_location_pack(const Pb__ArchiveLocation *l, struct account_id a)
{
    struct archive_name name = {.account = a};
    memcpy(name.id.b, l->pack.data, sizeof(name.id));
    return name;
}

uint32_t archive_location_frame_offset(const Pb__ArchiveLocation *l, size_t frame)
{
    if (frame == 0) {
        return l->offset;
    }
    return l->offset + l->frame_ends[frame - 1];
}

struct archive_span archive_location_span(const Pb__ArchiveLocation *l, uint32_t mail_bytes, uint32_t offset)
{
    struct archive_span text = {.offset = 0};
    for (size_t i = 0; i < l->n_holes; i += 2) {
        const uint32_t begin = l->holes[i];
        const uint32_t end = begin + l->holes[i + 1];
        text.bytes = begin - text.offset;
        if (offset < begin) {
            return text;
        }
        if (offset < end) {
            const uint32_t n = (offset - begin) / ARCHIVE_FRAME_BYTES;
            const uint32_t at = begin + n * ARCHIVE_FRAME_BYTES;
            return (struct archive_span){at, u32_min(end - at, ARCHIVE_FRAME_BYTES), true, text.frame + n, 0};
        }
        text.offset = end;
        text.stub_offset += text.bytes;
        text.frame += frames_of(end - begin);
    }
    text.bytes = mail_bytes - text.offset;
    return text;
}

/* --- rows --- */

static void location_key(struct key *k, const struct store *s, struct account_id a, uint64_t email)
{
    archive_account_key(k, s, a, ARCHIVE_LOCATIONS);
    key_u64(k, email);
}

static enum err location_read(const struct store *s, struct account_id a, uint64_t email, struct arena *arena,
                              Pb__ArchiveLocation **out)
{
    struct key k;
    ProtobufCMessage *m;
    SCOPED_BUF(value, ARCHIVE_ARENA_BYTES);
    location_key(&k, s, a, email);
    TRY(store_get_long(s, &k, &value));
    TRY(pb_unpack_stored(&pb__archive_location__descriptor, buf_slice(&value), arena, &m));
    *out = (Pb__ArchiveLocation *)(void *)m;
    if ((*out)->email != email || !archive_location_is_valid(*out, UINT32_MAX)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

enum err archive_location_get(const struct store *s, const struct email_row *email, struct arena *arena,
                              Pb__ArchiveLocation **out)
{
    TRY(store_required(location_read(s, email->account, email->number, arena, out)));
    const Pb__ArchiveLocation *l = *out;
    if (l->holes[0] != email->first_hole || l->holes[l->n_holes - 2] + l->holes[l->n_holes - 1] > email->body_bytes ||
        email->body_bytes - archive_location_hole_bytes(l) != email->stub_bytes) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

enum err archive_location_next(const struct store *s, struct account_id a, uint64_t from, struct arena *arena,
                               Pb__ArchiveLocation **out)
{
    struct key k;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    archive_account_key(&k, s, a, ARCHIVE_LOCATIONS);
    TRY(scan_open(&sc, s, &k));
    key_u64(&k, from);
    TRY(scan_seek(&sc, &k, &rest, &value));
    if (rest.n != 10) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return store_required(location_read(s, a, get_be64(rest.p), arena, out));
}

enum err archive_location_put(const struct store *s, struct account_id a, const Pb__ArchiveLocation *l)
{
    const struct archive_name name = archive_location_pack(l, a);
    struct archive_pack pack;
    struct key k;
    SCOPED_BUF(value, ARCHIVE_ARENA_BYTES);
    location_key(&k, s, a, l->email);
    TRY(pb_pack(&l->base, &value));
    TRY(store_put_long(s, &k, buf_slice(&value)));
    const enum err e = archive_pack_get(s, ARCHIVE_PACKS, &name, &pack);
    if (e != OK) {
        return store_optional(e);
    }
    pack.emails++;
    pack.live_bytes += l->frame_ends[l->n_frame_ends - 1];
    return archive_pack_put(s, &pack);
}

static enum err location_release(const struct store *s, struct account_id a, uint64_t email)
{
    Pb__ArchiveLocation *l;
    struct archive_pack pack;
    SCOPED_ARENA(arena, ARCHIVE_ARENA_BYTES);
    TRY(location_read(s, a, email, &arena, &l));
    const struct archive_name name = archive_location_pack(l, a);
    TRY(archive_pack_get(s, ARCHIVE_PACKS, &name, &pack));
    pack.emails = (uint32_t)u64_minus(pack.emails, 1);
    pack.live_bytes = (uint32_t)u64_minus(pack.live_bytes, l->frame_ends[l->n_frame_ends - 1]);
    return archive_pack_put(s, &pack);
}

/* A backup of a damaged store may lack either row. */
enum err archive_location_del(const struct store *s, struct account_id a, uint64_t email)
{
    struct key k;
    TRY(store_optional(location_release(s, a, email)));
    location_key(&k, s, a, email);
    return store_del_long(s, &k);
}

enum err archive_contents_get(const struct store *s, const struct archive_name *pack, struct arena *arena,
                              Pb__ArchiveContents **out)
{
    struct key k;
    ProtobufCMessage *m;
    SCOPED_BUF(value, ARCHIVE_ARENA_BYTES);
    archive_pack_key(&k, s, ARCHIVE_CONTENTS, pack);
    TRY(store_get_long(s, &k, &value));
    TRY(pb_unpack_stored(&pb__archive_contents__descriptor, buf_slice(&value), arena, &m));
    *out = (Pb__ArchiveContents *)(void *)m;
    return OK;
}
