/* The storage client of frontends and of the operator's verbs (gateway.h): any account, any method, with routing,
 * retries and deadlines hidden. It never sees LMDB or Raft.
 *
 * A call is refused if the cluster lacks a feature that it needs (features.h). Otherwise it goes to the shard's leader
 * with a fresh 128-bit request id (or the caller's), an issue time and a deadline. After NOT_LEADER, UNAVAILABLE, a cut
 * link or a node that stopped answering, it is sent to another node with the SAME id, which makes a write idempotent.
 * The retries have a jittered back-off, and end at the deadline with ERR_UNAVAILABLE or ERR_TIMEOUT. After ERR_MOVED
 * the call goes to the shard where the account lives now, again with the same id; that shard answers from the dedupe
 * records that came along. The method's own refusals (ERR_NOTFOUND, ERR_QUOTA ...) return at once.
 *
 * Threads: any. A call parks its fiber, or blocks a thread that runs no loop. */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "frontend/backend/features.h"
#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/id.h"
#include "proto/mail/namespace.h"
#include "proto/rpc/client.h"
#include "proto/rpc/method_call.h"
#include "proto/schema/op.pb-c.h"
#include "proto/schema/read.pb-c.h"
#include "proto/schema/rights.pb-c.h"

struct backend;

struct backend_config {
    const char *rpc_urls;      /* of one or more storage nodes, separated by commas; the map brings the others */
    const char *pub_url;       /* events of a node that names no address of its own */
    uint32_t inflight_max;     /* of each node */
    uint32_t timeout_ms;       /* default deadline of a call; 30,000 */
    uint32_t upload_bytes_max; /* the size that an upload of unknown size is taken to have; 64 MiB */
    const struct rpc_tls *tls; /* for tcp urls, outlives the backend; NULL: plain */
};

MUST_CHECK enum err backend_open(const struct backend_config *cfg, struct backend **out, struct buf *why);
void backend_close(struct backend *b);
/* Some node answers and knows who leads the directory: for /readyz. */
bool backend_ready(const struct backend *b);
/* The storage nodes are another cluster by now. No call goes there: the process must start again. */
bool backend_replaced(const struct backend *b);
/* The cluster's level, for the log; 0 before the first answer. */
uint8_t backend_level(const struct backend *b);
/* For a caller that can do without the feature. False before the first answer. */
static inline bool backend_has(const struct backend *b, enum feature feature)
{
    return backend_level(b) >= (uint8_t)feature;
}
/* The check of each call; a command of several writes also makes it before the first one. ERR_UNSUPPORTED: some node
 * runs an older program. caller: as in a request. */
MUST_CHECK enum err backend_require(struct backend *b, enum feature feature, void *caller);

/* The cluster's time, on which all its processes agree within a second. Requests carry it. */
uint64_t backend_wall_ms(const struct backend *b);
/* Storage runs in this process. Calls are cheap then, and their replies are never large. */
bool backend_is_in_process(const struct backend *b);
/* How far this machine's clock is ahead of it; 0 within a second. */
int64_t backend_clock_ahead_ms(const struct backend *b);

/* How a session got in, if not by the user's own password or a token. All zero otherwise. */
struct login_grant {
    uint64_t master;       /* Master.id */
    uint64_t app_password; /* as app_password_id gives it */
    int64_t expires_s;     /* when the session must end; 0: never */
    char master_name[33];  /* LOGIN_LABEL_BYTES_MAX */
    uint32_t protocol;     /* The LOGIN_* bit of the login. */
    bool cannot_submit;    /* The application password or master user is not allowed to send mail. */
    uint8_t client[16];    /* The client's address, as in struct network_address. */
};

/* Where an account lives; filled by backend_resolve. */
struct account_ref {
    struct account_id id;
    struct shard_id shard;
    uint64_t version;    /* of the credentials, when they were verified; 0: not said */
    uint64_t tenant;     /* the id of its tenant at the login; 0: none, or not said */
    char name[256];      /* canonical "alice@example.test" */
    bool local;          /* at that version it was neither remote nor frozen; false: it may be (frontend/proxy) */
    bool by_password;    /* the login gave the user's own password */
    bool last_login_due; /* the login has found the stored time of the last one out of date */
    bool restricted;     /* After a login that has failed with ERR_PERM: its protocol or its network is not allowed. */
    bool held;           /* Its outgoing mail was on hold when one of the account's scripts was last loaded. */
    struct login_grant grant;
    struct folder_namespace names; /* known after a login, and after one of the account's scripts was loaded */
    /* The guest on whose behalf calls are made, with only its rights; NULL: the owner. It outlives this reference. */
    const struct account_ref *actor;
};

