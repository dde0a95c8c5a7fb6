/* Forwarders and gateways put a tag into the reverse-path that changes with each message or each day. */
#pragma once

#include "proto/base/arena.h"

/* The address of the person behind the tags of SRS, BATV and their like; the sender itself if it has none. It lies in
 * the arena or in `sender`. ERR_NOMEM. */
MUST_CHECK enum err generated_sender_untagged(struct slice sender, struct arena *arena, struct slice *out);
