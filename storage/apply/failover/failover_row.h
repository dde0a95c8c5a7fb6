/* A shard's part in a failover (storage/backup/failover/README.md). The row lies beside that of restoring.h, whose
 * `attempt` numbers a standby site's passes, and whose `backup` names the full backup that its state follows from. */
#pragma once

#include "proto/schema/read.pb-c.h"
#include "storage/apply/restoring.h"

/* The states of proto/schema/read.proto. */
#define FAILOVER_NONE PB__FAILOVER_STATE__FAILOVER_NONE
#define FAILOVER_STANDBY_SITE PB__FAILOVER_STATE__FAILOVER_STANDBY_SITE
#define FAILOVER_PROMOTED PB__FAILOVER_STATE__FAILOVER_PROMOTED
#define FAILOVER_DRILL PB__FAILOVER_STATE__FAILOVER_DRILL
#define FAILOVER_REPLACED PB__FAILOVER_STATE__FAILOVER_REPLACED

/* A standby site's logs lie this far above those that it follows: eight years of 1,000 entries a second. */
#define FAILOVER_INDEX_GAP ((uint64_t)1 << 38)
/* The ids of pending deliveries have room for 48 bits of an index. */
#define FAILOVER_INDEX_MAX ((uint64_t)1 << 47)

/* How far a promotion's steps AHEAD have come. */
struct failover_walk {
    uint64_t handoff_index; /* with the slot: the last handoff */
    uint32_t handoff_slot;
    uint32_t parcel; /* with the next two: the next parcel */
    uint64_t email;
    uint64_t account;
};

/* Little-endian, also on the wire. */
struct failover_row {
    uint32_t version;
    uint32_t state;
    struct u128 cluster; /* that it follows, or has followed */
    uint64_t owner;      /* of the last pass */
    uint64_t reloaded;   /* the last pass that has emptied it */
    uint32_t ranges;     /* that its promotion skips */
    uint32_t shards;     /* of the followed cluster */
    struct failover_walk walk;
    /* The following members describe the passes, and are set in the directory. An account shard sets only reach_ms:
     * the time up to which the backup has its mail if the shard lags, and otherwise 0. */
    uint64_t complete; /* the last pass that has ended */
    uint64_t reach_ms; /* of that pass; 0: none has */
    uint64_t urgent_until_ms;
};

/* Tells the first backup of a promoted site how to continue the backups that the site has followed. Shards store it
 * from LEVEL_ROLLING_BACKUPS on. Little-endian, also on the wire. */
struct failover_origin {
    uint32_t version;
    /* In the directory, these two name the manifest of the last pass that has ended. */
    char manifest[44];
    uint64_t chain_s;
    /* In an account shard, these three describe the log entry of its step PROMOTE. */
    uint64_t index;
    uint64_t term;
    uint64_t entry_ms;
};

static inline bool failover_is_promoted(const struct failover_row *f)
{
    return f->state == FAILOVER_PROMOTED || f->state == FAILOVER_DRILL;
}

/* Without a row all but the version is 0. ERR_CORRUPT. */
MUST_CHECK enum err failover_get(const struct store *s, struct failover_row *out);
MUST_CHECK enum err failover_put(const struct store *s, const struct failover_row *row);
/* These two read and write the separate failover row that a restore uses while it replays a saved promotion. */
MUST_CHECK enum err failover_replayed_get(const struct store *s, struct failover_row *out);
MUST_CHECK enum err failover_replayed_put(const struct store *s, const struct failover_row *row);
/* Fills *out with zeros if the shard has stored no origin. Returns ERR_CORRUPT if the row is damaged. */
MUST_CHECK enum err failover_origin_get(const struct store *s, struct failover_origin *out);
MUST_CHECK enum err failover_origin_put(const struct store *s, struct failover_origin origin);

/* Opens a scan at the first row of the shadow directory whose key, behind the state's prefix, is not below `from`.
 * ERR_NOTFOUND, ERR_INVAL. */
MUST_CHECK enum err failover_shadow_seek(struct scan *sc, const struct store *s, struct slice from,
                                         struct slice *out_key, struct slice *out_value);
