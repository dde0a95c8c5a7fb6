/* The directory's settings (proto/schema/setting.proto), cached for a few seconds. Calls block the fiber, and fail as
 * backend_call does. Results lie in the arena. Without FEATURE_QUEUE there are no settings. */
#pragma once

#include "frontend/backend/backend.h"
#include "proto/schema/setting.pb-c.h"

#define SETTINGS_KEEP_MS 2000 /* so long after a change, no cache has what was before */

/* *out is NULL when there is none. */
MUST_CHECK enum err settings_get(struct backend *b, Pb__SettingKind kind, const char *name, struct arena *arena,
                                 const Pb__Setting **out);
/* A user's, also if the user has been renamed since the name was looked up. */
MUST_CHECK enum err settings_get_of_user(struct backend *b, Pb__SettingKind kind, const char *name,
                                         struct account_id account, struct arena *arena, const Pb__Setting **out);
/* The brand of a domain or of an address, without its logo; NULL if there is none. It cannot fail: unless the directory
 * answers within half a second, the last answer counts, or else NULL. */
const Pb__Brand *settings_brand(struct backend *b, const char *name, struct arena *arena);
/* Writes one, and forgets what the cache has of it, also when that fails. */
MUST_CHECK enum err settings_set(struct backend *b, const Pb__OpSettingSet *op);
