/* An account's quota and use, as `user quota`, `user show` and `user usage` print them. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_USAGE_H
#define DEPLOY_PROGRAM_CTL_CTL_USAGE_H

#include "deploy/program/ctl/ctl_out.h"

struct ctl_usage {
    uint64_t used_bytes;
    uint64_t used_messages;
    uint64_t quota_bytes; /* 0: none */
    uint64_t quota_messages;
    uint64_t kept_bytes;
    uint64_t kept_messages;
};

struct ctl_usage ctl_usage_of(const Pb__ReadAccountResult *account);
bool ctl_usage_has_quota(const struct ctl_usage *u);
/* Of the quota that is nearer to its end, rounded down; 0 without one. */
uint64_t ctl_usage_percent(const struct ctl_usage *u);
/* print: ctl_out_row or ctl_out_fields. */
void ctl_usage_print(struct ctl *c, const char *user, const struct ctl_usage *u,
                     void (*print)(struct ctl *c, const struct ctl_cell *cells, size_t n));

#endif /* DEPLOY_PROGRAM_CTL_CTL_USAGE_H */
