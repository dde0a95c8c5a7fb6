#include "deploy/admin/survey/survey.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <unistd.h>

#include "deploy/admin/survey/direct_call.h"
#include "deploy/config/connections/kubernetes.h"
#include "deploy/config/open_ports.h"
#include "proto/base/explain.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/base/thread.h"

#define SEEDS_MAX 23
#define PODS_MAX 24 /* that are asked: the first ones */
#define OWN 0

_Static_assert(1 + SEEDS_MAX + PODS_MAX + SURVEY_CALLERS_MAX <= JOIN_ASKED_MAX, "all addresses fit into a survey");

struct target {
    char url[CLUSTER_ADDRESS_BYTES_MAX];
    char answered_as[CLUSTER_ADDRESS_BYTES_MAX];
    struct rpc_client *client; /* NULL: not open */
    bool unusable;             /* the address is none, which has been logged */
    bool listed;
};

struct survey {
    const struct config *cfg;
    const struct rpc_tls *tls;
    struct cluster_addresses self;
    size_t n_fixed;    /* the own address and the seeds; they are the first targets */
    size_t first_seed; /* JOIN_NOBODY */
    bool own_is_seed;
    uint32_t pods; /* as Kubernetes last said */
    bool told_of_no_ca;
    struct buf pods_why;
    size_t n;
    struct target targets[JOIN_ASKED_MAX];
};

/* --- whom to ask --- */

static void target_close(struct target *t)
{
    if (t->client != NULL) {
        rpc_client_close(t->client);
        t->client = NULL;
    }
}

/* Returns the target's index. The connection of the last survey is kept if it had the same address there. */
static size_t target_add(struct survey *s, const char *url)
{
    for (size_t i = 0; i < s->n; i++) {
        if (strcmp(s->targets[i].url, url) == 0) {
            return i;
        }
    }
    struct target *t = &s->targets[s->n];
    if (strcmp(t->url, url) != 0) {
        target_close(t);
        *t = (struct target){.client = NULL};
        snprintf(t->url, sizeof(t->url), "%s", url);
    }
    t->listed = false;
    return s->n++;
}

static enum err seeds_add(struct survey *s, struct buf *why)
{
    const char *p = s->cfg->cluster_seeds;
    for (size_t count = 0; *(p += strspn(p, ", ")) != '\0'; count++) {
        char url[CLUSTER_ADDRESS_BYTES_MAX];
        size_t n = strcspn(p, ", ");
        if (count == SEEDS_MAX || n >= sizeof(url)) {
            return EXPLAIN(why, ERR_LIMIT, "cluster.seeds must list at most %d addresses, each of at most %zu bytes",
                           SEEDS_MAX, sizeof(url) - 1);
        }
        snprintf(url, sizeof(url), "%.*s", (int)n, p);
        size_t i = target_add(s, url);
        s->targets[i].listed = true;
        if (count == 0) {
            s->first_seed = i;
        }
        p += n;
    }
    s->n_fixed = s->n;
    s->own_is_seed = s->targets[OWN].listed;
    return OK;
}

static bool pod_has_name(const struct survey *s, uint32_t ordinal)
{
    char url[CLUSTER_ADDRESS_BYTES_MAX];
    char host[CLUSTER_ADDRESS_BYTES_MAX];
    struct addrinfo *found;
    if (kubernetes_address(s->cfg, s->self.rpc, ordinal, url, sizeof(url)) != OK) {
        return false;
    }
    if (sscanf(url, "ipc://%255s", host) == 1) {
        return access(host, F_OK) == 0;
    }
    if (sscanf(url, "tcp://%255[^:]", host) != 1 || getaddrinfo(host, NULL, NULL, &found) != 0) {
        return false;
    }
    freeaddrinfo(found);
    return true;
}

/* Where Kubernetes can never be asked, the pods are this one, the seeds, and for the founder the next ones that have a
 * name. */
