/* This module restores the forwarding rows that old handoffs need. A forwarding row records the shard to which an
 * account has moved, and below LEVEL_HANDOFF_RECEIPTS it was deleted after a day. So a handoff from that time, or
 * from a backup, may name a shard that no longer knows its recipient. Before such a handoff is delivered, this
 * module asks the directory where the account is, and writes the row again.
 *
 * Guarantees: A restored row always points to a shard that has the account, so two shards cannot forward its mail
 * back and forth.
 *
 * Threads: Only the maintenance thread may call this module. A call blocks on reads from other nodes and on its
 * proposals.
 *
 * Failures: After any error, the caller must keep the handoff and retry it later. */
#pragma once

#include "storage/apply/delivery/handoff_due.h"
#include "storage/node/jobs/worker.h"

/* Recreates any missing forwarding rows for the recipients of a handoff (mail that one shard must pass to another).
 * A forwarding row records the shard to which an account has moved. `op` is the handoff's encoded request. After an
 * error, the handoff must not be delivered yet. Returns ERR_UNSUPPORTED if a row is missing and the cluster's
 * feature level is too low to write it. */
MUST_CHECK enum err handoff_forwarding_repair(const struct worker *by, const struct handoff_due *due, struct slice op);
