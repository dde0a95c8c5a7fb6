/* A frontend writes its keys public.* to the directory, so that `ctl domain dns` knows them wherever it runs. */
#ifndef DEPLOY_PROGRAM_PUBLIC_PROFILE_H
#define DEPLOY_PROGRAM_PUBLIC_PROFILE_H

#include "deploy/program/config.h"
#include "frontend/backend/backend.h"
#include "proto/base/job.h"
#include "proto/schema/setting.pb-c.h"

struct public_profile {
    struct backend *backend;
    Pb__PublicProfile value;
    struct job job;
};

/* The keys as they stand. It points into c. */
Pb__PublicProfile public_profile_of(const struct config *c);
/* ERR_INVAL with the reason. */
MUST_CHECK enum err public_profile_check(const struct config *c, struct buf *why);
/* Writes in the background, as soon as the cluster can take it; nothing when no key is set. The caller has zeroed p,
 * and stops it in any case, before the backend. c outlives it. */
MUST_CHECK enum err public_profile_start(struct public_profile *p, const struct config *c, struct backend *backend);
void public_profile_stop(struct public_profile *p);

#endif /* DEPLOY_PROGRAM_PUBLIC_PROFILE_H */
