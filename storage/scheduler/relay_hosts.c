/* Where each relay runs, whether it is still heard, and what is known of its pod.
 *
 * Every relay calls every node, so each node keeps this for itself, and whichever comes to lead a shard knows the
 * holders of its leases. An entry outlasts its relay by a day. A missing one costs only time: the leases run out. */
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/mail/queue_lease.h"
#include "proto/schema/queue_admin.pb-c.h"
#include "storage/mailbox/pb.h"
#include "storage/scheduler/scheduler_internal.h"

#define KEPT_MS (UINT64_C(24) * 3600 * 1000)
#define ASK_PAUSE_MS 10000
#define ARENA_BYTES (4 * SCHEDULER_HOSTS_BYTES_MAX)
/* A relay is heard for this fraction of its lease after a call, which the node answers within 1/15 of it. */
#define HEARD_LEASE_DIVISOR 10
#define HEARD_MS_MIN 1000
#define HEARD_MS_MAX 30000

struct relay_host {
    struct hmap_node node; /* its hash is the relay's id */
    struct list link;
    uint64_t heard_until_ms;
    uint64_t ask_not_before_ms; /* SCHEDULER_NEVER while a question about its pod is open */
    bool pod_is_dead;
    Pb__QueueRelayHost where; /* points into `text` */
    char text[];
};

static struct relay_host *host_of(struct list *link)
{
    return LIST_ENTRY(link, struct relay_host, link);
}

static struct relay_host *host_find(const struct scheduler *sched, uint64_t relay)
{
    struct hmap_node *found = hmap_first(&sched->hosts.by_id, relay);
    return found == NULL ? NULL : HMAP_ENTRY(found, struct relay_host, node);
}

static bool is_heard(const struct scheduler *sched, const struct relay_host *h)
{
    return sched->now.mono_ms < h->heard_until_ms;
}

static void oldest_free(struct relay_hosts *all)
{
    struct relay_host *h = host_of(list_pop_front(&all->by_call));
    hmap_remove(&all->by_id, &h->node);
    mem_free(h);
}

void relay_hosts_free(struct scheduler *sched)
{
    while (!list_empty(&sched->hosts.by_call)) {
        oldest_free(&sched->hosts);
    }
    hmap_fini(&sched->hosts.by_id);
}

static enum err host_add(struct scheduler *sched, uint64_t relay, const Pb__QueueRelayHost *where,
                         struct relay_host **out)
{
    struct relay_hosts *all = &sched->hosts;
    const size_t name = strlen(where->name) + 1;
    const size_t uid = strlen(where->pod_uid) + 1;
    const size_t space = strlen(where->pod_namespace) + 1;
    if (!queue_relay_host_fits(where->name, where->pod_uid, where->pod_namespace)) {
        return ERR_INVAL;
    }
    while (all->by_id.count == RELAY_HOSTS_MAX ||
           (all->by_id.count > 0 && host_of(all->by_call.next)->heard_until_ms + KEPT_MS < sched->now.mono_ms)) {
        oldest_free(all);
    }
    struct relay_host *h = mem_zalloc(sizeof(*h) + name + uid + space);
    if (h == NULL || hmap_insert(&all->by_id, &h->node, relay) != OK) {
        mem_free(h);
        return ERR_NOMEM;
    }
    pb__queue_relay_host__init(&h->where);
    h->where.name = memcpy(h->text, where->name, name);
    h->where.pod_uid = memcpy(h->text + name, where->pod_uid, uid);
    h->where.pod_namespace = memcpy(h->text + name + uid, where->pod_namespace, space);
    list_push_back(&all->by_call, &h->link);
    *out = h;
    return OK;
}

enum err relay_hosts_called(struct scheduler *sched, const Pb__ReadQueueTake *take)
{
    struct relay_host *h = host_find(sched, take->relay);
    if (h == NULL && take->host == NULL) {
        return OK;
    }
    if (h == NULL) {
        TRY(host_add(sched, take->relay, take->host, &h));
        sched->hosts.changed = true;
    }
    h->heard_until_ms =
        sched->now.mono_ms + u32_min(u32_max(take->lease_ms / HEARD_LEASE_DIVISOR, HEARD_MS_MIN), HEARD_MS_MAX);
    h->pod_is_dead = false;
    list_remove(&h->link);
    list_push_back(&sched->hosts.by_call, &h->link);
    return OK;
}

