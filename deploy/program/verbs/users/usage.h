/* An account's quota and use, as `user quota`, `user show` and `user usage` print them. */
#ifndef DEPLOY_PROGRAM_VERBS_USERS_USAGE_H
#define DEPLOY_PROGRAM_VERBS_USERS_USAGE_H

#include "deploy/program/ctl/ctl_out.h"

struct verb_usage {
    uint64_t used_bytes;
    uint64_t used_messages;
    uint64_t quota_bytes; /* 0: none */
    uint64_t quota_messages;
    uint64_t kept_bytes;
    uint64_t kept_messages;
};

struct verb_usage verb_usage_of(const Pb__ReadAccountResult *account);
bool verb_usage_has_quota(const struct verb_usage *u);
/* Of the quota that is nearer to its end, rounded down; 0 without one. */
uint64_t verb_usage_percent(const struct verb_usage *u);
/* print: ctl_out_row or ctl_out_fields. */
void verb_usage_print(struct verb *v, const char *user, const struct verb_usage *u,
                      void (*print)(struct verb *v, const struct ctl_cell *cells, size_t n));

#endif /* DEPLOY_PROGRAM_VERBS_USERS_USAGE_H */
