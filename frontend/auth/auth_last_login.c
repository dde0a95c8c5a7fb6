#include "frontend/auth/auth_last_login.h"

#include <stdlib.h>

#include "proto/base/hash.h"
#include "proto/base/job.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"
#include "proto/mail/login.h"

#define ROUND_MS 1000
#define SLOTS 8192
#define PROBES 8
#define TRIES_MAX 20 /* they outlast an election */
#define ARENA_BYTES (64 * 1024)

METRIC_COUNTER(metric_writes, "pillarbox_auth_last_login_writes_total",
               "Number of storage requests that record users' last login times.");

struct login_note {
    uint64_t account; /* 0: the slot is free */
    struct shard_id shard;
    uint32_t tries;
};

struct auth_last_login {
    struct backend *backend;
    struct job job;
    pthread_mutex_t lock; /* of what follows */
    size_t n;
    size_t next; /* the slot at which the next round begins, so that each gets its turn */
    struct login_note slots[SLOTS];
};

static void note_put(struct auth_last_login *l, struct login_note note)
{
    const uint64_t hash = hash_stable(&note.account, sizeof(note.account));
    pthread_mutex_lock(&l->lock);
    for (size_t i = 0; i < PROBES; i++) {
        struct login_note *slot = &l->slots[(hash + i) % SLOTS];
        if (slot->account == 0 || slot->account == note.account) {
            l->n += slot->account == 0;
            *slot = note;
            break;
        }
    }
    pthread_mutex_unlock(&l->lock);
}

void auth_last_login_note(struct auth_last_login *l, const struct account_ref *account)
{
    note_put(l, (struct login_note){account->id.v, account->shard, 0});
}

static size_t notes_take(struct auth_last_login *l, struct login_note out[LAST_LOGIN_ACCOUNTS_MAX])
{
    size_t n = 0;
    pthread_mutex_lock(&l->lock);
    for (size_t i = 0; i < SLOTS && l->n > 0 && n < LAST_LOGIN_ACCOUNTS_MAX; i++) {
        struct login_note *slot = &l->slots[l->next++ % SLOTS];
        if (slot->account != 0) {
            out[n++] = *slot;
            slot->account = 0;
            l->n--;
        }
    }
    pthread_mutex_unlock(&l->lock);
    return n;
}

/* The notes are of one shard. */
static void notes_send(struct auth_last_login *l, const struct login_note *notes, size_t n)
{
    uint64_t accounts[LAST_LOGIN_ACCOUNTS_MAX];
    Pb__OpLastLoginSet op = PB__OP_LAST_LOGIN_SET__INIT;
    SCOPED_ARENA(arena, ARENA_BYTES);
    for (size_t i = 0; i < n; i++) {
        accounts[i] = notes[i].account;
    }
    op.accounts = accounts;
    op.n_accounts = n;
    metric_inc(&metric_writes);
    const enum err e = backend_query(l->backend, notes[0].shard, rpc_last_login_set(&op), &arena);
    for (size_t i = 0; i < n && e != OK && e != ERR_UNSUPPORTED && e != ERR_FULL; i++) {
        if (notes[i].tries < TRIES_MAX) {
            note_put(l, (struct login_note){notes[i].account, notes[i].shard, notes[i].tries + 1});
        }
    }
}

static int note_compare(const void *a, const void *b)
{
    const struct login_note *x = a;
    const struct login_note *y = b;
    return (x->shard.v > y->shard.v) - (x->shard.v < y->shard.v);
}

static void last_login_round(struct auth_last_login *l)
{
    struct login_note notes[LAST_LOGIN_ACCOUNTS_MAX];
    const size_t n = notes_take(l, notes);
    qsort(notes, n, sizeof(notes[0]), note_compare);
    for (size_t from = 0, to = 0; from < n && !job_stopping(&l->job); from = to) {
        while (to < n && notes[to].shard.v == notes[from].shard.v) {
            to++;
        }
        notes_send(l, notes + from, to - from);
    }
}

static void last_login_main(void *arg)
{
    struct auth_last_login *l = arg;
    while (job_sleep(&l->job, ROUND_MS) == OK) {
        last_login_round(l);
    }
}

enum err auth_last_login_open(struct backend *b, struct auth_last_login **out)
{
    struct auth_last_login *l = mem_zalloc(sizeof(*l));
    TRY_ALLOC(l);
    l->backend = b;
    pthread_mutex_init(&l->lock, NULL);
    const enum err e = job_start(&l->job, "pb-last-login", last_login_main, l);
    if (e != OK) {
        auth_last_login_close(l);
        return e;
    }
    *out = l;
    return OK;
}

void auth_last_login_close(struct auth_last_login *l)
{
    if (l != NULL) {
        job_stop(&l->job);
        pthread_mutex_destroy(&l->lock);
        mem_free(l);
    }
}
