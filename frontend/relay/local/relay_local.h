/* Delivers queued mail to one of our own users, such as a script's redirect. The message goes through that user's
 * scripts, and the entry that stores it also removes its parcel. So it arrives exactly once, whatever becomes of the
 * lease. */
#pragma once

#include "proto/base/list.h"

/* The job of the storing pool. */
void relay_local_deliver(struct list *job);
