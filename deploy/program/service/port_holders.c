#include "deploy/program/service/port_holders.h"

#include <arpa/inet.h>
#include <linux/inet_diag.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <unistd.h>

#include "deploy/config/config_keys.h"
#include "deploy/program/service/monitor.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define DUMP_BYTES_MAX 32768
#define HOLDER_BYTES_MAX 1024

/* One address of a key. */
struct wanted_port {
    uint16_t port;
    int family;     /* AF_UNSPEC: "*", or a name */
    uint32_t ip[4]; /* zeros: every address */
};

/* "127.0.0.1:25", "[::]:25", "*:25", also behind "tcp://". */
static bool wanted_parse(struct slice text, struct wanted_port *out)
{
    char host[INET6_ADDRSTRLEN] = "";
    uint64_t port;
    if (slice_istarts_with(text, "tcp://")) {
        text = slice_sub(text, strlen("tcp://"), text.n);
    }
    const uint8_t *colon = memrchr(text.p, ':', text.n);
    if (colon == NULL) {
        return false;
    }
    size_t n = (size_t)(colon - text.p);
    if (slice_u64(slice_sub(text, n + 1, text.n), &port) != OK || port > UINT16_MAX) {
        return false;
    }
    size_t bracket = text.p[0] == '[';
    struct slice name = slice_sub(text, bracket, n - bracket);
    snprintf(host, sizeof(host), "%.*s", (int)name.n, (const char *)name.p);
    *out = (struct wanted_port){.port = (uint16_t)port, .family = AF_UNSPEC};
    if (inet_pton(AF_INET, host, out->ip) == 1) {
        out->family = AF_INET;
    } else if (inet_pton(AF_INET6, host, out->ip) == 1) {
        out->family = AF_INET6;
    }
    return true;
}

/* --- the kernel's list --- */

/* Copies the attribute's value if the message has it. */
static void attribute_get(struct slice attributes, uint16_t type, void *out, size_t n)
{
    struct rtattr a;
    while (attributes.n >= sizeof(a)) {
        memcpy(&a, attributes.p, sizeof(a));
        if (a.rta_len < sizeof(a) || a.rta_len > attributes.n) {
            return;
        }
        if (a.rta_type == type && a.rta_len >= sizeof(a) + n) {
            memcpy(out, attributes.p + sizeof(a), n);
        }
        attributes = slice_sub(attributes, RTA_ALIGN(a.rta_len), attributes.n);
    }
}

static bool listener_is_in_the_way(const struct wanted_port *w, const struct inet_diag_msg *m, struct slice attributes)
{
    static const uint32_t any[4];
    uint8_t v6_only = 0;
    bool theirs_any = memcmp(m->id.idiag_src, any, sizeof(any)) == 0;
    if (ntohs(m->id.idiag_sport) != w->port) {
        return false;
    }
    if (w->family == m->idiag_family) {
        return theirs_any || memcmp(w->ip, any, sizeof(any)) == 0 || memcmp(w->ip, m->id.idiag_src, sizeof(any)) == 0;
    }
    attribute_get(attributes, INET_DIAG_SKV6ONLY, &v6_only, sizeof(v6_only));
    return w->family == AF_UNSPEC || (w->family == AF_INET && theirs_any && v6_only == 0);
}

static bool message_take(const struct wanted_port *w, struct slice body, struct socket_owner *out)
{
    struct inet_diag_msg m;
    if (body.n < sizeof(m)) {
        return false;
    }
    memcpy(&m, body.p, sizeof(m));
    struct slice attributes = slice_sub(body, sizeof(m), body.n);
    if (!listener_is_in_the_way(w, &m, attributes)) {
        return false;
    }
    *out = (struct socket_owner){.uid = m.idiag_uid, .inode = m.idiag_inode};
    attribute_get(attributes, INET_DIAG_CGROUP_ID, &out->cgroup, sizeof(out->cgroup));
    return true;
}

