#include "deploy/config/open_ports.h"

#include <arpa/inet.h>
#include <string.h>

#include "proto/base/explain.h"
#include "proto/base/log.h"

#define HOST_BYTES_MAX 64 /* longer ones are names */

/* The host of scheme://host:port or host:port. */
static bool host_of(const char *address, char out[HOST_BYTES_MAX])
{
    const char *end = address + strcspn(address, ", ");
    const char *scheme = strstr(address, "://");
    const char *host = scheme != NULL && scheme < end ? scheme + 3 : address;
    if (*host == '[') {
        host++;
        end = memchr(host, ']', (size_t)(end - host));
    } else {
        for (const char *p = end; p > host; p--) {
            if (*p == ':') {
                end = p;
                break;
            }
        }
    }
    if (end == NULL || (size_t)(end - host) >= HOST_BYTES_MAX) {
        return false;
    }
    memcpy(out, host, (size_t)(end - host));
    out[end - host] = '\0';
    return true;
}

bool open_ports_loopback(const char *address)
{
    char host[HOST_BYTES_MAX];
    struct in_addr v4;
    struct in6_addr v6;
    if (!host_of(address, host)) {
        return false;
    }
    if (inet_pton(AF_INET, host, &v4) == 1) {
        return ntohl(v4.s_addr) >> 24 == 127;
    }
    if (inet_pton(AF_INET6, host, &v6) == 1) {
        return IN6_IS_ADDR_LOOPBACK(&v6);
    }
    return strcmp(host, "localhost") == 0;
}

const char *open_ports_find(const char *list, size_t *out_bytes)
{
    for (const char *p = list + strspn(list, ", "); *p != '\0'; p += strspn(p, ", ")) {
        size_t n = strcspn(p, ", ");
        if (!open_ports_loopback(p)) {
            *out_bytes = n;
            return p;
        }
        p += n;
    }
    return NULL;
}

static const char *find_in(const char *const *lists, size_t n, size_t *out_bytes)
{
    const char *found = NULL;
    for (size_t i = 0; found == NULL && i < n; i++) {
        found = open_ports_find(lists[i], out_bytes);
    }
    return found;
}

enum err open_ports_storage(const struct config *c, struct buf *why)
{
    const char *const lists[] = {c->storage_listen, c->storage_publish, c->cluster_peer_listen};
    size_t n = 0;
    const char *open = find_in(lists, sizeof(lists) / sizeof(lists[0]), &n);
    if (open == NULL || c->cluster_certificate[0] != '\0' || c->cluster_plain) {
        return OK;
    }
    return EXPLAIN(why, ERR_PERM,
                   "%.*s: a storage port beyond loopback needs cluster.certificate; if the network is trusted, you can "
                   "set cluster.plain = true instead",
                   (int)n, open);
}

bool open_ports_logins_need_tls(const struct config *c)
{
    const char *const lists[] = {c->submission_listen,
                                 c->submissions_listen,
                                 c->submission_proxy_listen,
                                 c->submissions_proxy_listen,
                                 c->pop3_listen,
                                 c->pop3s_listen,
                                 c->pop3_proxy_listen,
                                 c->pop3s_proxy_listen,
                                 c->imap_listen,
                                 c->imaps_listen,
                                 c->imap_proxy_listen,
                                 c->imaps_proxy_listen,
                                 c->managesieve_listen,
                                 c->managesieve_proxy_listen};
    bool offered = false;
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        offered = offered || lists[i][0] != '\0';
    }
    return offered && !c->insecure_auth;
}

void open_ports_frontend(const struct config *c)
{
    const char *const lists[] = {
        c->submission_listen,       c->pop3_listen,       c->imap_listen,       c->managesieve_listen,
        c->submission_proxy_listen, c->pop3_proxy_listen, c->imap_proxy_listen, c->managesieve_proxy_listen};
    size_t n = 0;
    if (!c->insecure_auth) {
        return;
    }
    const char *open = find_in(lists, sizeof(lists) / sizeof(lists[0]), &n);
    if (open != NULL) {
        log_warn("auth.insecure", "passwords are accepted without TLS from other machines",
                 LOG_SLICE("address", slice_make(open, n)), LOG_STR("remedy", "auth.insecure = false"));
    }
}
