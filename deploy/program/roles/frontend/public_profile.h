/* A frontend writes its keys public.* to the directory, so that `ctl domain dns` knows them wherever it runs.
 * It reads the profile back for what it tells mail programs. */
#pragma once

#include "deploy/admin/zone/public_site.h"
#include "frontend/backend/backend.h"
#include "proto/base/job.h"
#include "proto/schema/setting.pb-c.h"

struct public_profile {
    struct backend *backend;
    Pb__PublicProfile value;
    char listeners[ZONE_SERVICES * 32];
    struct job job;
};

/* ERR_INVAL with the reason. */
MUST_CHECK enum err public_profile_check(const struct config *c, struct buf *why);
/* Writes in the background, as soon as the cluster can take it; nothing without a key public.* or a listener for mail
 * programs' settings. The caller has zeroed p, and stops it in any case, before the backend. c outlives it. */
MUST_CHECK enum err public_profile_start(struct public_profile *p, const struct config *c, struct backend *backend);
void public_profile_stop(struct public_profile *p);

/* Blocks the fiber, and fails as settings_get does. A change in the directory shows within seconds. */
MUST_CHECK enum err public_profile_settings(const struct config *c, struct backend *backend, struct arena *arena,
                                            struct autoconfig_settings *out);
