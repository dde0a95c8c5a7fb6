/* What the program gives to the IMAP server. */
#pragma once

#include <stdbool.h>

#include "frontend/imap_syntax/imap_limits.h"
#include "proto/base/id.h"

struct account_ref;
struct auth;
struct client_limits;
struct backend;
struct proxies;
struct script_config;
struct uidset;

/* A user has put messages into the \Junk folder, or from there into another folder than \Trash. `mailbox` and `uids`
 * say where they are now. It is called on the session's fiber, and must not block. */
typedef void (*imap_junk_fn)(void *user, const struct account_ref *account, struct mailbox_id mailbox,
                             const struct uidset *uids, bool junk);

/* The listener's user pointer; the caller's memory, read-only while the server runs. Zero means the default. */
struct imap_server_config {
    struct backend *backend;
    struct auth *auth;
    struct proxies *proxies;             /* NULL: no account is remote */
    const struct script_config *scripts; /* NULL: no Sieve */
    bool managesieve;                    /* users can put their scripts at this host: IMAPSIEVE is announced */
    const char *hidden;                  /* capabilities that are not announced (imap_capability.h); may be NULL */
    imap_junk_fn on_junk;                /* may be NULL */
    void *on_junk_user;
    const char *shared_prefix; /* the level above other users' mailboxes, in UTF-8; "Other Users" */
    struct imap_limits limits;
    struct client_limits *clients; /* NULL: none */
    uint64_t login_ms;             /* silence before login; 1 min. The whole login may take three times that */
    uint64_t idle_ms;              /* silence after login (RFC 3501, 5.4: not below 30 min); 30 min */
    uint64_t keepalive_ms;         /* between the untagged OKs that a client in IDLE gets; 2 min */
    size_t budget_bytes;           /* of the process, for sorting, threading and inflating (imap_budget.h); 512 MiB */
    uint64_t budget_wait_ms;       /* for room in that budget; 10 s */
    uint64_t literal_ms;           /* silence within the message of APPEND; 2 min */
};

/* Puts defaults in the place of zeros. */
void imap_server_config_defaults(struct imap_server_config *cfg);
