/* Logins that were verified: an account, its credential's version, and a keyed digest of the password. A frontend keeps
 * them for itself, and the leader of an account's shard for all frontends (storage/method/read/login.c).
 *
 * An entry is good only with the version that the account has at the time of asking, so a changed password is never let
 * in. An entry that was asked for with many wrong digests is forgotten: the next login makes a hash, and nobody learns
 * a password by asking faster than hashes are made. An account has an entry for each key, VERIFIED_KEYS_MAX at most.
 * Thread-safe; bounded; the least recently used entries go first. */
#pragma once

#include "proto/base/err.h"
#include "proto/base/id.h"

#define VERIFIED_DIGEST_BYTES 32
#define VERIFIED_WRONG_MAX 20
#define VERIFIED_KEYS_MAX 16

struct verified {
    struct account_id account;
    struct shard_id shard; /* the shard that the account was in */
    uint64_t version;      /* of the credentials that the password was compared with */
    uint64_t since_ms;     /* when that was */
    uint64_t key;          /* names the key of the digest; digests under different keys cannot be compared */
    uint8_t digest[VERIFIED_DIGEST_BYTES];
};

enum verified_match {
    VERIFIED_UNKNOWN,
    VERIFIED_SAME, /* this password was verified for the entry's version */
    VERIFIED_OTHER /* another one was */
};

struct verified_table;

MUST_CHECK enum err verified_open(uint32_t entries_max, uint64_t lifetime_ms, struct verified_table **out);
void verified_close(struct verified_table *t);
/* Compares account, key and digest of `asked` with the account's entry, and copies the entry out. */
enum verified_match verified_lookup(struct verified_table *t, const struct verified *asked, uint64_t now_ms,
                                    struct verified *out);
/* The same password for the same version. Does not count as asking. */
bool verified_has(struct verified_table *t, const struct verified *v, uint64_t now_ms);
/* An entry of a later version is kept. */
void verified_put(struct verified_table *t, const struct verified *v);

/* Identifies the entry and its account's shard, for going through all of them. */
struct verified_place {
    struct account_id account;
    struct shard_id shard;
    uint64_t key;
};
/* Goes through all entries, at most max (>= 100) at a time. *io_at is 0 for the first call. Returns 0 at the end.
 * Entries that change meanwhile may be left out or come twice. */
size_t verified_list(struct verified_table *t, size_t *io_at, struct verified_place *out, size_t max);
/* False: the entry is gone or too old. */
bool verified_get(struct verified_table *t, struct account_id a, uint64_t key, uint64_t now_ms, struct verified *out);
