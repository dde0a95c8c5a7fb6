/* Chooses the folder that gets a message: that of "user+folder@", or the one for junk. */
#pragma once

#include "frontend/backend/backend.h"
#include "frontend/smtp/envelope/smtp_envelope.h"

/* Directs a copy to the folder that is marked \Junk. Storage makes one if there is none. Blocks. */
MUST_CHECK enum err smtp_folder_set_junk(struct backend *b, struct smtp_envelope *e, struct smtp_target *t);
/* With detail_folders: sets `detail_folder` of each local target that has a detail. Blocks. ERR_NOMEM. */
MUST_CHECK enum err smtp_folder_find_all(struct backend *b, const struct smtp_envelope *e,
                                         const Pb__ReadResolveResult *r, struct arena *arena);
