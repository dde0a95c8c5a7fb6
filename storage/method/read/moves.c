/* ReadMoves: accounts that leave the shard and those that arrive in it, with the progress of each. */
#include "proto/base/scope.h"
#include "storage/mailbox/moving.h"
#include "storage/mailbox/secret.h"
#include "storage/method/read.h"

#define LIST_MAX (2 * MOVES_MAX)

struct moves_listing {
    struct read_context *rc;
    struct store store;
    Pb__MoveInfo *rows;
    Pb__ReadMovesResult answer;
};

static enum err moves_add_row(struct moves_listing *l, struct account_id a, const Pb__MoveInfo *info)
{
    struct secret secret;
    Pb__MoveInfo *row = &l->rows[l->answer.n_moves];
    *row = *info;
    row->account = a.v;
    l->answer.moves[l->answer.n_moves++] = row;
    enum err e = secret_get(&l->store, a, &secret);
    if (e != OK) {
        return store_optional(e); /* not copied yet, or purged */
    }
    row->name = arena_slice_str(l->rc->arena, secret.name);
    TRY_ALLOC(row->name);
    return OK;
}

static enum err move_row(struct moves_listing *l, struct account_id a, struct slice value)
{
    struct move_row row;
    Pb__MoveInfo info = PB__MOVE_INFO__INIT;
    TRY(move_decode(value, &row));
    info.shard = row.to;
    info.state = row.state;
    info.started_ms = row.started_ms;
    info.state_ms = row.state_ms;
    return moves_add_row(l, a, &info);
}

static enum err arrival_row(struct moves_listing *l, struct account_id a, struct slice value)
{
    struct arrival_row row;
    Pb__MoveInfo info = PB__MOVE_INFO__INIT;
    TRY(arrival_decode(value, &row));
    info.shard = row.from;
    info.arriving = true;
    info.state = row.ready;
    info.started_ms = row.started_ms;
    info.emails = row.emails;
    info.rows = row.rows;
    return moves_add_row(l, a, &info);
}

static enum err list_table(struct moves_listing *l, enum shard_table table,
                           enum err (*take_row)(struct moves_listing *l, struct account_id a, struct slice value))
{
    struct key prefix;
    key_shard(&prefix, &l->store, table);
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(scan_open(&sc, &l->store, &prefix));
    while (l->answer.n_moves < LIST_MAX) {
        struct slice rest;
        struct slice value;
        enum err e = scan_next(&sc, &rest, &value);
        if (e != OK) {
            return store_optional(e);
        }
        if (rest.n != 8) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(take_row(l, (struct account_id){get_be64(rest.p)}, value));
    }
    return OK;
}

static enum err moves_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                          struct buf *attach)
{
    struct moves_listing l = {.rc = rc, .store = method_store(rc), .answer = PB__READ_MOVES_RESULT__INIT};
    (void)request;
    (void)attach;
    l.rows = arena_calloc(rc->arena, LIST_MAX, sizeof(*l.rows));
    l.answer.moves = arena_calloc(rc->arena, LIST_MAX, sizeof(*l.answer.moves));
    if (l.rows == NULL || l.answer.moves == NULL) {
        return ERR_NOMEM;
    }
    TRY(list_table(&l, SHARD_MOVES, move_row));
    TRY(list_table(&l, SHARD_ARRIVALS, arrival_row));
    return pb_pack(&l.answer.base, meta);
}

STORAGE_METHOD(moves) = {
    .method = METHOD_MOVES,
    .run = moves_run,
};
