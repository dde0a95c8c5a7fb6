#include "storage/node/jobs/scheduler/relay_hosts_thread.h"

#include <stdio.h>

#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/mail/queue_lease.h"
#include "storage/node/local/node_dir.h"

#define RETRY_MS 60000 /* after a write has failed */

struct saved_list {
    struct queue_node node; /* first */
    size_t n;
    uint8_t bytes[];
};

struct pod_question {
    struct queue_node node; /* first */
    bool is_dead;
    char name[QUEUE_RELAY_NAME_BYTES_MAX + 1];
    char uid[QUEUE_POD_LABEL_BYTES_MAX + 1];
    char pod_namespace[QUEUE_POD_LABEL_BYTES_MAX + 1];
};

/* --- the scheduler's thread --- */

static enum err list_load(const struct relay_hosts_thread *t, struct scheduler *sched, struct scheduler_time now)
{
    SCOPED_BUF(bytes, SCHEDULER_HOSTS_BYTES_MAX);
    TRY(node_dir_relays_get(t->data_dir, &bytes));
    return scheduler_hosts_load(sched, buf_slice(&bytes), now);
}

void relay_hosts_thread_load(const struct relay_hosts_thread *t, struct scheduler *sched, struct scheduler_time now)
{
    const enum err e = list_load(t, sched, now);
    if (e != OK && e != ERR_NOTFOUND) {
        log_warn("node.relays",
                 "the file node.relays, which lists the known relay processes, cannot be used and will be recreated",
                 LOG_ERR(e));
    }
}

void relay_hosts_thread_save(struct relay_hosts_thread *t, struct scheduler *sched)
{
    SCOPED_BUF(bytes, SCHEDULER_HOSTS_BYTES_MAX);
    if (scheduler_hosts_save(sched, &bytes) != OK) {
        return;
    }
    struct saved_list *list = mem_alloc(sizeof(*list) + bytes.len);
    if (list == NULL) {
        return; /* the next list has these relays too */
    }
    list->n = bytes.len;
    memcpy(list->bytes, buf_slice(&bytes).p, bytes.len);
    queue_push(&t->lists, &list->node);
    job_wake(&t->job);
}

enum err relay_hosts_thread_ask(struct relay_hosts_thread *t, const Pb__QueueRelayHost *pod)
{
    struct pod_question *q = mem_zalloc(sizeof(*q));
    TRY_ALLOC(q);
    snprintf(q->name, sizeof(q->name), "%s", pod->name);
    snprintf(q->uid, sizeof(q->uid), "%s", pod->pod_uid);
    snprintf(q->pod_namespace, sizeof(q->pod_namespace), "%s", pod->pod_namespace);
    queue_push(&t->questions, &q->node);
    job_wake(&t->job);
    return OK;
}

void relay_hosts_thread_answer(struct relay_hosts_thread *t, struct scheduler *sched, struct scheduler_time now)
{
    for (struct queue_node *node = queue_take(&t->answers); node != NULL;) {
        struct pod_question *q = (struct pod_question *)(void *)node;
        Pb__QueueRelayHost pod = PB__QUEUE_RELAY_HOST__INIT;
        node = node->next;
        pod.name = q->name;
        pod.pod_uid = q->uid;
        pod.pod_namespace = q->pod_namespace;
        scheduler_pod_known(sched, &pod, q->is_dead, now);
        mem_free(q);
    }
}

/* --- the thread --- */

/* Writes the newest list. Returns it if that has failed. `unwritten` is what the last call has returned. */
static struct saved_list *list_write(struct relay_hosts_thread *t, struct saved_list *unwritten)
{
    struct saved_list *list = unwritten;
    for (struct queue_node *node = queue_take(&t->lists); node != NULL; node = node->next) {
        mem_free(list);
        list = (struct saved_list *)(void *)node;
    }
    if (list == NULL) {
        return NULL;
    }
    const enum err e = node_dir_relays_put(t->data_dir, slice_make(list->bytes, list->n));
    if (e == OK) {
        mem_free(list);
        return NULL;
    }
    if (unwritten == NULL) {
        log_warn("node.relays",
                 "the file node.relays, which lists the known relay processes, could not be written; the write will be "
                 "retried",
                 LOG_ERR(e));
    }
    return list;
}

static void questions_ask(struct relay_hosts_thread *t)
{
    for (struct queue_node *node = queue_take(&t->questions); node != NULL;) {
        struct pod_question *q = (struct pod_question *)(void *)node;
        node = node->next;
        q->is_dead =
            !job_stopping(&t->job) && t->pods.is_dead(t->pods.ctx, q->pod_namespace, q->name, q->uid, &t->job.stopping);
        queue_push(&t->answers, &q->node);
    }
}

static void thread_run(void *arg)
{
    struct relay_hosts_thread *t = arg;
    struct saved_list *unwritten = NULL;
    enum err e;
    do {
        e = job_sleep(&t->job, RETRY_MS);
        unwritten = list_write(t, unwritten);
        questions_ask(t);
    } while (e == OK);
    mem_free(unwritten);
}

enum err relay_hosts_thread_start(struct relay_hosts_thread *t)
{
    return job_start(&t->job, "pb-relay-hosts", thread_run, t);
}

void relay_hosts_thread_stop(struct relay_hosts_thread *t)
{
    job_stop(&t->job);
    for (struct queue_node *node = queue_take(&t->answers); node != NULL;) {
        struct queue_node *next = node->next;
        mem_free(node);
        node = next;
    }
}