static bool dump_search(int fd, const struct wanted_port *w, struct socket_owner *out)
{
    uint8_t part[DUMP_BYTES_MAX];
    struct nlmsghdr head;
    ssize_t n;
    while ((n = recv(fd, part, sizeof(part), 0)) > 0) {
        for (struct slice rest = slice_make(part, (size_t)n); rest.n >= sizeof(head);) {
            memcpy(&head, rest.p, sizeof(head));
            if (head.nlmsg_type != SOCK_DIAG_BY_FAMILY || head.nlmsg_len < sizeof(head)) { /* the end, or an error */
                return false;
            }
            if (message_take(w, slice_sub(rest, sizeof(head), head.nlmsg_len), out)) {
                return true;
            }
            rest = slice_sub(rest, NLMSG_ALIGN(head.nlmsg_len), rest.n);
        }
    }
    return false;
}

static bool holder_find(uint8_t family, const struct wanted_port *w, struct socket_owner *out)
{
    const struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 body;
    } request = {
        {.nlmsg_len = sizeof(request), .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
        {.sdiag_family = family, .sdiag_protocol = IPPROTO_TCP, .idiag_states = 1U << TCP_LISTEN}};
    int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    if (fd < 0) {
        return false;
    }
    bool found = send(fd, &request, sizeof(request), 0) == (ssize_t)sizeof(request) && dump_search(fd, w, out);
    (void)close(fd);
    return found;
}

/* --- the keys --- */

static bool key_listens(const char *key)
{
    return strstr(key, "listen") != NULL || strcmp(key, "storage.publish") == 0 || strcmp(key, "storage.admin") == 0;
}

static enum role_ports key_ports(struct slice key)
{
    if (slice_istarts_with(key, "storage.") || slice_istarts_with(key, "cluster.")) {
        return PORTS_STORAGE;
    }
    if (slice_istarts_with(key, "api.")) {
        return PORTS_API;
    }
    return PORTS_FRONTEND;
}

/* A program mostly has several ports, and is described once. *io_last is the holder of the port before. */
static void holder_tell(const struct socket_owner *owner, struct buf *io_last, struct buf *why)
{
    SCOPED_BUF(holder, HOLDER_BYTES_MAX);
    monitor_describe(owner, &holder);
    if (slice_eq(buf_slice(&holder), buf_slice(io_last))) {
        (void)!buf_append_str(why, "likewise");
        return;
    }
    (void)!buf_printf(why, "is held by %.*s", (int)holder.len, (const char *)buf_slice(&holder).p);
    buf_reset(io_last);
    (void)!buf_append_slice(io_last, buf_slice(&holder));
}

static void key_explain(const char *key, struct slice addresses, struct buf *io_last, struct buf *why)
{
    while (addresses.n > 0) {
        struct wanted_port w;
        struct socket_owner owner;
        if (wanted_parse(piece_take(&addresses, ','), &w) &&
            (holder_find(AF_INET, &w, &owner) || holder_find(AF_INET6, &w, &owner))) {
            (void)!buf_printf(why, "; port %u (%s) ", w.port, key);
            holder_tell(&owner, io_last, why);
        }
    }
}

void port_holders_explain(const struct config *c, unsigned ports, struct buf *why)
{
    static const char in_use[] = " in use"; /* in libc's words and in nng's */
    size_t before = why->len;
    SCOPED_BUF(last, HOLDER_BYTES_MAX);
    if (before == 0 || memmem(buf_slice(why).p, before, in_use, strlen(in_use)) == NULL) {
        return;
    }
    for (const struct config_key *k = config_keys; k < config_keys + config_keys_n; k++) {
        if (k->kind == CONFIG_STR && key_listens(k->key) && (key_ports(slice_str(k->key)) & ports) != 0) {
            key_explain(k->key, slice_str(config_text(c, k)), &last, why);
        }
    }
    if (why->len == before) {
        (void)!buf_append_str(why, "; `sudo ss -ltnp` shows which program has the port");
    }
}
