/* The sessions that run on all frontends, and the accounts whose sessions were kicked. There is a list for each
 * frontend and shard. Every few seconds a frontend tells the shard's leader what has changed in it, or all of it in
 * pages (frontend/backend/sessions.c). In memory only. Thread-safe. */
#pragma once

#include "proto/base/err.h"
#include "proto/base/id.h"
#include "proto/schema/session.pb-c.h"

#define SESSION_LIST_MS 10000              /* a list that its frontend does not name again is forgotten */
#define SESSION_PAGE_MAX 1000              /* sessions */
#define SESSION_TABLE_BYTES_MAX (64 << 20) /* a list beyond is left out, and listings say so */
#define SESSION_KICKS_MAX 100000           /* accounts */
#define SESSION_KICK_MS 60000              /* by then every frontend has reported what ran at the kick */

struct session_table;

MUST_CHECK enum err session_table_new(struct session_table **out);
void session_table_free(struct session_table *t);

/* What an update is about. Lists of another term are not shown: the frontend tells the new leader. */
struct session_update {
    struct shard_id shard;
    uint64_t term;
    uint64_t frontend;
    const char *name; /* the frontend's */
    uint64_t now_ms;
};

/* Replaces a page of the list by the request's sessions; the last page also removes those behind it. ERR_LIMIT. */
MUST_CHECK enum err session_table_put(struct session_table *t, const struct session_update *r,
                                      const Pb__ReadSessions *page);

/* How sessions are compared with their accounts. */
struct session_check {
    /* The shard's, read after the snapshot of `holds` was begun. While it stays, no session is compared again. */
    uint64_t applied;
    /* Whether the account is there, with this version of its credentials. It is called with the table's lock held. */
    bool (*holds)(void *ctx, struct account_id account, uint64_t version);
    void *ctx;
};

/* Applies the changes of the frontend's update with this number. False: the list has to be sent in pages, since it is
 * not known, or one of its sessions may have to end. */
bool session_table_change(struct session_table *t, const struct session_update *r, uint64_t number,
                          const Pb__SessionChanges *changes, const struct session_check *check);

/* A place among the sessions of a shard, which are in the order of frontends and numbers. */
struct session_cursor {
    struct shard_id shard;
    uint64_t term;
    uint64_t frontend;
    uint32_t number;
};

/* Shows the sessions from the cursor on, with the table's lock held. The row lasts for the call. An error of `visit`
 * ends the walk and is returned, with the cursor at that session. */
MUST_CHECK enum err session_table_walk(struct session_table *t, struct session_cursor *io_at, uint64_t now_ms,
                                       enum err (*visit)(void *ctx, const Pb__SessionRow *row), void *ctx);
/* Whether lists were left out lately, because the table was full. */
bool session_table_partial(struct session_table *t, uint64_t now_ms);

/* The account's sessions that began before before_ms are to end. ERR_LIMIT, ERR_NOMEM. */
MUST_CHECK enum err session_table_kick(struct session_table *t, struct account_id a, uint64_t before_ms,
                                       uint64_t now_ms);
bool session_table_kicked(struct session_table *t, struct account_id a, uint64_t began_ms, uint64_t now_ms);
