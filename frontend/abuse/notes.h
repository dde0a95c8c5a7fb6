/* This frontend's copy of the cluster's notes about clients (proto/rpc/guard.h), and the notes that it has made and
 * storage does not have yet. notes_sync.h keeps the two alike; nothing here waits.
 *
 * Each kind has a fixed table of 16 MiB, twice what storage keeps, of which only the used pages take memory. Times are
 * the cluster's, since the epoch. Thread-safe. */
#ifndef FRONTEND_ABUSE_NOTES_H
#define FRONTEND_ABUSE_NOTES_H

#include <stdbool.h>

#include "proto/base/err.h"
#include "proto/rpc/guard.h"

#ifdef __cplusplus
extern "C" {
#endif

#define NOTES_UNSENT_MAX 1024 /* of one kind */

struct notes;

struct note {
    uint64_t key;
    uint64_t at_ms;
    bool withdrawn;
};

MUST_CHECK enum err notes_new(struct notes **out);
/* NULL is fine. */
void notes_free(struct notes *n);
/* False: there is none, or it has expired. */
bool notes_get(struct notes *n, enum guard_note_kind kind, uint64_t key, uint64_t now_ms, struct note *out);
/* Makes a note. If too many wait for storage it holds for this frontend alone. */
void notes_make(struct notes *n, enum guard_note_kind kind, struct note note);
/* Whether a note that is made now will reach storage. */
bool notes_have_room(struct notes *n, enum guard_note_kind kind);
/* Whether the copy was complete a few seconds ago. If not, a client that has no note may yet be known elsewhere. */
bool notes_current(const struct notes *n, uint64_t now_ms);

/* --- for notes_sync.c --- */

/* Storage has this note. */
void notes_learn(struct notes *n, enum guard_note_kind kind, struct note note);
void notes_set_current(struct notes *n, uint64_t now_ms);
/* Copies the oldest unsent notes, and returns how many there are in all. */
size_t notes_unsent(struct notes *n, enum guard_note_kind kind, struct note *out, size_t n_max);
/* Forgets so many of them. */
void notes_sent(struct notes *n, enum guard_note_kind kind, size_t count);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_ABUSE_NOTES_H */
