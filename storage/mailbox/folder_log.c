#include "storage/mailbox/folder_log.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/mailbox/guest_event.h"
#include "storage/mailbox/pb.h"

#define PIECE_BYTES 2 /* at the end of a key */
#define EVENT_ARENA_BYTES ((size_t)1024 * 1024)

/* --- the head --- */

static size_t head_bytes(uint64_t n_readers)
{
    return offsetof(struct folder_log_head, readers) + n_readers * sizeof(struct folder_log_reader);
}

bool folder_log_head_decode(struct slice value, struct folder_log_head *out)
{
    if (value.n < head_bytes(0) || value.n > sizeof(*out)) {
        return false;
    }
    memcpy(out, value.p, value.n);
    return out->n_readers <= FOLDER_LOG_READERS_MAX && value.n == head_bytes(out->n_readers);
}

enum err folder_log_head_get(const struct store *s, struct account_id a, struct folder_log_head *out)
{
    struct key k;
    struct slice value;
    memset(out, 0, head_bytes(0));
    key_account(&k, s, a, ACCOUNT_FOLDER_LOG);
    enum err e = store_get(s, &k, &value);
    if (e == OK && !folder_log_head_decode(value, out)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return store_optional(e);
}

uint64_t folder_log_floor(const struct folder_log_head *head, uint64_t reader)
{
    for (size_t i = 0; i < head->n_readers; i++) {
        if (head->readers[i].id == reader) {
            return u64_max(head->readers[i].floor, head->common_floor);
        }
    }
    return head->common_floor;
}

/* Raises the reader's floor to the log's. */
static void reader_missed(struct folder_log_head *io, uint64_t reader)
{
    size_t at = 0;
    size_t lowest = 0;
    for (; at < io->n_readers && io->readers[at].id != reader; at++) {
        lowest = io->readers[at].floor < io->readers[lowest].floor ? at : lowest;
    }
    if (at == FOLDER_LOG_READERS_MAX) {
        at = lowest;
        io->common_floor = u64_max(io->common_floor, io->readers[at].floor);
    } else if (at == io->n_readers) {
        io->n_readers++;
    }
    io->readers[at] = (struct folder_log_reader){.id = reader, .floor = io->floor};
}

/* Whether the rights of anyone count is not known here, so either is enough. */
static void grantees_missed(struct folder_log_head *io, Pb__FolderEvent *e, Pb__FolderGrant *const *grants, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        Pb__Actor alone = PB__ACTOR__INIT;
        alone.account = grants[i]->grantee;
        Pb__Actor as_anyone = alone;
        as_anyone.anyone = true;
        if (guest_event_mask(&alone, e) || guest_event_mask(&as_anyone, e)) {
            reader_missed(io, alone.account);
        }
    }
}

/* For an event at the log's floor. */
static enum err event_missed(struct folder_log_head *io, struct account_id owner, struct slice packed)
{
    ProtobufCMessage *message;
    SCOPED_ARENA(arena, EVENT_ARENA_BYTES);
    TRY(pb_unpack_stored(&pb__folder_event__descriptor, packed, &arena, &message));
    Pb__FolderEvent *e = (Pb__FolderEvent *)(void *)message;
    if (e->folder == NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (e->replaced != NULL) { /* a change of rights is news only to their grantee */
        grantees_missed(io, e, &e->replaced, 1);
        return OK;
    }
    reader_missed(io, owner.v);
    grantees_missed(io, e, e->grants, e->n_grants);
    grantees_missed(io, e, e->grants_below, e->n_grants_below);
    return OK;
}

/* --- the events --- */

enum err folder_log_walk_open(struct folder_log_walk *w, const struct store *s, struct account_id a, uint64_t since)
{
    struct key prefix;
    key_account(&prefix, s, a, ACCOUNT_FOLDER_LOG);
    w->store = s;
    w->at = prefix;
    key_u64(&w->at, since == UINT64_MAX ? since : since + 1);
    return scan_open(&w->scan, s, &prefix);
}

void folder_log_walk_close(struct folder_log_walk *w)
{
    scan_close(&w->scan);
}

static enum err walk_row(struct folder_log_walk *w, struct slice *out_rest, struct slice *out_value)
{
    if (w->scan.positioned) {
        TRY(scan_next(&w->scan, out_rest, out_value));
    } else {
        TRY(scan_seek(&w->scan, &w->at, out_rest, out_value));
    }
    if (out_rest->n != FOLDER_LOG_KEY_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

static bool is_first_piece(struct slice rest)
{
    return get_be16(rest.p + rest.n - PIECE_BYTES) == 0;
}

/* Appends the event whose first piece the walk stands at. */
static enum err event_get(const struct folder_log_walk *w, struct slice rest, struct buf *out)
{
    struct key k = w->scan.prefix;
    key_bytes(&k, rest.p, rest.n - PIECE_BYTES);
    return store_required(store_get_long(w->store, &k, out));
}

enum err folder_log_walk_next(struct folder_log_walk *w, uint64_t *out_modseq, struct buf *out)
{
    struct slice rest;
    struct slice value;
    do {
        TRY(walk_row(w, &rest, &value));
    } while (!is_first_piece(rest));
    *out_modseq = get_be64(rest.p);
    return event_get(w, rest, out);
}

static enum err log_prune(const struct store *s, struct account_id a, struct folder_log_head *io)
{
    struct slice rest;
    struct slice value;
    enum err e;
    SCOPED_BUF(packed, FOLDER_LOG_BYTES_MAX);
    SCOPED(folder_log_walk_close) struct folder_log_walk w = {.store = NULL};
    TRY(folder_log_walk_open(&w, s, a, io->floor));
    while ((e = walk_row(&w, &rest, &value)) == OK) {
        uint64_t modseq = get_be64(rest.p);
        if (io->bytes <= FOLDER_LOG_BYTES_MAX && modseq > io->floor) {
            return OK;
        }
        io->floor = modseq;
        if (is_first_piece(rest)) {
            buf_reset(&packed);
            TRY(event_get(&w, rest, &packed));
            TRY(event_missed(io, a, buf_slice(&packed)));
        }
        io->bytes -= (uint32_t)(value.n + FOLDER_LOG_ROW_BYTES);
        TRY(scan_del(&w.scan));
    }
    return store_optional(e);
}

static enum err event_put(const struct store *s, struct account_id a, uint64_t modseq, struct slice event,
                          struct folder_log_head *io)
{
    struct key k;
    key_account(&k, s, a, ACCOUNT_FOLDER_LOG);
    key_u64(&k, modseq);
    key_u32(&k, io->next_ordinal++);
    TRY(store_put_long(s, &k, event));
    size_t pieces = event.n == 0 ? 1 : (event.n + KV_CHUNK_BYTES - 1) / KV_CHUNK_BYTES;
    io->bytes += (uint32_t)(event.n + pieces * FOLDER_LOG_ROW_BYTES);
    if (io->bytes > FOLDER_LOG_BYTES_MAX) {
        return log_prune(s, a, io);
    }
    return OK;
}

enum err folder_log_add(const struct store *s, struct account_id a, uint64_t modseq, struct slice event)
{
    struct folder_log_head head;
    struct key k;
    TRY(folder_log_head_get(s, a, &head));
    if (modseq <= head.floor) {
        TRY(event_missed(&head, a, event));
    } else {
        TRY(event_put(s, a, modseq, event, &head));
    }
    key_account(&k, s, a, ACCOUNT_FOLDER_LOG);
    return store_put_row(s, &k, &head, head_bytes(head.n_readers));
}
