/* Notes about clients: both orders have the same notes, and the head has their number. */
#include "storage/check/check_internal.h"
#include "storage/guard/guard_rows.h"

struct guard_walk {
    struct check_run *run;
    struct guard_head heads[GUARD_NOTE_KINDS]; /* as they are stored */
    uint64_t keys[GUARD_NOTE_KINDS];
    uint64_t times[GUARD_NOTE_KINDS];
};

static enum err time_row_check(struct guard_walk *w, enum guard_note_kind kind, struct slice rest, struct slice value)
{
    struct guard_note note;
    struct guard_note by_key;
    w->times[kind]++;
    TRY(guard_rows_decode(rest, value, &note));
    TRY(store_required(guard_rows_get(&w->run->store, kind, note.key, &by_key)));
    if (by_key.at_ms != note.at_ms || note.at_ms > w->heads[kind].last_ms) {
        return ERR_CORRUPT;
    }
    return OK;
}

static enum err guard_row_check(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct guard_walk *w = ctx;
    uint8_t table = rest.n >= 2 && rest.p[0] < GUARD_NOTE_KINDS ? rest.p[1] : 0;
    if (table == GUARD_TABLE_TIMES) {
        return time_row_check(w, (enum guard_note_kind)rest.p[0], slice_sub(rest, 2, rest.n), value);
    }
    if (table == GUARD_TABLE_HEAD && rest.n == 2 && value.n == sizeof(struct guard_head)) {
        memcpy(&w->heads[rest.p[0]], value.p, value.n); /* it comes before the other rows of its kind */
    } else if (table == GUARD_TABLE_KEYS) {
        w->keys[rest.p[0]]++;
    } else {
        check_report_row(w->run, prefix, rest, "a row about clients of no known form");
    }
    return OK;
}

enum err check_guard(struct check_run *r)
{
    struct guard_walk w = {.run = r};
    struct key k;
    key_shard(&k, &r->store, SHARD_GUARD);
    TRY(check_walk(r, &k, &w, guard_row_check));
    for (enum guard_note_kind kind = 0; kind < GUARD_NOTE_KINDS; kind++) {
        if (w.keys[kind] != w.heads[kind].notes || w.times[kind] != w.heads[kind].notes) {
            guard_rows_key(&k, &r->store, kind, GUARD_TABLE_HEAD);
            check_report(r, &k, "the number of notes about clients differs from their rows");
        }
    }
    return OK;
}
