/* Folder events as a guest is told of them. The rights that count are those which the event has recorded. */
#pragma once

#include "proto/schema/folder_changes.pb-c.h"
#include "proto/schema/rights.pb-c.h"

#include <stdbool.h>

/* Sets the actor's rights before and after the event, and takes out what is the owner's own matter. False: the event is
 * not for this actor. The caller has checked that the actor is of the owner's domain. */
bool guest_event_mask(const Pb__Actor *actor, Pb__FolderEvent *io);
