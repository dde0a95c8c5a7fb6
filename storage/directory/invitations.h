/* Records that an invitation was not delivered. The shard that has queued the message reports the failure through its
 * outbox, and the directory stores it in the user's SETTING_RECOVERY. */
#pragma once

#include "proto/schema/recovery.pb-c.h"
#include "storage/directory/directory.h"

/* The local part of the From address of mailed links. The queue recognises such messages by it. */
#define INVITATION_FROM_LOCAL "no-reply"

/* Checks that all fields are present, and short enough for a row of the outbox. */
bool dir_invitation_failure_is_valid(const Pb__InvitationFailure *failure);
/* Stores the reason if the message is the user's latest invitation. Any other report, and a repeat, changes nothing.
 * `index` is the log index of the entry. */
MUST_CHECK enum err dir_invitation_fail(const struct store *s, const Pb__InvitationFailure *failure, uint64_t index);
