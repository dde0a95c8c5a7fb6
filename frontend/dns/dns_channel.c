#include "frontend/dns/dns_channel.h"

/* Later versions of c-ares deprecate the only calls that 1.18 has. */
#define CARES_NO_DEPRECATED
#include <ares.h>
#include <errno.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "frontend/dns/dns_direct.h"
#include "frontend/dns/dns_packet.h"
#include "frontend/dns/dns_probe.h"
#include "frontend/dns/endpoint.h"
#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/rng.h"

#define QUESTIONS_MAX 32768 /* half of the ids that there are */
#define HOST_ADDRESSES_MAX 64
#define TICK_MS 50 /* how often timeouts are looked for while questions are open */
#define FAILING_TICK_MS 1000

/* Later versions of c-ares shorten the wait for a server that has been fast, as a cache is until it misses. So c-ares
 * gets tries enough, and the deadline is kept here. */
#define TRIES 6

/* A burst would overflow the buffers of UDP sockets, so only this many questions are open and recent. Those that take
 * longer wait for distant servers, and must not hold up the others. */
#define RECENT_MAX 64
#define RECENT_MS 100

#define TTL_S_MIN 1 /* also of failures */
#define TTL_S_MAX 3600
#define NEGATIVE_TTL_S_MAX 300
#define HOST_TTL_S 10 /* /etc/hosts has no TTL, and a service's pods come and go */

METRIC_COUNTER(metric_questions, "pillarbox_dns_questions_total",
               "Number of DNS look-ups that the cache could not answer.");
METRIC_COUNTER(metric_failures, "pillarbox_dns_failures_total", "Number of DNS look-ups that timed out or failed.");

struct dns_channel {
    ares_channel ares;
    struct dns_direct direct;
    int epoll_fd, wake_fd;
    uint64_t timeout_ms;
    bool trust_ad;
    struct list waiting; /* questions with an item, the oldest first */
    size_t n_questions;  /* that c-ares or `direct` has, also past their deadline */
    bool probes;
    bool failed; /* a look-up has, in this turn */
    struct dns_probe probe;
};

/* --- answers --- */

static void question_end(struct dns_question *q, enum err result)
{
    if (result != OK) {
        metric_inc(&metric_failures);
    }
    q->channel->failed |= result == ERR_UNAVAILABLE || result == ERR_TIMEOUT;
    list_remove(&q->node);
    q->item->ttl_ms = u64_max(q->item->ttl_ms, TTL_S_MIN * 1000);
    lookup_cache_fill(q->item, result);
    q->item = NULL;
}

static void question_free(struct dns_question *q)
{
    q->channel->n_questions--;
    mem_free(q);
}

static enum err status_error(int status)
{
    switch (status) {
    case ARES_SUCCESS:
        return OK;
    case ARES_ETIMEOUT:
        return ERR_TIMEOUT;
    case ARES_EDESTRUCTION:
        return ERR_SHUTDOWN;
    default:
        return ERR_UNAVAILABLE;
    }
}

static enum err keep_answer(struct lookup_cache_item *item, const struct dns_answer *a)
{
    item->value = arena_dup(&item->arena, a, sizeof(*a));
    TRY_ALLOC(item->value);
    uint32_t ttl_s = u32_min(a->ttl_s, TTL_S_MAX);
    if (a->n_records == 0) {
        ttl_s = u32_min(ttl_s, NEGATIVE_TTL_S_MAX);
    }
    item->ttl_ms = (uint64_t)ttl_s * 1000;
    return OK;
}

static enum err keep_packet(struct dns_question *q, enum err result, struct slice packet)
{
    struct dns_answer a;
    TRY(result);
    TRY(dns_packet_parse(packet, q->type, &q->item->arena, &a));
    a.secure = a.secure && q->channel->trust_ad;
    if (q->channel->probes && a.n_records > 0) {
        dns_probe_note_records();
    }
    return keep_answer(q->item, &a);
}

static void on_reply(void *question, enum err result, struct slice packet)
{
    struct dns_question *q = question;
    if (q->item != NULL) {
        question_end(q, keep_packet(q, result, packet));
    }
    question_free(q);
}