static uint32_t pods_guess(struct survey *s, const struct join_survey *own)
{
    uint32_t pods = 0;
    uint32_t ordinal;
    if (!s->told_of_no_ca) {
        s->told_of_no_ca = true;
        log_warn("cluster.pods_unknown",
                 "cannot read the number of storage pods from Kubernetes, so the number is inferred from the "
                 "configured seed addresses and the pod names",
                 LOG_SLICE("why", buf_slice(&s->pods_why)));
    }
    for (size_t i = 0; i < s->n_fixed; i++) {
        if (kubernetes_ordinal(s->cfg, s->targets[i].url, &ordinal)) {
            pods = (uint32_t)u64_max(pods, u64_min(ordinal, UINT32_MAX - 1) + 1);
        }
    }
    while (own->first && own->disk != JOIN_DISK_MEMBER && pods < PODS_MAX && pod_has_name(s, pods)) {
        pods++;
    }
    return pods;
}

static enum err pods_count(struct survey *s, const bool *stopped, const struct join_survey *own)
{
    struct kubernetes_scale scale;
    buf_reset(&s->pods_why);
    enum err e = kubernetes_scale_get(s->cfg, stopped, &scale, &s->pods_why);
    if (e == ERR_UNSUPPORTED && s->first_seed != JOIN_NOBODY) {
        s->pods = pods_guess(s, own);
        return OK;
    }
    TRY(e);
    s->pods = scale.replicas;
    return OK;
}

/* While Kubernetes is silent the pods of its last answer are asked: they may have a cluster to join. */
static enum err pods_add(struct survey *s)
{
    for (uint32_t i = 0; i < s->pods && i < PODS_MAX; i++) {
        char url[CLUSTER_ADDRESS_BYTES_MAX];
        if (kubernetes_address(s->cfg, s->self.rpc, i, url, sizeof(url)) != OK) {
            return EXPLAIN(&s->pods_why, ERR_LIMIT,
                           "cannot contact storage pod %u, because the pod's address cannot be derived from this "
                           "node's RPC address",
                           i);
        }
        s->targets[target_add(s, url)].listed = true;
    }
    return OK;
}

static void pods_take(struct survey *s, const struct survey_request *r, struct join_survey *io)
{
    uint32_t ordinal;
    if (!kubernetes_ordinal(s->cfg, s->self.rpc, &ordinal)) {
        io->pods = JOIN_PODS_UNUSED;
        return;
    }
    io->first = ordinal == 0;
    io->pods = JOIN_PODS_NOT_ASKED;
    if (r->pods || (s->first_seed == JOIN_NOBODY && s->pods == 0)) {
        io->pods = pods_count(s, r->stopped, io) == OK ? JOIN_PODS_KNOWN : JOIN_PODS_UNKNOWN;
    }
    io->leaving = io->pods == JOIN_PODS_KNOWN && ordinal >= s->pods;
    if ((r->pods || s->first_seed == JOIN_NOBODY) && pods_add(s) != OK) {
        io->pods = JOIN_PODS_UNKNOWN;
    }
}

static void targets_list(struct survey *s, const struct survey_request *r, struct join_survey *io)
{
    const size_t before = s->n;
    s->n = s->n_fixed;
    s->targets[OWN].listed = s->own_is_seed;
    pods_take(s, r, io);
    for (size_t i = 0; r->callers != NULL && i < r->callers->n; i++) {
        (void)target_add(s, r->callers->rpc[i]);
    }
    for (size_t i = s->n; i < before; i++) {
        target_close(&s->targets[i]);
    }
}

/* --- answers --- */

/* No name service has a say in where such an address leads, so its spelling does not matter. */
static bool is_numeric(const char *url)
{
    char host[INET_ADDRSTRLEN + 1];
    struct in_addr v4;
    if (sscanf(url, "tcp://%16[^:]", host) != 1) {
        return false;
    }
    return host[0] == '[' || inet_pton(AF_INET, host, &v4) == 1 || open_ports_loopback(url);
}

