/* The IMAP4rev1 frontend: one conn_proto for the listeners of ports 143 and 993 (2143 and 2993 by default).
 *
 * In: a client's bytes. Out: responses, and calls on the backend. A session is a struct imap_session in the
 * connection's memory; it belongs to the connection's loop. Idle sessions hold no fiber and no buffer: a line that is
 * not finished, the view of the selected mailbox, and the account's reference are all that stays. RFC 3501 and the
 * extensions in deploy/docs/operating/standards.md. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "frontend/net/conn.h"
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

/* What a client may ask for; everything that the network sizes is bounded by one of these. */
struct imap_limits {
    size_t line_bytes_max;         /* a command with its literals, the message of APPEND apart; 64 KiB */
    size_t prelogin_bytes_max;     /* the same before login; 40 KiB */
    uint64_t message_bytes_max;    /* APPEND; 50 MiB */
    uint32_t depth_max;            /* nesting of parentheses and search keys; 100 */
    uint32_t set_ranges_max;       /* ranges in one sequence set; 20,000 */
    uint32_t errors_max;           /* BAD replies in a row before the connection is closed; 20 */
    uint32_t auth_failures_max;    /* failed logins in a connection; 5 */
    uint32_t search_mailboxes_max; /* mailboxes with messages that one ESEARCH searches; 20,000 */
};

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
    size_t budget_bytes;           /* of the process, for sorting, threading and inflating (imap_budget.h); 512 MiB */
    uint64_t budget_wait_ms;       /* for room in that budget; 10 s */
    uint64_t literal_ms;           /* silence within the message of APPEND; 2 min */
};

extern const struct imap_limits imap_limits_default;
/* Puts defaults in the place of zeros. */
void imap_server_config_defaults(struct imap_server_config *cfg);

/* Listeners with this protocol have a struct imap_server_config as user; defaults must have been filled in. */
extern const struct conn_proto imap_proto;
