/* Shared by the files of the envelope. */
#pragma once

#include "frontend/smtp/envelope/smtp_envelope.h"

/* Arrays of the arena grow by doubling; the old ones stay until the transaction ends. */
MUST_CHECK enum err smtp_envelope_grow(struct smtp_envelope *e, void **io_array, uint32_t *io_cap, uint32_t need,
                                       size_t item);
/* Counts bytes of the log entry. ERR_LIMIT. */
MUST_CHECK enum err smtp_envelope_charge(struct smtp_envelope *e, size_t bytes);
/* A RCPT leads to a target that an earlier one has reached: its wish for a notice of success still counts, and so does
 * its wish for any notice if the earlier one has NOTIFY=NEVER. */
MUST_CHECK enum err smtp_envelope_merge_dsn(struct smtp_envelope *e, struct smtp_dsn *dsn, const struct smtp_rcpt *r);
/* A commit shard's targets in a shard. */
uint32_t smtp_envelope_count_shard(const struct smtp_envelope *e, uint32_t commit_shard, struct shard_id shard);
/* The first mail of a submission. */
MUST_CHECK enum err smtp_envelope_add_user_mail(struct smtp_envelope *e);
/* *out: its index. ERR_INVAL: no mail can be sent to such an address. */
MUST_CHECK enum err smtp_envelope_add_remote(struct smtp_envelope *e, const struct smtp_rcpt *r,
                                             const Pb__ResolvedTarget *t, uint32_t *out);
/* Makes a large list the only remote of its RCPT. */
MUST_CHECK enum err smtp_envelope_add_list_remote(struct smtp_envelope *e, struct smtp_rcpt *r, const char *name);

/* Sets and charges the delivery fields of a target to which the RCPT leads. */
MUST_CHECK enum err smtp_envelope_choose_fields(struct smtp_envelope *e, const struct smtp_rcpt *r,
                                                const Pb__ResolvedTarget *t, struct smtp_target *io);
/* `t` is a local target of the answer `to`. */
enum smtp_route smtp_envelope_route(const Pb__ReadResolveResult *to, const Pb__ResolvedTarget *t);

#define SMTP_NO_COMMIT_SHARD UINT32_MAX

/* Returns the commit shard that has this remote address, or SMTP_NO_COMMIT_SHARD. */
uint32_t smtp_envelope_find_remote(const struct smtp_envelope *e, const char *address);
/* For LMTP: merges the commit shards that already have some of these targets, and returns the result, or
 * SMTP_NO_COMMIT_SHARD if none has any. ERR_LIMIT: they do not fit into one entry. The envelope stays valid then. */
MUST_CHECK enum err smtp_envelope_join(struct smtp_envelope *e, const Pb__ReadResolveResult *to, uint32_t *out);
