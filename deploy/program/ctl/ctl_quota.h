/* The quota that the new users of a domain get. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_QUOTA_H
#define DEPLOY_PROGRAM_CTL_CTL_QUOTA_H

#include "deploy/program/ctl/ctl.h"

/* 0: no limit. */
struct ctl_quota {
    uint64_t bytes;
    uint64_t messages;
};

/* domain: as it is stored. No limits where none were set, or the node is too old to know of them. */
MUST_CHECK enum err ctl_quota_default(struct ctl *c, const char *domain, struct ctl_quota *out);
/* For the audit log; NULL without memory. */
const char *ctl_quota_words(struct ctl *c, uint64_t bytes, uint64_t messages);

#endif /* DEPLOY_PROGRAM_CTL_CTL_QUOTA_H */
