/* Logins: limits by address and user (auth_limits.h), then what was verified before, here or by another frontend
 * (auth_share.h), then hashing on a bounded pool (auth_pool.h; ARCHITECTURE, section 5).
 *
 * auth_login runs on a fiber. A known login is two RPCs and a keyed hash; others are hashed (Argon2id, or an imported
 * scheme, then upgraded by CREDENTIALS_SET if_version). A wrong password and an unknown user cost the same time. A
 * full queue is ERR_OVERLOAD (a temporary failure in every protocol). Passwords are wiped after use. */
#pragma once

#include "frontend/backend/backend.h"
#include "proto/base/rng.h"
#include "proto/mail/login.h"

struct auth;
struct conn;
struct external;
struct sources;

/* Texts outlive the struct auth. */
struct auth_config {
    struct backend *backend;
    struct sources *sources;           /* they check the passwords of remote accounts without a hash; may be NULL */
    struct external *external;         /* checks tokens, and passwords by a URL; may be NULL */
    uint32_t threads;                  /* hashing threads (19 MiB and tens of ms a hash); 0: one a CPU */
    uint32_t queue_max;                /* waiting hashes; 0: as many as the loops may hold */
    uint32_t loop_waiting_max;         /* of one event loop, since each holds a fiber; default 2,048 */
    uint32_t cache_entries;            /* verified logins; 0: none are kept, here or elsewhere */
    uint32_t cache_ms;                 /* how long they are known, here and elsewhere */
    uint32_t failures_per_minute_ip;   /* default 60 */
    uint32_t failures_per_minute_user; /* default 20; also of a user from an address where it is known */
    uint32_t network_factor;           /* a network may fail so many times as often as an address; 0: no limit */
    const char *trusted_networks;      /* addresses without a limit of their own; NULL: none */
    const char *default_domain;        /* of users without one; NULL, "": none is added */
    const char *key_file;              /* shared by frontends; NULL, "": each for itself */
    bool insecure_auth;                /* password commands without TLS */
};

MUST_CHECK enum err auth_open(const struct auth_config *cfg, struct auth **out, struct buf *why);
void auth_close(struct auth *a);
/* Whether a password command may run on this connection now (TLS, or insecure_auth). */
bool auth_allowed(const struct auth *a, const struct conn *c);
/* Whether the mechanisms with an OAuth token are offered: an issuer exists. a may be NULL. */
bool auth_takes_tokens(const struct auth *a);

/* What a client has sent. */
struct auth_request {
    enum login_protocol protocol;
    struct slice user;     /* an address, a login name, a master, or "user*master" */
    struct slice authzid;  /* the user that a master wants to be; empty, or the same as `user`: none */
    struct slice password; /* the user's own, an application password, or the master's */
    struct slice token;    /* of OAuth, in the place of a password */
    /* The address of a client behind the connection's peer, as the peer says it. It is believed when the peer is in a
     * trusted network, and ignored otherwise. */
    struct slice origin;
};

/* ERR_AUTH (wrong or unknown: indistinguishable), ERR_THROTTLED (too many of those before: nothing was looked at),
 * ERR_PERM (the right password of a disabled or `restricted` account), ERR_AUTHZ (an authzid without a master, or a
 * user that the master may not be), ERR_OVERLOAD, ERR_UNAVAILABLE, ERR_TIMEOUT. On failure out_account has no id; its
 * name is who a log may name: "" when what was typed is no address, as it may be a password. With LOGIN_CONSOLE c is
 * NULL, the client is `origin`, and ERR_AUTH takes the place of ERR_PERM. */
MUST_CHECK enum err auth_login(struct auth *a, struct conn *c, const struct auth_request *request,
                               struct account_ref *out_account);
/* Makes it the account's last login. auth_login does so itself, but not for a master, and not for the console, where a
 * second factor may follow. Any thread. */
void auth_login_record(struct auth *a, const struct account_ref *account);

/* Takes authzid, user and password from a SASL PLAIN message (RFC 4616). ERR_INVAL. */
MUST_CHECK enum err auth_sasl_plain(struct slice message, struct auth_request *io);

/* Makes the verifier of a password (credentials.c; used by ctl and the hash upgrade). Blocking: tens of ms. */
MUST_CHECK enum err credentials_make(struct slice password, struct rng *rng, struct arena *arena, Pb__Credentials *out);
/* The verifier for another server's hash; scheme and errors are those of hash_parse (credentials_hash.h). A hash is
 * only checked by its form. A clear password ({PLAIN}) is hashed, as above. */
MUST_CHECK enum err credentials_import(struct slice text, const char *scheme, struct arena *arena,
                                       Pb__Credentials *out);
/* Appends the hash as "{SCHEME}text", which credentials_import takes; nothing if there is no password. */
MUST_CHECK enum err credentials_export(const Pb__Credentials *c, struct buf *out);
struct credentials_scheme {
    const char *name; /* "ARGON2ID", "SSHA256"; "none" without a password. Static */
    bool imported;    /* the next login replaces it */
    bool weak;        /* guessing against it is quick */
};
/* c may be NULL. */
struct credentials_scheme credentials_scheme_of(const Pb__Credentials *c);
/* A wrong password costs an Argon2id hash whatever the credentials are, also when there are none: the time does not
 * tell who exists. */
MUST_CHECK enum err credentials_verify(const Pb__Credentials *c, struct slice password);
