#include "deploy/program/roles/listeners.h"

#include <stdio.h>
#include <string.h>

#include "deploy/config/config_keys.h"
#include "proto/base/explain.h"
#include "proto/base/scope.h"

#define PLACES_MAX 64
#define PLACE_BYTES_MAX 100
#define REASON_BYTES_MAX 1024

struct places {
    struct server_place list[PLACES_MAX];
    char text[PLACES_MAX][PLACE_BYTES_MAX];
    size_t n;
};

static bool is_for_balancers(const char *key)
{
    const char *dot = strchr(key, '.');
    return dot != NULL && strcmp(dot, ".proxy_listen") == 0;
}

/* storage.listen and similar keys are urls of the RPC, and not checked here. */
static bool is_listener(const char *key)
{
    const char *dot = strchr(key, '.');
    return is_for_balancers(key) || (dot != NULL && strcmp(dot, ".listen") == 0 && strcmp(key, "storage.listen") != 0);
}

/* The addresses of a list, separated by commas. */
static enum err places_add(struct places *p, const char *key, const char *list, struct buf *why)
{
    for (const char *at = list + strspn(list, ", "); *at != '\0'; at += strspn(at, ", ")) {
        size_t n = strcspn(at, ", ");
        if (n >= PLACE_BYTES_MAX) {
            TRY(buf_printf(why, "%s: an address is too long; each address must be shorter than %d bytes\n", key,
                           PLACE_BYTES_MAX));
            return ERR_INVAL;
        }
        if (p->n == PLACES_MAX) {
            TRY(buf_printf(why, "%s: too many addresses; all listeners together may have at most %d\n", key,
                           PLACES_MAX));
            return ERR_INVAL;
        }
        snprintf(p->text[p->n], PLACE_BYTES_MAX, "%.*s", (int)n, at);
        p->list[p->n] = (struct server_place){.owner = key, .address = p->text[p->n]};
        p->n++;
        at += n;
    }
    return OK;
}

static enum err networks_of_key(const char *key, const char *list, struct networks *out, struct buf *why)
{
    SCOPED_BUF(reason, REASON_BYTES_MAX);
    if (networks_parse(list, out, &reason) != OK) {
        return EXPLAIN(why, ERR_INVAL, "%s: %.*s\n", key, (int)reason.len, (const char *)buf_slice(&reason).p);
    }
    return OK;
}

enum err listeners_balancers(const struct config *c, struct networks *out, struct buf *why)
{
    return networks_of_key("proxy.networks", c->proxy_networks, out, why);
}

bool listeners_is_balancer(const void *balancers, const struct sockaddr_storage *peer)
{
    struct network_address address = network_address_of(peer);
    return networks_have(balancers, &address);
}

enum err listeners_io_backend(const struct config *c, enum io_backend *out, struct buf *why)
{
    enum io_backend wanted = IO_BACKEND_AUTO;
    if (strcmp(c->io_backend, "io_uring") == 0) {
        wanted = IO_BACKEND_IO_URING;
    } else if (strcmp(c->io_backend, "epoll") == 0) {
        wanted = IO_BACKEND_EPOLL;
    }
    return loop_backend_decide(wanted, out, why);
}

static enum err balancers_check(const struct config *c, const struct places *p, struct buf *why)
{
    struct networks balancers;
    TRY(listeners_balancers(c, &balancers, why));
    for (size_t i = 0; i < p->n && balancers.n == 0; i++) {
        if (is_for_balancers(p->list[i].owner)) {
            return EXPLAIN(why, ERR_INVAL, "%s needs proxy.networks to be set to the addresses of the load balancers\n",
                           p->list[i].owner);
        }
    }
    return OK;
}

static enum err places_of_config(const struct config *c, struct places *out, struct buf *why)
{
    for (size_t i = 0; i < config_keys_n; i++) {
        const struct config_key *k = &config_keys[i];
        if (is_listener(k->key)) {
            TRY(places_add(out, k->key, config_text(c, k), why));
        }
    }
    return server_places_check(out->list, out->n, why);
}

bool listeners_managesieve_is_optional(const struct config *c)
{
    return strcmp(c->managesieve_listen, "127.0.0.1:2419") == 0 || strcmp(c->managesieve_listen, "*:2419") == 0;
}

bool listeners_overlap(const struct config *c)
{
    struct places p = {.n = 0};
    SCOPED_BUF(why, REASON_BYTES_MAX);
    return places_of_config(c, &p, &why) != OK;
}

enum err listeners_check(const struct config *c, struct buf *why)
{
    struct places p = {.n = 0};
    struct config required = *c;
    if (listeners_managesieve_is_optional(c)) {
        required.managesieve_listen = "";
    }
    TRY(places_of_config(&required, &p, why));
    return balancers_check(c, &p, why);
}

/* Other processes than the frontend have these, so they may have its ports. */
enum err listeners_others_check(const struct config *c, struct buf *why)
{
    struct places storage = {.n = 0};
    struct places api = {.n = 0};
    struct networks proxies;
    TRY(places_add(&storage, "storage.admin", c->storage_admin, why));
    TRY(server_places_check(storage.list, storage.n, why));
    TRY(places_add(&api, "api.admin_listen", c->api_admin_listen, why));
    TRY(server_places_check(api.list, api.n, why));
    TRY(networks_of_key("api.webhook_networks", c->api_webhook_networks, &proxies, why));
    return networks_of_key("api.trusted_proxies", c->api_trusted_proxies, &proxies, why);
}