static void on_packet(void *arg, int status, int timeouts, unsigned char *packet, int length)
{
    (void)timeouts;
    on_reply(arg, status_error(status), slice_make(packet, (size_t)length));
}

static struct slice address_bytes(const struct ares_addrinfo_node *node)
{
    const void *address = node->ai_addr;
    if (node->ai_family == AF_INET6) {
        return slice_make(&((const struct sockaddr_in6 *)address)->sin6_addr, 16);
    }
    return slice_make(&((const struct sockaddr_in *)address)->sin_addr, 4);
}

static enum err keep_addresses(struct dns_question *q, int status, const struct ares_addrinfo *info)
{
    struct arena *arena = &q->item->arena;
    struct dns_answer a = {.name = arena_strdup(arena, q->name),
                           .no_name = status == ARES_ENOTFOUND,
                           .records = arena_calloc(arena, HOST_ADDRESSES_MAX, sizeof(*a.records))};
    if (a.name == NULL || a.records == NULL) {
        return ERR_NOMEM;
    }
    if (a.no_name || status == ARES_ENODATA) {
        return keep_answer(q->item, &a);
    }
    TRY(status_error(status));
    for (struct ares_addrinfo_node *n = info->nodes; n != NULL && a.n_records < HOST_ADDRESSES_MAX; n = n->ai_next) {
        TRY(dns_record_set(&a.records[a.n_records++], address_bytes(n), arena));
    }
    a.ttl_s = HOST_TTL_S;
    return keep_answer(q->item, &a);
}

static void on_addresses(void *arg, int status, int timeouts, struct ares_addrinfo *info)
{
    struct dns_question *q = arg;
    (void)timeouts;
    if (q->item != NULL) {
        question_end(q, keep_addresses(q, status, info));
    }
    if (info != NULL) {
        ares_freeaddrinfo(info);
    }
    question_free(q);
}

/* --- whether the resolver is broken --- */

static void on_validated_root(void *probe, int status, int timeouts, unsigned char *packet, int length)
{
    (void)timeouts, (void)packet, (void)length;
    dns_probe_ended(probe, true, status == ARES_SUCCESS);
}

static void on_unvalidated_root(void *probe, int status, int timeouts, unsigned char *packet, int length)
{
    (void)timeouts, (void)packet, (void)length;
    dns_probe_ended(probe, false, status == ARES_SUCCESS);
}

static void root_query(struct dns_channel *c, bool validated)
{
    uint8_t packet[DNS_QUERY_BYTES_MAX];
    size_t n = dns_packet_root_query((uint16_t)rng_u64(rng_system()), validated, packet);
    ares_send(c->ares, packet, (int)n, validated ? on_validated_root : on_unvalidated_root, &c->probe);
}

static void probe_turn(struct dns_channel *c)
{
    uint64_t now_ms = clock_mono_ms(clock_system());
    c->probe.missed = c->probe.missed || c->failed;
    if ((c->failed || c->probe.failing) && dns_probe_begin(&c->probe, now_ms, c->timeout_ms)) {
        root_query(c, true);
        root_query(c, false);
    }
    c->failed = false;
    dns_probe_tick(&c->probe, now_ms);
}

/* --- asking and waiting --- */

bool dns_channel_has_room(const struct dns_channel *c)
{
    struct list *node = c->waiting.prev;
    for (unsigned i = 1; i < RECENT_MAX && node != &c->waiting; i++) {
        node = node->prev;
    }
    return node == &c->waiting ||
           LIST_ENTRY(node, struct dns_question, node)->sent_ms + RECENT_MS <= clock_mono_ms(clock_system());
}