static enum join_state state_of(const Pb__ReadMapResult *map)
{
    static const enum join_state states[] = {[PB__NODE_WAITING__STATE__EMPTY] = JOIN_EMPTY,
                                             [PB__NODE_WAITING__STATE__JOINING] = JOIN_JOINING,
                                             [PB__NODE_WAITING__STATE__RESTORING] = JOIN_RESTORING,
                                             [PB__NODE_WAITING__STATE__FOREIGN] = JOIN_FOREIGN};
    const size_t state = (size_t)map->waiting->state;
    if (state >= sizeof(states) / sizeof(states[0]) || map->waiting->run.len != sizeof(struct u128)) {
        return JOIN_SILENT;
    }
    return states[state];
}

static void waiting_read(struct target *t, const Pb__ReadMapResult *map, struct join_answer *out)
{
    out->state = state_of(map);
    if (out->state != JOIN_SILENT) {
        snprintf(t->answered_as, sizeof(t->answered_as), "%s", map->waiting->rpc);
        out->named = strcmp(t->url, map->waiting->rpc) == 0 || is_numeric(t->url);
        out->first = map->waiting->first;
        memcpy(out->run.b, map->waiting->run.data, sizeof(out->run.b));
    }
}

/* A row that was removed long ago may have left the table (storage/directory/nodes.h). */
static bool is_removed(const Pb__ReadMapResult *map, struct node_id node)
{
    for (size_t i = 0; i < map->n_nodes; i++) {
        if (map->nodes[i]->node == node.v) {
            return map->nodes[i]->removed;
        }
    }
    return node.v > 1 && map->n_nodes > 0 && node.v < map->nodes[map->n_nodes - 1]->node;
}

static void member_read(const struct cluster_addresses *self, const Pb__ReadMapResult *map, struct join_answer *out)
{
    const uint64_t leader = map->n_leaders > 0 ? map->leaders[0] : 0;
    out->state = JOIN_MEMBER;
    out->leads = leader == map->node;
    for (size_t i = 0; i < map->n_nodes; i++) {
        const Pb__NodeRow *row = map->nodes[i];
        out->led = out->led || row->node == leader;
        if (!row->removed && strcmp(row->peer, self->peer) == 0) {
            out->holder.v = row->node;
            out->holder_here = row->rpc[0] == '\0' || strcmp(row->rpc, self->rpc) == 0;
        }
    }
    out->up = map->members_up;
    for (size_t i = 0; i < map->n_states; i++) {
        out->up += map->members_up == 0 && !map->states[i]->down; /* an older node gives all states instead */
        out->holder_down = out->holder_down || (map->states[i]->node == out->holder.v && map->states[i]->down);
    }
}

/* --- asking --- */

struct question {
    const struct survey *survey;
    const struct join_survey *requester;
    bool by_ctl;
    struct target *target;
    struct join_answer *answer;
    pthread_t thread;
    bool threaded;
};

static enum err question_ask(const struct question *q)
{
    struct cluster_addresses self = q->survey->self;
    Pb__ReadMap request = PB__READ_MAP__INIT;
    const Pb__ReadMapResult *map;
    SCOPED_ARENA(arena, DIRECT_MAP_BYTES);
    Pb__MapAbout about = PB__MAP_ABOUT__INIT;
    about.node = q->requester->node.v;
    about.peer = self.peer;
    request.about = &about;
    request.survey = true;
    if (q->requester->disk == JOIN_DISK_MEMBER) {
        request.member_rpc = self.rpc;
    }
    TRY(direct_call_map(q->target->client, &request, &arena, &map));
    q->answer->node.v = map->node;
    if (map->cluster_id.len == sizeof(q->answer->cluster.b)) {
        memcpy(q->answer->cluster.b, map->cluster_id.data, sizeof(q->answer->cluster.b));
    }
    if (map->waiting != NULL) {
        waiting_read(q->target, map, q->answer);
    } else {
        member_read(&self, map, q->answer);
        q->answer->removed = is_removed(map, q->requester->node);
    }
    return OK;
}

