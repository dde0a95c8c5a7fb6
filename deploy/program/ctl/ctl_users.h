/* Walks through users together with what their accounts say. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_USERS_H
#define DEPLOY_PROGRAM_CTL_CTL_USERS_H

#include "deploy/program/ctl/ctl_quota.h"
#include "frontend/auth/auth.h"
#include "frontend/auth/credentials_hash.h"
#include "storage/directory/directory.h"

struct ctl_user {
    char name[DIR_ADDRESS_BYTES_MAX + 1];
    char hash[2 * HASH_TEXT_BYTES_MAX]; /* "{SCHEME}text"; empty: there is no password */
    struct credentials_scheme scheme;
    struct ctl_quota quota;
    bool disabled;
};

/* In the order of `user list`; domain: "" for all. A name without an account is passed over. Resets the arena. */
typedef enum err (*ctl_users_visit)(struct ctl *c, const struct ctl_user *u, void *user);
MUST_CHECK enum err ctl_users_walk(struct ctl *c, const char *domain, ctl_users_visit visit, void *user);

#endif /* DEPLOY_PROGRAM_CTL_CTL_USERS_H */
