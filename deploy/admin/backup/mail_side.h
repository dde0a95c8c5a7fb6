/* One account's mail during its restore, in the backup or in the cluster. Both sides answer the same methods. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "proto/base/kv.h"
#include "proto/pack/encoder.h"

struct mail_side {
    struct verb *verb;
    const char *user;
    struct kv_txn *saved; /* NULL: it is in the cluster */
    struct arena *arena;  /* for replies from a backup. Replies of the cluster lie in ctl's arena until the next call */
    uint8_t prefix[5];    /* of the saved state */
    struct shard_id shard;
    struct account_id account;
    struct pack_encoder *encoder; /* for mail that goes into the cluster; NULL without FEATURE_PACKED */
};

/* Calls a method of the backup or of the cluster. attach (may be NULL) is emptied first. */
MUST_CHECK enum err mail_side_call(const struct mail_side *s, enum method method, const ProtobufCMessage *message,
                                   struct slice body, ProtobufCMessage **out_reply, struct buf *attach);
