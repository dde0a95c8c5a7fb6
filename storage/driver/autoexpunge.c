#include "storage/driver/autoexpunge.h"

#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "proto/schema/op.pb-c.h"
#include "storage/mailbox/account_next.h"
#include "storage/mailbox/message.h"
#include "storage/mailbox/moving.h"
#include "storage/mailbox/pb.h"
#include "storage/mailbox/remote.h"
#include "storage/mailbox/secret.h"

#define ROUND_SLOTS 1024
#define ROUND_OVERLAP_SLOTS 32 /* A new leader repeats these, because the last one may have been behind. */
#define STEP_MAILBOXES_MAX 500
#define STEP_ROWS_MAX 20000
#define STEP_OP_BYTES_MAX (32 * OP_UIDS_MAX)

/* --- the round --- */

static enum err last_account_get(const struct store *s, uint64_t *out)
{
    struct key prefix;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_shard(&prefix, s, SHARD_ACCOUNTS);
    TRY(scan_open(&sc, s, &prefix));
    TRY(scan_prev(&sc, &rest, &value));
    if (rest.n < sizeof(*out)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = get_be64(rest.p);
    return OK;
}

/* Returns the next account even if its row is damaged, so that the round continues past it. */
static enum err any_account_next(const struct store *s, uint64_t from, struct account_id *out)
{
    struct account_row row;
    out->v = 0;
    const enum err e = account_next(s, from, out, &row);
    if (e == ERR_CORRUPT && out->v >= from) {
        return OK;
    }
    return e;
}

/* The ids of a shard's first and last account. */
struct account_range {
    uint64_t first;
    uint64_t last;
};

static enum err account_range_get(const struct store *s, struct account_range *out)
{
    struct account_id first;
    TRY(any_account_next(s, 1, &first));
    out->first = first.v;
    return last_account_get(s, &out->last);
}

/* Returns the lowest account ID that is not yet due after the given number of slots. */
static uint64_t range_account_after(struct account_range r, uint64_t slots)
{
    const uint64_t ids = r.last - r.first + 1;
    return r.first + ids / ROUND_SLOTS * slots + ids % ROUND_SLOTS * slots / ROUND_SLOTS;
}

/* Early in an interval, the overlap reaches back into the previous round. */
static struct autoexpunge_round round_begin(struct account_range r, uint64_t number, uint64_t slot, bool catches_up)
{
    if (catches_up) {
        return (struct autoexpunge_round){.number = number - 1};
    }
    return (struct autoexpunge_round){
        .number = number - (slot < ROUND_OVERLAP_SLOTS),
        .next_account = range_account_after(r, (slot + ROUND_SLOTS - ROUND_OVERLAP_SLOTS) % ROUND_SLOTS)};
}

enum err autoexpunge_round_next(const struct store *s, uint64_t now_ms, uint64_t interval_ms,
                                struct autoexpunge_round *io, struct account_id *out)
{
    const uint64_t number = now_ms / interval_ms + 2;
    const uint64_t slot = now_ms % interval_ms * ROUND_SLOTS / interval_ms;
    struct account_range range;
    struct account_id account;
    TRY(account_range_get(s, &range));
    if (io->number == 0) {
        *io = round_begin(range, number, slot, io->catches_up);
    }
    if (io->number != number && io->next_account > range.last) { /* A round that is late is finished first. */
        *io = (struct autoexpunge_round){.number = number};
    }
    TRY(any_account_next(s, u64_max(io->next_account, 1), &account));
    if (io->number == number && account.v >= range_account_after(range, slot + 1)) {
        return ERR_NOTFOUND;
    }
    io->next_account = account.v + 1;
    *out = account;
    return OK;
}

/* --- the account --- */

/* ERR_NOTFOUND: the account is removed, is moving to another shard, or is served by its old server. */
static enum err visited_account_get(const struct store *s, struct account_id a, uint64_t now_ms, struct arena *arena,
                                    struct account_row *out)
{
    struct move_row move;
    Pb__Remote *remote;
    TRY(account_get(s, a, out));
    if (out->state != ACCOUNT_LIVE) {
        return ERR_NOTFOUND;
    }
    const enum err moving = move_get(s, a, &move);
    TRY(store_optional(moving));
    TRY(remote_get(s, a, now_ms, arena, &remote));
    if (moving == OK || !remote_served_here(remote)) {
        return ERR_NOTFOUND;
    }
    return OK;
}

enum err autoexpunge_user(const struct store *s, struct account_id a, uint64_t now_ms, struct arena *arena, char **out)
{
    struct account_row row;
    struct secret secret;
    TRY(visited_account_get(s, a, now_ms, arena, &row));
    TRY(store_required(secret_get(s, a, &secret)));
    *out = arena_slice_str(arena, secret.name);
    TRY_ALLOC(*out);
    if ((*out)[0] == '\0') {
        return ERR_NOTFOUND;
    }
    return OK;
}

/* --- requests --- */

static enum err request_pack(enum method method, const ProtobufCMessage *op, struct arena *arena,
                             struct autoexpunge_request *io)
{
    SCOPED_BUF(packed, STEP_OP_BYTES_MAX);
    TRY(pb_pack(op, &packed));
    io->method = method;
    io->op = slice_make(arena_dup(arena, buf_slice(&packed).p, packed.len), packed.len);
    TRY_ALLOC(io->op.p);
    return OK;
}

static enum err grace_request_make(const struct autoexpunge_account *a, const struct autoexpunge_folder *f,
                                   struct arena *arena, struct autoexpunge_request *io)
{
    Pb__OpGraceSet op = PB__OP_GRACE_SET__INIT;
    op.account = a->id.v;
    op.mailbox = f->id;
    op.modseq = a->modseq;
    if (autoexpunge_folder_expires(f)) {
        op.age_ms = f->grace.age_ms;
        op.rule_set_ms = f->grace.rule_set_ms;
        op.since_ms = f->grace.since_ms;
        op.seen_ms = a->now_ms;
    }
    return request_pack(METHOD_GRACE_SET, &op.base, arena, io);
}

/* Reads all rows, because the dates of imported messages do not rise with their UIDs. */
static enum err due_uids_collect(const struct autoexpunge_account *a, const struct autoexpunge_folder *f,
                                 struct autoexpunge_request *io, struct uidset *out)
{
    SCOPED(message_walk_close) struct message_walk walk = {.next = 0};
    TRY(message_walk_open(&walk, a->store, a->id, f->id, NULL, u32_max(io->after.from_uid, 1)));
    for (size_t rows = 0;; rows++) {
        uint32_t uid;
        struct message_row row;
        const enum err e = message_walk_next(&walk, &uid, &row);
        if (e != OK) {
            io->after = (struct autoexpunge_visit){.account = a->id, .mailbox = f->id + 1};
            return store_optional(e);
        }
        if (rows == STEP_ROWS_MAX || io->messages == OP_UIDS_MAX) {
            io->after.from_uid = uid;
            return OK;
        }
        if (autoexpunge_due_ms(f, row.save_s) <= a->now_ms) {
            TRY(uidset_add(out, uid));
            io->messages++;
        }
    }
}

static enum err expunge_request_make(const struct autoexpunge_account *a, const struct autoexpunge_folder *f,
                                     struct arena *arena, struct autoexpunge_request *io)
{
    Pb__OpExpunge op = PB__OP_EXPUNGE__INIT;
    SCOPED_UIDSET(due);
    SCOPED_BUF(uids, STEP_OP_BYTES_MAX);
    TRY(due_uids_collect(a, f, io, &due));
    if (io->messages == 0) {
        return OK;
    }
    TRY(uidset_encode(&due, &uids));
    op.account = a->id.v;
    op.mailbox = f->id;
    op.uids = pb_bytes(buf_slice(&uids));
    op.before_modseq = planted(PLANT_AUTOEXPUNGE_UNGUARDED) ? 0 : a->modseq + 1;
    return request_pack(METHOD_EXPUNGE, &op.base, arena, io);
}

static bool grace_needs_write(const struct autoexpunge_account *a, const struct autoexpunge_folder *f)
{
    if (!autoexpunge_folder_expires(f)) {
        return f->has_grace_row;
    }
    return !f->grace_holds || a->now_ms > f->grace.seen_ms + GRACE_CONFIRM_MS;
}

enum err autoexpunge_step(const struct store *s, const struct autoexpunge_visit *visit,
                          const Pb__ReadAutoexpungeResult *rules, uint64_t now_ms, struct arena *arena,
                          struct autoexpunge_request *out)
{
    struct account_row row;
    TRY(visited_account_get(s, visit->account, now_ms, arena, &row));
    const struct autoexpunge_account a = {s, visit->account, row.modseq, rules, now_ms};
    *out = (struct autoexpunge_request){.after = *visit};
    for (size_t n = 0; n < STEP_MAILBOXES_MAX; n++) {
        struct autoexpunge_folder f;
        TRY(autoexpunge_folder_next(&a, out->after.mailbox, arena, &f));
        if (f.id != out->after.mailbox) {
            out->after = (struct autoexpunge_visit){.account = a.id, .mailbox = f.id};
        }
        if (grace_needs_write(&a, &f)) {
            out->after.mailbox += !f.grace_holds; /* A new grace period leaves nothing more to do in this mailbox. */
            out->after.from_uid = 0;
            return grace_request_make(&a, &f, arena, out);
        }
        if (autoexpunge_folder_expires(&f) && autoexpunge_due_ms(&f, 0) <= now_ms) {
            return expunge_request_make(&a, &f, arena, out);
        }
        out->after = (struct autoexpunge_visit){.account = a.id, .mailbox = f.id + 1};
    }
    return OK;
}
