#include "storage/guard/guard_rows.h"

#include "proto/base/scope.h"

#define EXPIRED_MAX (2 * GUARD_BATCH_MAX) /* dropped by one entry */

/* The notes of one kind while an entry changes them. */
struct work {
    const struct store *store;
    enum guard_note_kind kind;
    struct guard_head head;
    uint64_t now_ms;
};

void guard_rows_key(struct key *k, const struct store *s, enum guard_note_kind kind, enum guard_table table)
{
    key_shard(k, s, SHARD_GUARD);
    key_u8(k, (uint8_t)kind);
    key_u8(k, (uint8_t)table);
}

static void key_by_key(struct key *k, const struct store *s, enum guard_note_kind kind, uint64_t key)
{
    guard_rows_key(k, s, kind, GUARD_TABLE_KEYS);
    key_u64(k, key);
}

static void key_by_time(struct key *k, const struct store *s, enum guard_note_kind kind, const struct guard_note *note)
{
    guard_rows_key(k, s, kind, GUARD_TABLE_TIMES);
    key_u64(k, note->at_ms);
    key_u64(k, note->key);
}

enum err guard_rows_head(const struct store *s, enum guard_note_kind kind, struct guard_head *out)
{
    struct key k;
    struct guard_head head = {0};
    guard_rows_key(&k, s, kind, GUARD_TABLE_HEAD);
    TRY(store_optional(store_get_row(s, &k, &head, sizeof(head))));
    *out = head;
    return OK;
}

enum err guard_rows_decode(struct slice rest, struct slice value, struct guard_note *out)
{
    if (rest.n != 16 || value.n != 1 || value.p[0] > 1) {
        return ERR_CORRUPT;
    }
    *out = (struct guard_note){.at_ms = get_be64(rest.p), .key = get_be64(rest.p + 8), .withdrawn = value.p[0] == 1};
    return OK;
}

enum err guard_rows_get(const struct store *s, enum guard_note_kind kind, uint64_t key, struct guard_note *out)
{
    struct key k;
    struct guard_note note = {.key = key};
    uint8_t withdrawn = 0;
    key_by_key(&k, s, kind, key);
    TRY(store_get_row(s, &k, &note.at_ms, sizeof(note.at_ms)));
    key_by_time(&k, s, kind, &note);
    TRY(store_required(store_get_row(s, &k, &withdrawn, sizeof(withdrawn))));
    note.withdrawn = withdrawn != 0;
    *out = note;
    return OK;
}

static enum err note_put(struct work *w, const struct guard_note *note)
{
    struct key k;
    const uint8_t withdrawn = note->withdrawn;
    key_by_key(&k, w->store, w->kind, note->key);
    TRY(store_put_row(w->store, &k, &note->at_ms, sizeof(note->at_ms)));
    key_by_time(&k, w->store, w->kind, note);
    w->head.notes++;
    return store_put_row(w->store, &k, &withdrawn, sizeof(withdrawn));
}

static enum err note_drop(struct work *w, const struct guard_note *note)
{
    struct key k;
    key_by_key(&k, w->store, w->kind, note->key);
    TRY(store_del_must(w->store, &k));
    key_by_time(&k, w->store, w->kind, note);
    w->head.notes--;
    return store_del_must(w->store, &k);
}

static bool note_expired(const struct work *w, const struct guard_note *note)
{
    return note->at_ms + guard_note_lifetime_ms(w->kind) <= w->now_ms;
}

/* There is at least one note. */
static enum err oldest_get(const struct work *w, struct guard_note *out)
{
    struct key prefix;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    guard_rows_key(&prefix, w->store, w->kind, GUARD_TABLE_TIMES);
    TRY(scan_open(&sc, w->store, &prefix));
    TRY(store_required(scan_next(&sc, &rest, &value)));
    return guard_rows_decode(rest, value, out);
}

static enum err expired_drop(struct work *w)
{
    for (size_t i = 0; i < EXPIRED_MAX && w->head.notes > 0; i++) {
        struct guard_note oldest;
        TRY(oldest_get(w, &oldest));
        if (!note_expired(w, &oldest)) {
            break;
        }
        TRY(note_drop(w, &oldest));
    }
    return OK;
}

static enum err note_add_new(struct work *w, const struct guard_note *note)
{
    if (w->head.notes >= GUARD_NOTES_MAX) {
        struct guard_note oldest;
        if (w->kind == GUARD_NOTE_GOOD) {
            return OK;
        }
        TRY(oldest_get(w, &oldest));
        TRY(note_drop(w, &oldest));
    }
    return note_put(w, note);
}

static enum err note_add(struct work *w, const struct guard_note *note)
{
    struct guard_note earlier;
    enum err e = guard_rows_get(w->store, w->kind, note->key, &earlier);
    if (e == ERR_NOTFOUND) {
        return note_add_new(w, note);
    }
    TRY(e);
    if (w->kind == GUARD_NOTE_ATTEMPT && !note_expired(w, &earlier)) {
        return OK;
    }
    TRY(note_drop(w, &earlier));
    return note_put(w, note);
}

enum err guard_rows_add(const struct store *s, enum guard_note_kind kind, const struct guard_note *notes, size_t n,
                        uint64_t now_ms)
{
    struct key k;
    struct work w = {.store = s, .kind = kind, .now_ms = now_ms};
    TRY(guard_rows_head(s, kind, &w.head));
    TRY(expired_drop(&w));
    w.head.last_ms = u64_max(now_ms, w.head.last_ms + 1);
    for (size_t i = 0; i < n; i++) {
        const struct guard_note note = {.key = notes[i].key, .at_ms = w.head.last_ms, .withdrawn = notes[i].withdrawn};
        TRY(note_add(&w, &note));
    }
    guard_rows_key(&k, s, kind, GUARD_TABLE_HEAD);
    return store_put_row(s, &k, &w.head, sizeof(w.head));
}
