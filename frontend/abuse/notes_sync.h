/* Keeps a frontend's notes and those of storage alike: once a second a thread writes a batch of new notes, and reads
 * what all frontends have written since. At the start it reads everything. While some node runs an older program the
 * notes are this frontend's own. */
#ifndef FRONTEND_ABUSE_NOTES_SYNC_H
#define FRONTEND_ABUSE_NOTES_SYNC_H

#include "frontend/abuse/notes.h"
#include "frontend/backend/backend.h"
#include "proto/base/clock.h"

#ifdef __cplusplus
extern "C" {
#endif

struct notes_sync;

/* The backend and the notes outlive it. */
MUST_CHECK enum err notes_sync_open(struct backend *b, struct notes *notes, struct notes_sync **out);
/* Writes what is unsent. NULL is fine. */
void notes_sync_close(struct notes_sync *s);

/* The clock of notes. */
static inline uint64_t notes_now_ms(const struct backend *b)
{
    return (uint64_t)((int64_t)clock_wall_ms(clock_system()) - backend_clock_ahead_ms(b));
}

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_ABUSE_NOTES_SYNC_H */