void dns_channel_query(struct dns_channel *c, struct dns_question *q)
{
    metric_inc(&metric_questions);
    q->channel = c;
    q->sent_ms = clock_mono_ms(clock_system());
    list_push_back(&c->waiting, &q->node);
    if (++c->n_questions > QUESTIONS_MAX) {
        question_end(q, ERR_OVERLOAD);
        question_free(q);
    } else if (q->type == DNS_HOST) {
        const struct ares_addrinfo_hints hints = {.ai_flags = ARES_AI_NOSORT, .ai_family = AF_UNSPEC};
        ares_getaddrinfo(c->ares, q->name, NULL, &hints, on_addresses, q);
    } else if (!dns_name_askable(slice_str(q->name), DNS_HOST)) {
        dns_direct_query(&c->direct, q->name, q->type, q);
    } else {
        uint8_t packet[DNS_QUERY_BYTES_MAX];
        size_t n = dns_packet_query((uint16_t)rng_u64(rng_system()), q->name, q->type, packet);
        ares_send(c->ares, packet, (int)n, on_packet, q);
    }
}

static void on_socket(void *arg, ares_socket_t fd, int readable, int writable)
{
    const struct dns_channel *c = arg;
    struct epoll_event event = {.events = EPOLLIN, .data.fd = fd};
    if (writable) {
        event.events |= EPOLLOUT;
    }
    (void)epoll_ctl(c->epoll_fd, EPOLL_CTL_DEL, fd, NULL);
    if (readable || writable) {
        (void)epoll_ctl(c->epoll_fd, EPOLL_CTL_ADD, fd, &event); /* if it fails, the socket's questions time out */
    }
}

static void handle_event(struct dns_channel *c, const struct epoll_event *event)
{
    if (event->data.fd == c->wake_fd) {
        eventfd_t wakes;
        (void)eventfd_read(c->wake_fd, &wakes);
    } else if (dns_direct_ready(&c->direct, event->data.fd)) {
        return;
    } else if ((event->events & EPOLLOUT) != 0) {
        ares_process_fd(c->ares, event->data.fd, event->data.fd);
    } else {
        ares_process_fd(c->ares, event->data.fd, ARES_SOCKET_BAD);
    }
}

static void end_overdue(struct dns_channel *c)
{
    uint64_t now_ms = clock_mono_ms(clock_system());
    while (!list_empty(&c->waiting)) {
        struct dns_question *q = LIST_ENTRY(c->waiting.next, struct dns_question, node);
        if (q->sent_ms + c->timeout_ms > now_ms) {
            return;
        }
        question_end(q, ERR_TIMEOUT);
    }
}

void dns_channel_turn(struct dns_channel *c)
{
    struct epoll_event event;
    int wait_ms = -1;
    if (c->n_questions > 0 || c->probe.n_open > 0 || (c->probes && c->failed)) {
        wait_ms = TICK_MS;
    } else if (c->probe.failing) {
        wait_ms = FAILING_TICK_MS;
    }
    if (epoll_wait(c->epoll_fd, &event, 1, wait_ms) == 1) {
        handle_event(c, &event);
    }
    ares_process_fd(c->ares, ARES_SOCKET_BAD, ARES_SOCKET_BAD); /* sends again what is due */
    dns_direct_tick(&c->direct);
    end_overdue(c);
    if (c->probes) {
        probe_turn(c);
    }
}

void dns_channel_wake(struct dns_channel *c)
{
    (void)eventfd_write(c->wake_fd, 1);
}

/* --- opening --- */

static enum err server_parse(struct slice text, struct ares_addr_port_node *out)
{
    struct endpoint endpoint;
    struct ip ip;
    TRY(endpoint_parse(text, 53, &endpoint));
    TRY(ip_parse(endpoint.host, &ip));
    *out = (struct ares_addr_port_node){.family = AF_INET, .udp_port = endpoint.port, .tcp_port = endpoint.port};
    if (ip.v6) {
        out->family = AF_INET6;
    }
    memcpy(&out->addr, ip.bytes, sizeof(ip.bytes));
    return OK;
}

static enum err servers_set(struct dns_channel *c, struct slice list, struct buf *why)
{
    struct ares_addr_port_node servers[DNS_SERVERS_MAX];
    if (list.n == 0) {
        return OK;
    }
    for (size_t i = 0; list.n > 0; i++) {
        if (i == DNS_SERVERS_MAX || server_parse(piece_take(&list, ','), &servers[i]) != OK) {
            return EXPLAIN(why, ERR_INVAL,
                           "dns.servers must be a list of up to %d IP addresses, as in \"127.0.0.1:5353, ::1\"",
                           DNS_SERVERS_MAX);
        }
        if (i > 0) {
            servers[i - 1].next = &servers[i];
        }
    }
    return status_error(ares_set_servers_ports(c->ares, servers));
}

