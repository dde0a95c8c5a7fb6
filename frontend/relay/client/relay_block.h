/* Recognises refusals that concern this server's IP address, host name or reputation. Pure. */
#pragma once

#include "frontend/relay/client/relay_reply.h"

/* Takes a permanent refusal of a recipient or of a message. No status code is reserved for blocks, so the text decides.
 * An unknown recipient or a complaint about the content is never a block, even if the reply quotes our address. */
bool relay_reply_is_own_block(const struct relay_reply *reply);
