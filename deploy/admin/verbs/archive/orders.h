/* The archive's work is done by the shards' leaders. A verb gives them orders (ReadArchiveOrder), and asks until these
 * have ended. An order goes on when its verb is interrupted. ERR_UNSUPPORTED: a leader has no archive.url. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "proto/schema/archive.pb-c.h"

/* For a descriptor's `errors`. */
#define VERB_ARCHIVE_OFF                                                                                               \
    {                                                                                                                  \
        ERR_UNSUPPORTED,                                                                                               \
            PHRASE("archive.off", "the archive is off: a storage node has no archive.url, or runs an older version")   \
    }

Pb__ReadArchiveOrder verb_archive_order_of(Pb__ReadArchiveOrder__Kind kind);

/* Sets the order's id, and waits for its end; with wait_ms 0 however long that takes. It prints nothing, and the result
 * lies in the arena. ERR_TIMEOUT. */
MUST_CHECK enum err verb_archive_order(struct verb *v, struct shard_id shard, Pb__ReadArchiveOrder order,
                                       uint64_t wait_ms, const Pb__ReadArchiveOrderResult **out);

/* The account shards that get an order. */
struct verb_archive_shards {
    uint32_t first;
    uint32_t last;
};

/* All of them, or with an address its shard. That also sets the order's account. ERR_NOTFOUND. */
MUST_CHECK enum err verb_archive_shards(struct verb *v, const char *address, Pb__ReadArchiveOrder *io_order,
                                        struct verb_archive_shards *out);
/* Gives the order to the shards, and does not wait. */
MUST_CHECK enum err verb_archive_orders_give(struct verb *v, struct verb_archive_shards shards,
                                             Pb__ReadArchiveOrder order);
/* Gives the order to the shards, and shows the progress until all have ended. The result has the sums, each reason
 * once, and `owner` if all say so. A shard that cannot be asked counts as a failure. */
MUST_CHECK enum err verb_archive_orders_run(struct verb *v, struct verb_archive_shards shards,
                                            Pb__ReadArchiveOrder order, Pb__ReadArchiveOrderResult *out);
/* Prints the reasons. If there were failures it gives ERR_IO, which is reported. */
MUST_CHECK enum err verb_archive_report(struct verb *v, const Pb__ReadArchiveOrderResult *r);

/* Fails unless the first shard's leader has an archive. It needs no bucket. */
MUST_CHECK enum err verb_archive_require(struct verb *v);
/* Returns true only if every node confirms that it has no archive.url, and every shard that it has no pack. */
bool verb_archive_is_off(struct verb *v);
/* Makes the check of verb_archive_require once and silently. Also returns false if the leader does not answer. */
bool verb_archive_is_on(struct verb *v);
/* The sums of all shards, with about so many samples in all. `configured`: any leader is. The pass is the oldest. */
MUST_CHECK enum err verb_archive_totals(struct verb *v, uint32_t samples, Pb__ReadArchiveStatusResult *out);