/* A connection that stays silent, or leads to another node, may go to the pod's former IP address. */
static void *question_run(void *user)
{
    const struct question *q = user;
    struct target *t = q->target;
    if (t->client == NULL) {
        t->unusable = t->unusable || direct_call_open(t->url, q->survey->tls, q->by_ctl, &t->client) != OK;
    }
    if (t->unusable) {
        return NULL;
    }
    enum err e = question_ask(q);
    bool astray = t->answered_as[0] != '\0' && !q->answer->named;
    if (astray || (e == ERR_TIMEOUT && rpc_client_connected(t->client))) {
        target_close(t);
    }
    return NULL;
}

static void questions_ask(struct survey *s, const struct survey_request *r, struct join_survey *io)
{
    struct question all[JOIN_ASKED_MAX];
    const size_t from = r->own ? OWN : OWN + 1;
    for (size_t i = from; i < s->n; i++) {
        all[i] = (struct question){
            .survey = s, .requester = io, .by_ctl = r->by_ctl, .target = &s->targets[i], .answer = &io->answers[i]};
        all[i].threaded =
            thread_create("pb-survey", question_run, &all[i], &all[i].thread) == OK; /* else it is silent */
    }
    for (size_t i = from; i < s->n; i++) {
        if (all[i].threaded) {
            (void)pthread_join(all[i].thread, NULL);
        }
    }
}

void survey_take(struct survey *s, const struct survey_request *r, struct join_survey *io)
{
    targets_list(s, r, io);
    io->n = s->n;
    for (size_t i = 0; i < s->n; i++) {
        io->answers[i].listed = s->targets[i].listed;
        s->targets[i].answered_as[0] = '\0';
    }
    questions_ask(s, r, io);
    if (io->pods == JOIN_PODS_UNUSED && s->first_seed != JOIN_NOBODY) {
        const struct join_answer *a = &io->answers[s->first_seed];
        io->first = s->first_seed == OWN || (a->named && u128_eq(&a->run, &r->run));
    }
}

/* --- life --- */

static enum err survey_init(struct survey *s, struct buf *why)
{
    if (cluster_addresses(s->cfg, &s->self) != OK) {
        return EXPLAIN(why, ERR_LIMIT,
                       "an address of this node is too long: cluster.peer_address, cluster.rpc_address and "
                       "cluster.events_address must each have at most %d bytes; where one of these keys is empty, the "
                       "limit applies to the corresponding listen address",
                       CLUSTER_ADDRESS_BYTES_MAX - 1);
    }
    (void)target_add(s, s->self.rpc);
    return seeds_add(s, why);
}

enum err survey_open(const struct config *c, const struct rpc_tls *tls, struct survey **out, struct buf *why)
{
    struct survey *s = mem_zalloc(sizeof(*s));
    TRY_ALLOC(s);
    s->cfg = c;
    s->tls = tls;
    s->first_seed = JOIN_NOBODY;
    buf_init(&s->pods_why, 4096);
    enum err e = survey_init(s, why);
    if (e != OK) {
        survey_close(s);
        return e;
    }
    *out = s;
    return OK;
}

void survey_close(struct survey *s)
{
    if (s == NULL) {
        return;
    }
    for (size_t i = 0; i < s->n; i++) {
        target_close(&s->targets[i]);
    }
    buf_fini(&s->pods_why);
    mem_free(s);
}

const char *survey_url(const struct survey *s, size_t i)
{
    return s->targets[i].url;
}

const char *survey_answered_as(const struct survey *s, size_t i)
{
    return s->targets[i].answered_as;
}

struct rpc_client *survey_client(const struct survey *s, size_t i)
{
    return s->targets[i].client;
}

struct slice survey_pods_why(const struct survey *s)
{
    return buf_slice(&s->pods_why);
}
