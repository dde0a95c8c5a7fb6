#include "deploy/admin/backup/transfer/transfer_service.h"

#include <stdio.h>

#include "deploy/admin/backup/transfer/transfer_worker.h"
#include "proto/base/clock.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_parallel.h"
#include "storage/mailbox/pb.h"

#define JOBS_MAX 16
#define WAITING_MAX 64
#define HOLD_MS 1000
#define ABANDONED_MS 30000
#define UNREACHED_MS 300000 /* For this long, jobs for a bucket that did not answer are refused at once. */
#define TICK_MS 250
#define IDLE_MS 60000

struct job_slot {
    struct transfer_worker *worker; /* NULL: the slot is free. */
    uint64_t id;
    uint64_t bucket_hash;
    struct rpc_request *held; /* It waits for news of the job. */
    uint64_t asked_ms;
    bool is_cancelled;
};

struct transfer_service {
    const char *data_dir;
    struct job thread;

    pthread_mutex_t lock; /* For the next three members. */
    struct rpc_request *waiting[WAITING_MAX];
    size_t n_waiting;
    bool is_stopped;

    /* Only the service's thread uses the rest. */
    struct gateways *own_node; /* NULL while no job has run for a while. */
    struct job_slot slots[JOBS_MAX];
    uint64_t busy_ms;
    uint64_t unreached_hash;
    uint64_t unreached_until_ms;
};

static void request_refuse(struct rpc_request *r, enum err e)
{
    rpc_request_reply(r, e, 0, slice_str(""), slice_str(""));
}

void transfer_service_take(void *service, struct rpc_request *r)
{
    struct transfer_service *s = service;
    pthread_mutex_lock(&s->lock);
    enum err e = OK;
    if (s->is_stopped) {
        e = ERR_SHUTDOWN;
    } else if (s->n_waiting == WAITING_MAX) {
        e = ERR_OVERLOAD;
    } else {
        s->waiting[s->n_waiting++] = r;
    }
    pthread_mutex_unlock(&s->lock);
    if (e != OK) {
        request_refuse(r, e);
        return;
    }
    job_wake(&s->thread);
}

static struct rpc_request *waiting_pop(struct transfer_service *s)
{
    struct rpc_request *r = NULL;
    pthread_mutex_lock(&s->lock);
    if (s->n_waiting > 0) {
        r = s->waiting[0];
        memmove(s->waiting, s->waiting + 1, --s->n_waiting * sizeof(void *));
    }
    pthread_mutex_unlock(&s->lock);
    return r;
}

/* --- jobs --- */

/* id 0 finds a free slot. */
static struct job_slot *slot_find(struct transfer_service *s, uint64_t id)
{
    for (struct job_slot *slot = s->slots; slot < s->slots + JOBS_MAX; slot++) {
        if (slot->id == id) {
            return slot;
        }
    }
    return NULL;
}

static enum err own_node_connect(struct transfer_service *s)
{
    char url[BACKUP_PATH_BYTES_MAX];
    SCOPED_BUF(ignored, BACKUP_WHY_BYTES_MAX);
    if (s->own_node != NULL) {
        return OK;
    }
    snprintf(url, sizeof(url), "ipc://%s/ctl.sock", s->data_dir);
    return gateways_open(url, NULL, &s->own_node, &ignored);
}

static enum err slot_start(struct transfer_service *s, const Pb__ReadBackupTransfer *request, struct slice packed,
                           struct job_slot **out)
{
    struct job_slot *slot = slot_find(s, 0);
    const char *url = request->bucket != NULL ? request->bucket->url : "";
    const uint64_t hash = hash_stable(url, strlen(url));
    if (request->job == NULL) {
        return ERR_NOTFOUND;
    }
    if (url[0] != '\0' && hash == s->unreached_hash && clock_mono_ms(clock_system()) < s->unreached_until_ms) {
        return ERR_PERM;
    }
    if (slot == NULL) {
        return ERR_LIMIT;
    }
    TRY(own_node_connect(s));
    const struct transfer_worker_config cfg = {s->data_dir, s->own_node, &s->thread};
    TRY(transfer_worker_start(&cfg, packed, &slot->worker));
    slot->id = request->id;
    slot->bucket_hash = hash;
    *out = slot;
    return OK;
}

static void slot_cancel(struct job_slot *slot)
{
    slot->is_cancelled = true;
    transfer_worker_cancel(slot->worker);
    if (slot->held != NULL) {
        request_refuse(slot->held, ERR_NOTFOUND);
        slot->held = NULL;
    }
}

static void slot_free(struct transfer_service *s, struct job_slot *slot)
{
    if (transfer_worker_end(slot->worker)) {
        s->unreached_hash = slot->bucket_hash;
        s->unreached_until_ms = clock_mono_ms(clock_system()) + UNREACHED_MS;
    }
    *slot = (struct job_slot){.id = 0};
}

