/* A shard's notes about clients: by key, and in the order of their times, which is the order in which frontends read
 * them and in which they expire. Each kind has its own room, so first attempts never displace good clients. */
#ifndef STORAGE_GUARD_GUARD_ROWS_H
#define STORAGE_GUARD_GUARD_ROWS_H

#include "proto/rpc/guard.h"
#include "storage/mailbox/key.h"

#ifdef __cplusplus
extern "C" {
#endif

/* After SHARD_GUARD and the kind. */
enum guard_table {
    GUARD_TABLE_HEAD = 'h',  /* one row: struct guard_head */
    GUARD_TABLE_KEYS = 'k',  /* key(8): le64 time */
    GUARD_TABLE_TIMES = 't', /* time(8) key(8): one byte, whether the note is withdrawn */
};

struct guard_head {
    uint64_t notes;
    uint64_t last_ms; /* of the newest note. Each entry's notes get a later time, also when leaders' clocks differ */
};

struct guard_note {
    uint64_t key;
    uint64_t at_ms;
    bool withdrawn;
};

void guard_rows_key(struct key *k, const struct store *s, enum guard_note_kind kind, enum guard_table table);
/* Zeros when there is none. */
MUST_CHECK enum err guard_rows_head(const struct store *s, enum guard_note_kind kind, struct guard_head *out);
/* A row of GUARD_TABLE_TIMES. ERR_CORRUPT. */
MUST_CHECK enum err guard_rows_decode(struct slice rest, struct slice value, struct guard_note *out);
/* It may have expired. ERR_NOTFOUND. */
MUST_CHECK enum err guard_rows_get(const struct store *s, enum guard_note_kind kind, uint64_t key,
                                   struct guard_note *out);
/* Drops some expired notes, and adds these; their at_ms is ignored. When GUARD_NOTES_MAX are there, a first attempt
 * displaces the oldest one, and a new good client is left out. */
MUST_CHECK enum err guard_rows_add(const struct store *s, enum guard_note_kind kind, const struct guard_note *notes,
                                   size_t n, uint64_t now_ms);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_GUARD_GUARD_ROWS_H */
