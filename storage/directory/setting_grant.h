/* Which settings a restricted caller may read and write. */
#pragma once

#include "storage/mailbox/grant.h"

/* The grant's checks of ReadSettings and of OpSettingSet. */
MUST_CHECK enum err setting_grant_read(struct grant_context *g, const void *request);
MUST_CHECK enum err setting_grant_write(struct grant_context *g, const void *request);
