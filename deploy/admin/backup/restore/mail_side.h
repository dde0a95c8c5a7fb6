/* One account's mail during its restore, in the backup or in the cluster. Both sides answer the same methods. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "proto/base/kv.h"
#include "proto/pack/encoder.h"
#include "storage/archive/archive_window.h"

struct mail_side {
    struct verb *verb;
    const char *user;
    struct kv_txn *saved; /* NULL: it is in the cluster */
    struct arena *arena;  /* for replies from a backup. Replies of the cluster lie in ctl's arena until the next call */
    uint8_t prefix[5];    /* of the saved state */
    struct archive_window *archive; /* for the attachments of the saved state, */
    struct buf *archive_why;        /* and why the last call could not read them */
    struct shard_id shard;
    struct account_id account;
    struct pack_encoder *encoder; /* for mail that goes into the cluster; NULL without FEATURE_PACKED */
    bool has_lost_mail; /* A check has shown that ERR_COLD from the cluster means a lost pack, not an outage. */
};

/* Calls a method of the backup or of the cluster. attach (may be NULL) is emptied first. For the backup it waits for
 * the archive. ERR_COLD: no bucket has the attachment. ERR_UNAVAILABLE: one does not answer. */
MUST_CHECK enum err mail_side_call(const struct mail_side *s, struct method_call call, struct slice body,
                                   struct buf *attach);
