/* Finds the late mail on the disks of a replaced site (README.md), and changes nothing on them. It blocks, and keeps 32
 * bytes for each account of the new site in memory. */
#pragma once

#include "proto/schema/failover.pb-c.h"
#include "storage/backup/backup_connection.h"
#include "storage/mailbox/row.h"

struct archive_window;

/* One message for one account. It is valid during the call. */
struct late_item {
    struct account_id account; /* at the old site; 0: outgoing mail of no user */
    const char *name;          /* its name there, or an address of it; may be empty */
    /* OK: `op` is to be sent to `shard`, with the body. ERR_NOTFOUND: no account matches. ERR_CORRUPT: the message is
     * damaged. ERR_EXPIRED: it is held, or not due yet, and cannot wait at the new site. ERR_COLD: no bucket has
     * its attachments. */
    enum err status;
    struct shard_id shard;
    Pb__OpLateMail op;
    const struct store *store;
    uint32_t bytes;                   /* of the whole message, which late_item_read gives */
    struct body_ref body;             /* all zero if it is archived */
    const struct email_row *archived; /* else NULL */
    const struct delivery_fields *fields;
    struct archive_window *archive;
};

/* Appends up to 1 MiB of the message. ERR_CORRUPT and ERR_COLD as above. ERR_UNAVAILABLE, with a reason: a bucket does
 * not answer. */
MUST_CHECK enum err late_item_read(const struct late_item *item, uint32_t offset, uint32_t bytes, struct buf *out,
                                   struct buf *why);

struct late_config {
    struct kv *const *stores; /* of stopped nodes */
    size_t n_stores;
    struct u128 cluster; /* theirs */
    uint64_t dedupe_ms;
    uint64_t now_ms;
    struct archive_window *archive; /* may be NULL */
    /* Not 0: only this account's mail, and it goes to the account `to`. */
    struct account_id only;
    struct account_id to;
    struct shard_id to_shard;
    void *ctx;
    enum err (*take)(void *ctx, struct late_item *item);
};

struct late_found {
    uint32_t shards;      /* of the old site, as far as the stores show; at least the number that the caller has set */
    uint32_t shards_read; /* of which some store has a replica */
};

/* ERR_INVAL: the connection's cluster has not replaced that one. ERR_EXISTS: it has the account `only`. Errors of the
 * stores, the connection and `take`. */
MUST_CHECK enum err late_find(const struct backup_connection *l, const struct late_config *cfg, struct late_found *io,
                              struct buf *why);