struct backend_request {
    struct shard_id shard;
    struct account_id account;
    const struct account_ref *actor; /* as in an account_ref */
    struct method_call call;         /* from rpc_NAME */
    struct slice attach;
    uint32_t timeout_ms;           /* 0 = the default */
    const struct u128 *request_id; /* NULL = fresh */
    /* The request names something that only its shard has, such as a staged body: it does not follow an account that
     * has moved since, but fails with ERR_UNAVAILABLE. */
    bool pinned;
    /* A caller that is told of a failure would repeat the write. So once it has been sent and its answer has not come,
     * the call goes on for four times as long, up to four minutes. */
    bool insists;
    bool for_append;    /* as in struct rpc_head */
    bool once;          /* it follows a few hints to the leader, but a temporary error is returned without a pause */
    enum feature needs; /* for its fields, beyond what the method needs */
    void *caller;       /* for the hooks of gateway.h; NULL: the backend's own */
};

/* What a call returns besides its typed reply. */
struct backend_reply {
    struct slice attach;   /* points into `raw` or `unpacked` */
    struct shard_id shard; /* that answered: the request's, or where its account has moved */
    struct rpc_reply raw;
    uint8_t *unpacked; /* The attachment, if it arrived in compressed form (account_call.c). */
};

/* Returns the method's status, and stores the reply, allocated in the arena, in the variable of req->call. On an error
 * that variable stays unchanged, except for DELIVER (see op.proto). Always release `out` with backend_reply_fini. */
MUST_CHECK enum err backend_call(struct backend *b, const struct backend_request *req, struct arena *arena,
                                 struct backend_reply *out);
void backend_reply_fini(struct backend_reply *r);

/* Shorthand for calls on an account. If the account has moved, the reference names the new shard afterwards.
 * The content of messages is transferred in compressed form, and is unpacked before this function returns. */
MUST_CHECK enum err backend_account_call(struct backend *b, struct account_ref *a, struct method_call call,
                                         struct slice attach, struct arena *arena, struct backend_reply *out);

/* A guest as storage is told of it. The domain points into the reference. */
MUST_CHECK enum err backend_actor(struct backend *b, const struct account_ref *guest, struct arena *arena,
                                  Pb__Actor *out);

/* Calls with `once` and a timeout of two seconds, for a background job that retries in its next round anyway. The reply
 * is allocated in the arena. */
MUST_CHECK enum err backend_query(struct backend *b, struct shard_id shard, struct method_call call,
                                  struct arena *arena);
/* Waits as a call does: on its fiber, or else on its thread. */
void backend_pause(uint64_t ms);

/* Directory look-up with a small cache of bounded age (positive 5 s, negative 2 s). The result lies in the arena; the
 * detail in it is as the address has it, in upper and lower case. */
MUST_CHECK enum err backend_resolve(struct backend *b, struct slice address, struct arena *arena,
                                    const Pb__ReadResolveResult **out);

/* --- change hints (watch.c) --- */
struct conn;
struct backend_watch;
/* Wakes the connection by conn_notify whenever the account may have changed (hint, gap, or link loss re-checked within
 * 3 s). The caller must read the account afterwards, because that call makes the storage node send its hints. */
MUST_CHECK enum err backend_watch_add(struct backend *b, const struct account_ref *a, struct conn *c,
                                      struct backend_watch **out);
/* The modseq last heard of for the account; a session compares with what it has. Thread-safe, cheap. */
uint64_t backend_watch_modseq(const struct backend_watch *w);
/* What the account's change with this MODSEQ was. False: its hint did not say, did not come, or is forgotten. */
bool backend_watch_change(struct backend_watch *w, uint64_t modseq, struct mailbox_id *out_mailbox,
                          struct rpc_change *out);
/* The session could not read what changed: wakes it again as soon as the account's shard answers. */
void backend_watch_again(struct backend_watch *w);
void backend_watch_remove(struct backend_watch *w);

/* --- running sessions (sessions.c) --- */
/* The connection has logged in. From now on operators see it, and it ends within seconds when the login is not good any
 * more: conn_end. It ends with the connection, or before by conn_handle_detach. ERR_NOMEM. */
MUST_CHECK enum err backend_session_begin(struct backend *b, const struct account_ref *a, struct conn *c);
/* A session may take seconds to end. This asks at once, before a change that would pass the account's mail on after its
 * end, such as a script. ERR_AUTH: the login is not good any more. A reference that no login has made passes. */
MUST_CHECK enum err backend_session_confirm(struct backend *b, const struct account_ref *a);
