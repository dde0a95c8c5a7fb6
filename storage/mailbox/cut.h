/* What an account remembers of failovers (storage/backup/failover/README.md). The rows lie in ACCOUNT_FAILOVER, so they
 * move with the account:
 *
 *   'c' cluster(16)   its cut: where it stood when that cluster was replaced
 *   'i' digest(16)    only in account 0: a handoff was inherited; the digest is of its message and of an account(8)
 *   'l' key(16)       it has this copy of a message, from late mail or from an inherited parcel */
#pragma once

#include "proto/mail/late_digest.h"
#include "storage/mailbox/row.h"

#define CUT_KEY_BYTES 17 /* behind the table's letter */
#define CUT_VALUE_BYTES 16

/* Little-endian, also on the wire. */
struct cut {
    uint64_t account;
    uint64_t next_email; /* emails from this number on are late */
    uint64_t index;      /* the last saved entry of its shard */
};

MUST_CHECK enum err cut_put(const struct store *s, const struct u128 *cluster, const struct cut *cut);
/* ERR_NOTFOUND: the account is not from that cluster. */
MUST_CHECK enum err cut_get(const struct store *s, struct account_id a, const struct u128 *cluster, struct cut *out);

MUST_CHECK enum err cut_inherited_put(const struct store *s, const struct u128 *digest);
/* Replaces a digest by the next higher inherited one. ERR_NOTFOUND. */
MUST_CHECK enum err cut_inherited_next(const struct store *s, struct u128 *io_digest);

MUST_CHECK enum err cut_late_put(const struct store *s, struct account_id a, const struct u128 *key);
MUST_CHECK enum err cut_late_has(const struct store *s, struct account_id a, const struct u128 *key, bool *out);

/* Computes the digest of a message's octets. It calls a codec, so apply must not use it. ERR_CORRUPT. */
MUST_CHECK enum err cut_digest_of(const struct store *s, struct body_ref body, struct u128 *out);
