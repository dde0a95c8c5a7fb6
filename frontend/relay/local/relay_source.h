/* Mail that has waited for a remote or frozen account (storage/apply/delivery/source_mail.h). It goes to the account's
 * source by LMTP, or to relay_local.h if the account has become local. After an attempt without a result it is first
 * looked for where it may have arrived. */
#pragma once

#include "frontend/relay/state/relay_parcel.h"

/* The work of the pool relay.passing. job: a parcel's node. */
void relay_source_deliver(struct list *job);