/* Gives `direct` the servers that c-ares has found. Returns whether all are on loopback. */
static bool servers_read(struct dns_channel *c)
{
    struct ares_addr_port_node *servers = NULL;
    bool all = ares_get_servers_ports(c->ares, &servers) == ARES_SUCCESS;
    for (const struct ares_addr_port_node *s = servers; s != NULL; s = s->next) {
        struct ip ip = {.v6 = s->family == AF_INET6};
        memcpy(ip.bytes, &s->addr, sizeof(ip.bytes));
        all = all && ip_is_loopback(&ip);
        if (c->direct.n_servers < DNS_SERVERS_MAX) {
            c->direct.servers[c->direct.n_servers++] =
                ip_socket_address(&ip, s->udp_port != 0 ? (uint16_t)s->udp_port : 53);
        }
    }
    ares_free_data(servers);
    return all;
}

static enum err library_start(struct dns_channel *c, struct buf *why)
{
    char file_then_dns[] = "fb";
    struct ares_options options = {.flags = ARES_FLAG_EDNS | ARES_FLAG_NOALIASES,
                                   .ednspsz = DNS_UDP_BYTES,
                                   .timeout = (int)(c->timeout_ms / TRIES + 1),
                                   .tries = TRIES,
                                   .lookups = file_then_dns,
                                   .sock_state_cb = on_socket,
                                   .sock_state_cb_data = c};
    int given = ARES_OPT_FLAGS | ARES_OPT_EDNSPSZ | ARES_OPT_TIMEOUTMS | ARES_OPT_TRIES | ARES_OPT_LOOKUPS |
                ARES_OPT_SOCK_STATE_CB | ARES_OPT_NOROTATE;
#ifdef ARES_OPT_QUERY_CACHE
    given |= ARES_OPT_QUERY_CACHE; /* with a TTL of zero: its cache has no bound */
#endif
    int status = ares_init_options(&c->ares, &options, given);
    if (status != ARES_SUCCESS) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), "the DNS client cannot start: %s", ares_strerror(status));
    }
    return OK;
}

static enum err channel_start(struct dns_channel *c, const struct dns_config *cfg, struct buf *why)
{
    c->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    c->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    struct epoll_event event = {.events = EPOLLIN, .data.fd = c->wake_fd};
    if (c->epoll_fd < 0 || c->wake_fd < 0 || epoll_ctl(c->epoll_fd, EPOLL_CTL_ADD, c->wake_fd, &event) != 0) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), "the DNS client cannot start: %s", strerror(errno));
    }
    TRY(library_start(c, why));
    TRY(servers_set(c, slice_str(cfg->servers), why));
    c->direct.epoll_fd = c->epoll_fd;
    bool on_loopback = servers_read(c);
    c->trust_ad = cfg->trust_ad == DNS_TRUST_ALWAYS || (cfg->trust_ad == DNS_TRUST_LOOPBACK && on_loopback);
    return OK;
}

enum err dns_channel_open(const struct dns_config *cfg, struct dns_channel **out, struct buf *why)
{
    struct dns_channel *c = mem_zalloc(sizeof(*c));
    TRY_ALLOC(c);
    c->timeout_ms = cfg->timeout_ms;
    c->probes = cfg->probes;
    list_init(&c->waiting);
    c->direct = (struct dns_direct){.timeout_ms = cfg->timeout_ms, .done = on_reply};
    list_init(&c->direct.open);
    enum err e = channel_start(c, cfg, why);
    if (e != OK) {
        dns_channel_close(c);
        return e;
    }
    metric_register(&metric_questions);
    metric_register(&metric_failures);
    *out = c;
    return OK;
}

void dns_channel_close(struct dns_channel *c)
{
    dns_direct_fini(&c->direct);
    if (c->ares != NULL) {
        ares_destroy(c->ares);
    }
    close(c->wake_fd);
    close(c->epoll_fd);
    mem_free(c);
}
