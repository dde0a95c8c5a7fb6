/* One login attempt, and the steps that its ways have in common. Only for the files of this folder. On a fiber. */
#pragma once

#include "frontend/auth/auth_last_login.h"
#include "frontend/auth/auth_limits.h"
#include "frontend/auth/auth_pool.h"
#include "frontend/auth/auth_share.h"
#include "frontend/backend/backend_caches.h"

#define AUTH_USER_BYTES_MAX 255
#define AUTH_PASSWORD_BYTES_MAX 1024
#define AUTH_SOURCE_TURNS 1021

struct auth {
    struct auth_config cfg;
    struct auth_limits *limits;
    struct counters_share *failures_share;
    struct verified_table *verified;
    struct verified_table *verified_masters; /* apart from the users', and never shared */
    struct auth_resend *resend; /* NULL: the key is this process's own, and nobody else knows its digests */
    struct auth_pool *pool;
    struct auth_last_login *last_login;
    uint8_t key[CREDENTIALS_KEY_BYTES];
    uint64_t key_id;
    bool source_turns[AUTH_SOURCE_TURNS]; /* atomic, by account: a source is being asked about a password */
};

/* The slices point into the attempt's own copies: the connection's buffers move while the fiber waits. */
struct auth_attempt {
    struct auth *auth;
    struct conn *conn; /* NULL for the console */
    enum login_protocol protocol;
    struct slice password;
    struct slice token;   /* in the place of the password; it lies in token_text */
    struct slice name;    /* of the user to log in, in lower case */
    struct slice address; /* the same with the default domain; after attempt_find, the account's address */
    struct auth_who who;  /* against whom a wrong password counts */
    enum resolve_mode mode;
    const Pb__ResolvedTarget *target;   /* from attempt_find */
    struct account_ref account;         /* likewise; the caller gets it */
    const Pb__ReadAccountResult *state; /* from attempt_read */
    struct verified_table *verified;    /* where `login` is remembered */
    struct verified login; /* the password's digest; version: of the credentials it was compared with, 0 before */
    bool recalled;         /* the password was right without a hash */
    struct arena arena;
    uint8_t *token_text; /* in the arena */
    uint8_t password_text[AUTH_PASSWORD_BYTES_MAX];
};

/* --- auth_attempt.c --- */

/* Sets name and address. ERR_AUTH: no user can be called so. */
MUST_CHECK enum err attempt_name(struct auth_attempt *t, struct slice user);
/* The address of the connection's peer, or of the console's client. */
struct sockaddr_storage attempt_peer(const struct auth_attempt *t);
const char *attempt_peer_ip(const struct auth_attempt *t, char room[INET6_ADDRSTRLEN]);
/* Waits on the fiber. */
void attempt_pause(const struct auth_attempt *t, uint64_t ms);
bool attempt_throttled(const struct auth_attempt *t);
/* Counts a failure as soon as it is certain, so that attempts that are sent together do not all pass the limits. */
void attempt_count_failure(struct auth_attempt *t);
/* Finds the account that has exactly this address, or else this login name: a login is not an alias and has no detail.
 * ERR_NOTFOUND. ERR_STALE: the name leads to others, or is refused, by an answer that may be out of date. */
MUST_CHECK enum err attempt_find(struct auth_attempt *t);
/* Reads the account, and its credentials unless they have this version. ERR_NOTFOUND. ERR_STALE: the account has
 * another name than the cache says. */
MUST_CHECK enum err attempt_read(struct auth_attempt *t, uint64_t have_version);
/* After attempt_read: the user's own password does not count in this protocol. */
bool attempt_needs_app_password(const struct auth_attempt *t);
/* Compares the password with a hash. c NULL: there is none; a hash is made for the time that it takes. */
MUST_CHECK enum err attempt_hash(struct auth_attempt *t, const Pb__Credentials *c);
/* The password is right, and no hash was needed. If wrong passwords have reached the limit meanwhile, this login is
 * refused as well, so that the refusal does not tell which password was right. */
MUST_CHECK enum err attempt_recall(struct auth_attempt *t);
/* The last step, after attempt_read and a right password. ERR_PERM: the user is disabled. */
MUST_CHECK enum err attempt_admit(const struct auth_attempt *t);
/* After any proof, also a remembered one. ERR_PERM: the user's tenant is suspended. */
MUST_CHECK enum err attempt_tenant_check(const struct auth_attempt *t);
/* Returns ERR_PERM if the protocol or the client's network is not allowed for the user. */
MUST_CHECK enum err attempt_access_check(struct auth_attempt *t);

/* --- auth_password.c --- */

/* Checks the user's own password. */
MUST_CHECK enum err auth_password_check(struct auth_attempt *t);
/* Stores the password's Argon2id hash in place of the credentials that attempt_read has seen. ERR_STALE. */
MUST_CHECK enum err auth_password_store(struct auth_attempt *t);

/* --- auth_source.c --- */

/* After attempt_read: the account is remote and has no hash, so only its source knows the password. */
bool auth_source_knows(const struct auth_attempt *t);
/* ERR_AUTH, ERR_THROTTLED, ERR_UNAVAILABLE. */
MUST_CHECK enum err auth_source_check(struct auth_attempt *t);

/* --- auth_app_password.c --- */

/* *out_found is false, and the result OK, if the password is none of the account's application passwords. */
MUST_CHECK enum err auth_app_password_check(struct auth_attempt *t, bool *out_found);

/* --- auth_external.c --- */

/* Checks the user's own password at the login URL of the account's domain. */
MUST_CHECK enum err auth_external_password_check(struct auth_attempt *t);
/* Copies the token. If the client has named no user, *io_user becomes the one that the token claims. ERR_AUTH. */
MUST_CHECK enum err auth_token_take(struct auth_attempt *t, struct slice token, struct slice *io_user);
MUST_CHECK enum err auth_token_check(struct auth_attempt *t);

/* --- auth_master.c --- */

/* Finds the master that the request names, and then makes `name` that of the user. *out is NULL in a user's own login.
 * ERR_AUTHZ: there is an authzid, and no master. */
MUST_CHECK enum err auth_master_find(struct auth_attempt *t, struct slice authzid, const Pb__Setting **out);
MUST_CHECK enum err auth_master_login(struct auth_attempt *t, const Pb__Setting *master);