bool relay_hosts_is_heard(const struct scheduler *sched, uint64_t relay)
{
    const struct relay_host *h = host_find(sched, relay);
    return h != NULL && is_heard(sched, h);
}

/* --- pods --- */

/* The threads of a process, and the processes that have run in a pod, are relays of their own. */
static void pod_set(struct scheduler *sched, const Pb__QueueRelayHost *pod, bool is_dead, uint64_t ask_not_before_ms)
{
    LIST_FOREACH (it, &sched->hosts.by_call) {
        struct relay_host *h = host_of(it);
        if (strcmp(h->where.pod_uid, pod->pod_uid) == 0 && strcmp(h->where.name, pod->name) == 0 &&
            strcmp(h->where.pod_namespace, pod->pod_namespace) == 0) {
            h->pod_is_dead = h->pod_is_dead || is_dead;
            h->ask_not_before_ms = ask_not_before_ms;
        }
    }
}

bool relay_hosts_pod_is_dead(struct scheduler *sched, uint64_t relay)
{
    const struct scheduler_host *host = &sched->host;
    const struct relay_host *h = host_find(sched, relay);
    if (h == NULL || h->where.pod_uid[0] == '\0' || is_heard(sched, h)) {
        return false;
    }
    if (!h->pod_is_dead && sched->now.mono_ms >= h->ask_not_before_ms && host->ask_pod(host->ctx, &h->where) == OK) {
        pod_set(sched, &h->where, false, SCHEDULER_NEVER);
    }
    return h->pod_is_dead;
}

void scheduler_pod_known(struct scheduler *sched, const Pb__QueueRelayHost *pod, bool is_dead,
                         struct scheduler_time now)
{
    sched->now = now;
    pod_set(sched, pod, is_dead, now.mono_ms + ASK_PAUSE_MS);
}

/* --- lists --- */

/* Packed messages that follow each other read as one. */
enum err relay_hosts_pack(struct scheduler *sched, const char *name, size_t most, struct buf *out)
{
    struct list *head = &sched->hosts.by_call;
    for (struct list *it = head->prev; it != head && most > 0; it = it->prev) {
        struct relay_host *h = host_of(it);
        Pb__ReadQueueRelaysResult result = PB__READ_QUEUE_RELAYS_RESULT__INIT;
        Pb__QueueRelay relay = PB__QUEUE_RELAY__INIT;
        Pb__QueueRelay *relays[] = {&relay};
        if (name[0] != '\0' && strcmp(name, h->where.name) != 0) {
            continue;
        }
        relay.id = h->node.hash;
        relay.host = &h->where;
        relay.heard = is_heard(sched, h);
        result.relays = relays;
        result.n_relays = 1;
        TRY(pb_pack(&result.base, out));
        most--;
    }
    return OK;
}

enum err scheduler_hosts_save(struct scheduler *sched, struct buf *out)
{
    if (!sched->hosts.changed) {
        return ERR_NOTFOUND;
    }
    TRY(relay_hosts_pack(sched, "", RELAY_HOSTS_MAX, out));
    sched->hosts.changed = false;
    return OK;
}

/* The relays count as heard until they have had time to find the node again. */
enum err scheduler_hosts_load(struct scheduler *sched, struct slice saved, struct scheduler_time now)
{
    ProtobufCMessage *message;
    SCOPED_ARENA(arena, ARENA_BYTES);
    sched->now = now;
    TRY(pb_unpack(&pb__read_queue_relays_result__descriptor, saved, &arena, &message));
    const Pb__ReadQueueRelaysResult *list = (const Pb__ReadQueueRelaysResult *)message;
    for (size_t i = list->n_relays; i-- > 0;) {
        const Pb__QueueRelay *relay = list->relays[i];
        struct relay_host *h;
        if (relay->host == NULL || host_find(sched, relay->id) != NULL) {
            return ERR_INVAL;
        }
        TRY(host_add(sched, relay->id, relay->host, &h));
        h->heard_until_ms = now.mono_ms + HEARD_MS_MAX;
    }
    return OK;
}
