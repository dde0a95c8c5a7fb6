/* An alias passes over a target whose user was removed, if another of its targets gets the message. That is traced, and
 * nobody is notified (deploy/docs/NOTICES.md).
 *
 * The frontend names the targets that were gone at RCPT. An account may also go later, while its copy waits in a
 * handoff. The recipients of one alias have the same address, and Recipient.alias_served tells each shard what the
 * shards before it know. A member without that mark fails as any recipient does, so one of them always answers for the
 * alias.
 *
 * The first entry may store no copy at all, since the mail is scheduled or mailboxes are full. It then marks all
 * members but one, and gives that one the list of the others. If that member is gone when its copy arrives, it is
 * handed from shard to shard until one has an account of the list. It fails only if none has. */
#pragma once

#include "storage/apply/delivery/delivery.h"

#define ALIAS_MEMBER_SKIPPED_REASON "the alias names a user who was removed or is unknown"

/* Marks the request's recipients, and may send a removed member away. It is called when the copies are stored, and
 * before the handoffs are made. */
MUST_CHECK enum err alias_members_mark(struct op_context *ox, struct delivery *d);
/* Marks the removed members whose alias has a member that was not refused. errs: an `enum err` for each recipient. */
void alias_members_mark_removed(const Pb__OpDeliver *req, const uint32_t *errs);
/* Whether a recipient that was refused so is passed over. */
bool alias_member_is_skipped(const Pb__Recipient *r, uint32_t err);
