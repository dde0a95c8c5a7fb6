/* What frontends, storage and ctl agree on about clients, beside their messages (proto/schema/guard.proto). */
#ifndef PROTO_RPC_GUARD_H
#define PROTO_RPC_GUARD_H

#include "proto/base/hash.h"
#include "proto/base/id.h"
#include "proto/base/minmax.h"
#include "proto/base/slice.h"

#define GUARD_SHARDS_MAX 4     /* keys are spread over the first account shards; each frontend asks all of them */
#define GUARD_COUNTS_MAX 4096  /* of one ReadGuardCount */
#define GUARD_BATCH_MAX 256    /* notes of one OpGuardRemember */
#define GUARD_NOTES_MAX 131072 /* of one kind in one shard */

/* What a key is about. Keys are stored, so these numbers never change. */
enum guard_topic {
    GUARD_TOPIC_GOOD = 1,
    GUARD_TOPIC_ATTEMPT = 2,
    GUARD_TOPIC_OPEN = 3,
    GUARD_TOPIC_CONNECTS = 4,
    GUARD_TOPIC_MESSAGES = 5,
    GUARD_TOPIC_BAD_RECIPIENTS = 6,
    GUARD_TOPIC_BAD_LOGINS = 7,
    GUARD_TOPIC_JUNK = 8,
    GUARD_TOPIC_NO_JUNK = 9,
    GUARD_TOPIC_LOGGED = 10,
    GUARD_TOPIC_RECHECKED = 11,
    GUARD_TOPIC_SRS_RETURNS = 20,
};

enum guard_subject { GUARD_ADDRESS = 1, GUARD_NETWORK = 2, GUARD_USER = 3, GUARD_OTHER = 4 };

/* Never 0. Nobody can choose a name that has the key of somebody else's. */
static inline uint64_t guard_key(enum guard_topic topic, enum guard_subject subject, struct slice name)
{
    const uint8_t seed[16] = {(uint8_t)topic, (uint8_t)subject};
    return u64_max(siphash24(seed, name.p, name.n), 1);
}

/* How many shards have keys, in a cluster with this number of account shards. */
static inline uint32_t guard_shards(uint32_t account_shards)
{
    return u32_min(account_shards, GUARD_SHARDS_MAX);
}

/* shards: what guard_shards gave; not 0. */
static inline struct shard_id guard_shard_of(uint64_t key, uint32_t shards)
{
    struct shard_id shard = {1 + (uint32_t)(key % shards)};
    return shard;
}

enum guard_note_kind {
    GUARD_NOTE_GOOD,    /* an address is known good, or has lost that */
    GUARD_NOTE_ATTEMPT, /* a greylisted message was tried for the first time */
    GUARD_NOTE_KINDS
};

static inline uint64_t guard_note_lifetime_ms(enum guard_note_kind kind)
{
    return (kind == GUARD_NOTE_GOOD ? UINT64_C(35) : UINT64_C(1)) * 24 * 3600 * 1000;
}

#endif /* PROTO_RPC_GUARD_H */
