/* Constants and keys of abuse control, shared by frontends, storage and ctl. The messages are in
 * proto/schema/abuse.proto. */
#pragma once

#include "proto/base/hash.h"
#include "proto/base/id.h"
#include "proto/base/minmax.h"
#include "proto/base/slice.h"

#define ABUSE_SHARDS_MAX 4        /* keys are spread over the first account shards; each frontend asks all of them */
#define ABUSE_COUNTS_MAX 4096     /* of one ReadGuardCount */
#define ABUSE_BATCH_MAX 256       /* records of one OpGuardRemember */
#define CLIENT_RECORDS_MAX 131072 /* of one kind in one shard */

/* What a key is about. Keys are stored, so these numbers never change. */
enum abuse_topic {
    ABUSE_TOPIC_ALLOWLIST = 1,
    ABUSE_TOPIC_GREYLIST = 2,
    ABUSE_TOPIC_OPEN = 3,
    ABUSE_TOPIC_CONNECTS = 4,
    ABUSE_TOPIC_MESSAGES = 5,
    ABUSE_TOPIC_BAD_RECIPIENTS = 6,
    ABUSE_TOPIC_BAD_LOGINS = 7,
    ABUSE_TOPIC_JUNK = 8,
    ABUSE_TOPIC_NO_JUNK = 9,
    ABUSE_TOPIC_LOGGED = 10,
    ABUSE_TOPIC_RECHECKED = 11,
    ABUSE_TOPIC_SRS_RETURNS = 20,
};

enum abuse_subject { ABUSE_ADDRESS = 1, ABUSE_NETWORK = 2, ABUSE_USER = 3, ABUSE_OTHER = 4 };

/* Never 0. Nobody can choose a name that has the key of somebody else's. */
static inline uint64_t abuse_key(enum abuse_topic topic, enum abuse_subject subject, struct slice name)
{
    const uint8_t seed[16] = {(uint8_t)topic, (uint8_t)subject};
    return u64_max(siphash24(seed, name.p, name.n), 1);
}

/* How many shards have keys, in a cluster with this number of account shards. */
static inline uint32_t abuse_shards(uint32_t account_shards)
{
    return u32_min(account_shards, ABUSE_SHARDS_MAX);
}

/* shards: what abuse_shards gave; not 0. */
static inline struct shard_id abuse_shard_of(uint64_t key, uint32_t shards)
{
    struct shard_id shard = {1 + (uint32_t)(key % shards)};
    return shard;
}

enum client_record_kind {
    CLIENT_RECORD_ALLOWLIST, /* an address is allowlisted, or was removed from the allowlist */
    CLIENT_RECORD_GREYLIST,  /* a greylisted message was tried for the first time */
    CLIENT_RECORD_KINDS
};

static inline uint64_t client_record_lifetime_ms(enum client_record_kind kind)
{
    return (kind == CLIENT_RECORD_ALLOWLIST ? UINT64_C(35) : UINT64_C(1)) * 24 * 3600 * 1000;
}
