#include "frontend/abuse/notes.h"

#include <pthread.h>

#include "proto/base/mem.h"

#define ROW_SLOTS 32
#define ROWS (2 * GUARD_SHARDS_MAX * GUARD_NOTES_MAX / ROW_SLOTS)
#define CURRENT_MS 5000

struct slot {
    uint64_t key;
    uint64_t stamp; /* twice the time, and one more when the note is withdrawn */
};

struct shelf {
    struct note unsent[NOTES_UNSENT_MAX];
    size_t n_unsent;
    struct slot rows[ROWS][ROW_SLOTS];
};

struct notes {
    pthread_mutex_t lock;
    uint64_t current_ms; /* atomic */
    struct shelf kinds[GUARD_NOTE_KINDS];
};

enum err notes_new(struct notes **out)
{
    struct notes *n = mem_zalloc(sizeof(*n));
    if (n == NULL) {
        return ERR_NOMEM;
    }
    pthread_mutex_init(&n->lock, NULL);
    *out = n;
    return OK;
}

void notes_free(struct notes *n)
{
    if (n != NULL) {
        pthread_mutex_destroy(&n->lock);
        mem_free(n);
    }
}

/* The key's slot, else the one with the oldest note. */
static struct slot *slot_for(struct shelf *shelf, uint64_t key)
{
    struct slot *row = shelf->rows[hash_table_key(&key, sizeof(key)) % ROWS];
    struct slot *oldest = row;
    for (struct slot *s = row; s < row + ROW_SLOTS; s++) {
        if (s->key == key) {
            return s;
        }
        if (s->stamp < oldest->stamp) {
            oldest = s;
        }
    }
    return oldest;
}

static struct slot slot_of(struct note note)
{
    return (struct slot){.key = note.key, .stamp = note.at_ms * 2 + note.withdrawn};
}

static bool slot_lives(const struct slot *s, enum guard_note_kind kind, uint64_t now_ms)
{
    return s->key != 0 && now_ms < s->stamp / 2 + guard_note_lifetime_ms(kind);
}

bool notes_get(struct notes *n, enum guard_note_kind kind, uint64_t key, uint64_t now_ms, struct note *out)
{
    pthread_mutex_lock(&n->lock);
    const struct slot s = *slot_for(&n->kinds[kind], key);
    pthread_mutex_unlock(&n->lock);
    if (s.key != key || !slot_lives(&s, kind, now_ms)) {
        return false;
    }
    *out = (struct note){.key = key, .at_ms = s.stamp / 2, .withdrawn = s.stamp % 2 == 1};
    return true;
}

void notes_make(struct notes *n, enum guard_note_kind kind, struct note note)
{
    struct shelf *shelf = &n->kinds[kind];
    pthread_mutex_lock(&n->lock);
    struct slot *s = slot_for(shelf, note.key);
    bool displaces_good = kind == GUARD_NOTE_GOOD && s->key != note.key && slot_lives(s, kind, note.at_ms);
    if (shelf->n_unsent < NOTES_UNSENT_MAX) {
        shelf->unsent[shelf->n_unsent++] = note;
    }
    if (!displaces_good) {
        *s = slot_of(note);
    }
    pthread_mutex_unlock(&n->lock);
}

bool notes_have_room(struct notes *n, enum guard_note_kind kind)
{
    struct note oldest;
    return notes_unsent(n, kind, &oldest, 1) < NOTES_UNSENT_MAX;
}

bool notes_current(const struct notes *n, uint64_t now_ms)
{
    return now_ms < __atomic_load_n(&n->current_ms, __ATOMIC_RELAXED) + CURRENT_MS;
}

void notes_learn(struct notes *n, enum guard_note_kind kind, struct note note)
{
    pthread_mutex_lock(&n->lock);
    *slot_for(&n->kinds[kind], note.key) = slot_of(note);
    pthread_mutex_unlock(&n->lock);
}

void notes_set_current(struct notes *n, uint64_t now_ms)
{
    __atomic_store_n(&n->current_ms, now_ms, __ATOMIC_RELAXED);
}

size_t notes_unsent(struct notes *n, enum guard_note_kind kind, struct note *out, size_t n_max)
{
    pthread_mutex_lock(&n->lock);
    size_t all = n->kinds[kind].n_unsent;
    memcpy(out, n->kinds[kind].unsent, size_min(all, n_max) * sizeof(*out));
    pthread_mutex_unlock(&n->lock);
    return all;
}

void notes_sent(struct notes *n, enum guard_note_kind kind, size_t count)
{
    struct shelf *shelf = &n->kinds[kind];
    pthread_mutex_lock(&n->lock);
    shelf->n_unsent -= count;
    memmove(shelf->unsent, shelf->unsent + count, shelf->n_unsent * sizeof(shelf->unsent[0]));
    pthread_mutex_unlock(&n->lock);
}
