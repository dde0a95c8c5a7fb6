/* Running sessions: who is logged in here (sessions.c), and how storage is told of them: by the changes of all shards
 * that a node leads (sessions_changes.c), or by the whole list of a shard (sessions_all.c). The registry's thread. */
#pragma once

#include <pthread.h>

#include "frontend/backend/backend_internal.h"
#include "proto/base/hmap.h"
#include "proto/base/job.h"
#include "proto/base/list.h"

#define SESSIONS_ARENA_BYTES (4 * 1024 * 1024)

struct session {
    struct list node;
    struct conn_handle *conn;
    struct account_id account;
    struct shard_id shard;
    uint32_t number;  /* in its shard's list, once it is told */
    uint64_t version; /* of the credentials */
    uint64_t began_ms;
    const char *protocol;
    const char *address; /* in text, like the others below */
    const char *tls;
    struct login_grant grant;
    uint64_t suspensions;        /* of the cluster, when its tenant was last found not to be suspended */
    uint64_t suspensions_before; /* those that this frontend knew of at the login */
    bool access_checked;         /* The directory has confirmed that this login is allowed. */
    bool ending;
    char text[]; /* the user's name first */
};

/* The sessions of one shard, and what its leader has of them. */
struct shard_sessions {
    struct hmap_node node;
    struct shard_id id;
    struct list told;
    struct list unsent;
    struct buf ended; /* uint32_t: numbers of told ones */
    uint32_t next;    /* the number of the next one that is told */
    uint64_t leader;  /* the node that has the list, or is to get it */
    uint64_t term;
    bool known;    /* the leader has the list */
    bool doubtful; /* this round tells it whole */
};

struct session_registry {
    struct backend *backend;
    uint64_t id;    /* of this process, for storage */
    char name[300]; /* for operators */
    struct job job;
    struct hmap shards;
    uint64_t updates;        /* calls with changes so far */
    uint64_t access_version; /* As ReadAccess.after_version. */
    pthread_mutex_t lock;    /* of `fresh` */
    struct list fresh;       /* sessions that are in no shard's lists yet */
};

/* --- sessions_shard.c --- */
/* NULL: it has no sessions. */
struct shard_sessions *sessions_of(const struct session_registry *r, uint32_t shard);
/* The leader's list does not count any more: all sessions are untold. */
void sessions_mark_unsent(struct shard_sessions *shard);
/* Points into the session. */
void session_row_fill(Pb__SessionRow *row, struct session *s, uint64_t now_ms);

/* Drains the connection. Called again in a later round, it cuts a command that still runs. */
void session_end(struct session *s);

/* Counts a call that tells storage of sessions. */
void sessions_count_update(void);

/* Ends the sessions whose master was removed, or whose application password has expired. */
void sessions_check_grants(struct session_registry *r);
/* Ends the sessions of suspended tenants. After an error the next round goes on. */
MUST_CHECK enum err sessions_check_suspensions(struct session_registry *r);
/* Ends the sessions whose protocol or network is forbidden. After an error, the next round continues. */
MUST_CHECK enum err sessions_check_access(struct session_registry *r);
/* Tells each node of its shards. Those that cannot be told so are left `doubtful`. */
void sessions_send_changes(struct session_registry *r);
/* Tells the shard's leader of all sessions, and ends those that it names. */
void sessions_send_all(struct session_registry *r, struct shard_sessions *shard);
