#include "storage/driver/splitter.h"

#include "proto/base/minmax.h"
#include "storage/mailbox/moving.h"

/* The pause doubles with each pass, up to an hour, because an account whose move fails may be copied in vain. */
#define PAUSE_MS 1000
#define DOUBLINGS_MAX 12

void splitter_init(struct splitter *sp, const struct dir_split *split)
{
    *sp = (struct splitter){.split = *split, .next = split->first};
}

/* The first account with this number or a higher one that the split still has to move. ERR_NOTFOUND. */
static enum err account_left(const struct dir_split *split, const struct store *s, uint64_t from,
                             struct account_id *out)
{
    uint64_t bytes;
    TRY(shard_size_next_movable(s, from, split->stays, out, &bytes));
    if (out->v > split->last) {
        return ERR_NOTFOUND;
    }
    return OK;
}

static enum err accounts_pick(struct splitter *sp, const struct store *s, struct splitter_step *out)
{
    uint32_t moving;
    TRY(move_count(s, &moving));
    while (sp->next != 0 && moving + out->n < SPLITTER_MOVES_MAX) {
        struct account_id a = {0};
        struct move_row row;
        enum err e = account_left(&sp->split, s, sp->next, &a);
        TRY(store_optional(e));
        if (e == ERR_NOTFOUND) {
            sp->next = 0;
            break;
        }
        e = move_get(s, a, &row);
        TRY(store_optional(e));
        if (e == ERR_NOTFOUND) {
            out->accounts[out->n++] = a;
        }
        sp->next = a.v + 1;
    }
    return OK;
}

static enum err pass_check(struct splitter *sp, const struct store *s, uint64_t now_ms, enum splitter_state *out)
{
    struct account_id a;
    struct move_row row;
    enum err e = move_next(s, sp->split.first, &a, &row);
    if (e == OK && a.v == sp->split.stays) {
        e = move_next(s, a.v + 1, &a, &row);
    }
    TRY(store_optional(e));
    if (e == OK && a.v <= sp->split.last) {
        return OK; /* the last moves go on */
    }
    e = account_left(&sp->split, s, sp->split.first, &a);
    if (e != OK) {
        *out = SPLITTER_OVER;
        return store_optional(e);
    }
    *out = SPLITTER_LEFT_SOME;
    sp->again_ms = now_ms + ((uint64_t)PAUSE_MS << u32_min(sp->passes++, DOUBLINGS_MAX));
    sp->next = sp->split.first;
    return OK;
}

enum err splitter_next(struct splitter *sp, const struct store *source, uint64_t now_ms, struct splitter_step *out)
{
    *out = (struct splitter_step){.state = SPLITTER_MOVING};
    if (now_ms < sp->again_ms) {
        return OK;
    }
    TRY(accounts_pick(sp, source, out));
    if (out->n > 0 || sp->next != 0) {
        return OK;
    }
    return pass_check(sp, source, now_ms, &out->state);
}

enum err splitter_halve(const struct store *s, struct shard_id shard, const struct shard_size *size,
                        struct dir_split *out)
{
    const uint64_t half = size->bytes / 2;
    *out = (struct dir_split){.from = shard, .first = 1, .stays = size->largest.v};
    TRY(shard_size_cut(s, size->largest, &half, 1, &out->last));
    if (out->last == 0) {
        return ERR_NOTFOUND;
    }
    return OK;
}
