/* Walks through users together with what their accounts say. */
#pragma once

#include "deploy/admin/account_files/property.h"
#include "deploy/admin/verbs/accounts/quota.h"
#include "frontend/auth/auth.h"
#include "frontend/auth/credentials_hash.h"
#include "storage/directory/directory.h"

#define VERB_SOURCE_NAME_BYTES_MAX 63

struct verb_user {
    char name[DIR_ADDRESS_BYTES_MAX + 1];
    char hash[2 * HASH_TEXT_BYTES_MAX]; /* "{SCHEME}text"; empty: there is no password */
    struct credentials_scheme scheme;
    struct property_value values[PROPERTY_N];           /* only PROPERTIES_IN_ACCOUNT */
    char needed_source[VERB_SOURCE_NAME_BYTES_MAX + 1]; /* of an account that is remote or frozen; else empty */
    bool password_off;
};

/* In the order of `user list`; domain: "" for all. A name without an account is passed over. Resets the arena. */
typedef enum err (*verb_users_visit)(struct verb *v, const struct verb_user *u, void *user);
MUST_CHECK enum err verb_users_walk(struct verb *v, const char *domain, verb_users_visit visit, void *user);
