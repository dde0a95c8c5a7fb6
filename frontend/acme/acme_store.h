/* ACME's settings in the directory, without a cache. Calls block the fiber for a few seconds at most, and fail as
 * backend_call does. Results lie in the arena. */
#pragma once

#include "frontend/backend/backend.h"
#include "proto/schema/setting.pb-c.h"

/* A setting that does not exist yet has version 0 and an empty value. */
MUST_CHECK enum err acme_store_get(struct backend *b, Pb__SettingKind kind, const char *name, struct arena *arena,
                                   Pb__Setting **out);
/* Both fail with ERR_STALE when the setting has changed since it was read. */
MUST_CHECK enum err acme_store_put(struct backend *b, Pb__Setting *setting);
MUST_CHECK enum err acme_store_remove(struct backend *b, Pb__Setting *setting);

/* Reads a setting, lets `edit` change it, and writes it; begins again if somebody else has changed it meanwhile. An
 * error of `edit` is returned, and nothing is written. */
typedef enum err (*acme_store_edit)(Pb__Setting *setting, struct arena *arena, void *user);
MUST_CHECK enum err acme_store_change(struct backend *b, Pb__SettingKind kind, const char *name, acme_store_edit edit,
                                      void *user);

/* A page of the settings that were written after a version, in that order. */
MUST_CHECK enum err acme_store_changes(struct backend *b, Pb__SettingKind kind, Pb__SettingChanges *which,
                                       struct arena *arena, const Pb__ReadSettingsResult **out);
/* A page of the hosted domains behind `after`. */
MUST_CHECK enum err acme_store_domains(struct backend *b, const char *after, struct arena *arena,
                                       const Pb__ReadDirectoryListResult **out);