static enum err request_hold(struct transfer_service *s, struct rpc_request *r)
{
    ProtobufCMessage *m;
    SCOPED_ARENA(arena, TRANSFER_ARENA_BYTES);
    TRY(pb_unpack(&pb__read_backup_transfer__descriptor, r->meta, &arena, &m));
    const Pb__ReadBackupTransfer *request = (const Pb__ReadBackupTransfer *)(const void *)m;
    if (request->id == 0) {
        return ERR_INVAL;
    }
    struct job_slot *slot = slot_find(s, request->id);
    if (slot == NULL) {
        TRY(slot_start(s, request, r->meta, &slot));
    }
    if (request->cancels || slot->is_cancelled) {
        slot_cancel(slot);
        return ERR_NOTFOUND;
    }
    if (request->answer != NULL) {
        transfer_worker_answer(slot->worker, request->answer);
    }
    if (slot->held != NULL) { /* The caller has given up on that request. */
        request_refuse(slot->held, ERR_TIMEOUT);
    }
    slot->held = r;
    slot->asked_ms = clock_mono_ms(clock_system());
    return OK;
}

/* A job is forgotten with the reply that has its result. If that reply is lost, ctl does the work itself. */
static void slot_tend(struct transfer_service *s, struct job_slot *slot, uint64_t now_ms)
{
    const enum transfer_state state = transfer_worker_state(slot->worker);
    SCOPED_BUF(reply, RPC_FRAME_BYTES_MAX - RPC_HEAD_BYTES);
    if (slot->held != NULL && (state != TRANSFER_RUNS || now_ms >= slot->asked_ms + HOLD_MS)) {
        const enum err e = transfer_worker_report(slot->worker, state, &reply);
        rpc_request_reply(slot->held, e, 0, e == OK ? buf_slice(&reply) : slice_str(""), slice_str(""));
        slot->held = NULL;
        slot->is_cancelled = state == TRANSFER_ENDED;
    } else if (!slot->is_cancelled && now_ms >= slot->asked_ms + ABANDONED_MS) {
        slot_cancel(slot);
    }
    if (slot->is_cancelled && state == TRANSFER_ENDED) {
        slot_free(s, slot);
    }
}

/* Returns how long the service may sleep. */
static uint64_t service_turn(struct transfer_service *s)
{
    bool is_busy = false;
    for (struct rpc_request *r = waiting_pop(s); r != NULL; r = waiting_pop(s)) {
        const enum err e = request_hold(s, r);
        if (e != OK) {
            request_refuse(r, e);
        }
    }
    const uint64_t now_ms = clock_mono_ms(clock_system());
    for (struct job_slot *slot = s->slots; slot < s->slots + JOBS_MAX; slot++) {
        if (slot->worker != NULL) {
            is_busy = true;
            slot_tend(s, slot, now_ms);
        }
    }
    if (is_busy) {
        s->busy_ms = now_ms;
    } else if (now_ms >= s->busy_ms + IDLE_MS) {
        gateways_close(s->own_node);
        s->own_node = NULL;
    }
    return is_busy ? TICK_MS : IDLE_MS;
}

static void service_jobs_end(struct transfer_service *s)
{
    if (s->own_node != NULL) {
        gateways_cancel(s->own_node);
    }
    for (struct rpc_request *r = waiting_pop(s); r != NULL; r = waiting_pop(s)) {
        request_refuse(r, ERR_SHUTDOWN);
    }
    for (struct job_slot *slot = s->slots; slot < s->slots + JOBS_MAX; slot++) {
        if (slot->worker != NULL) {
            slot_cancel(slot);
            slot_free(s, slot);
        }
    }
    gateways_close(s->own_node);
    s->own_node = NULL;
}

static void service_run(void *arg)
{
    struct transfer_service *s = arg;
    for (uint64_t pause_ms = IDLE_MS; job_sleep(&s->thread, pause_ms) == OK;) {
        pause_ms = service_turn(s);
    }
    service_jobs_end(s);
}

/* --- life --- */

enum err transfer_service_open(const char *data_dir, struct transfer_service **out)
{
    struct transfer_service *s = mem_zalloc(sizeof(*s));
    TRY_ALLOC(s);
    s->data_dir = data_dir;
    pthread_mutex_init(&s->lock, NULL);
    const enum err e = job_start(&s->thread, "pb-transfers", service_run, s);
    if (e != OK) {
        transfer_service_close(s);
        return e;
    }
    *out = s;
    return OK;
}

void transfer_service_stop(struct transfer_service *s)
{
    if (s == NULL) {
        return;
    }
    pthread_mutex_lock(&s->lock);
    s->is_stopped = true;
    pthread_mutex_unlock(&s->lock);
    job_stop(&s->thread);
}

void transfer_service_close(struct transfer_service *s)
{
    if (s != NULL) {
        pthread_mutex_destroy(&s->lock);
        mem_free(s);
    }
}
