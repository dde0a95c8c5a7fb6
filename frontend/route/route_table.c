#include "frontend/route/route_table.h"

#include <netinet/in.h>
#include <unistd.h>

#include "frontend/backend/backend.h"
#include "frontend/net/fiber.h"
#include "proto/base/log.h"

#define TABLE_TTL_MS 2000

static bool machine_has(const struct ip *ip)
{
    struct sockaddr_storage address = ip_socket_address(ip, 0);
    int fd = socket(address.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return false;
    }
    bool bound = bind(fd, (const struct sockaddr *)&address, sizeof(address)) == 0;
    close(fd);
    return bound;
}

/* A route lists the source addresses of all relays. */
static void keep_own_sources(struct route_rule *rule)
{
    size_t kept = 0;
    for (size_t i = 0; i < rule->n_sources; i++) {
        if (machine_has(&rule->sources[i].ip)) {
            rule->sources[kept++] = rule->sources[i];
        }
    }
    rule->n_sources = kept;
}

static enum err table_add(struct route_table *table, const Pb__Setting *setting, struct arena *arena)
{
    struct route_rule rule;
    if (setting->route == NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    const char *name = arena_printf(arena, "route:%s", setting->name);
    TRY_ALLOC(name);
    TRY(route_rule_make(name, setting->route, arena, &rule));
    keep_own_sources(&rule);
    for (enum route_topic topic = 0; topic < ROUTE_TOPICS; topic++) {
        if (!route_decides(rule.route, topic)) {
            continue;
        }
        struct route_table_entry *entry = arena_alloc(arena, sizeof(*entry));
        TRY_ALLOC(entry);
        entry->rule = rule;
        list_push_back(&table->by_topic[topic], &entry->node);
    }
    return OK;
}

static enum err table_read(struct backend *backend, struct arena *arena, struct route_table *table)
{
    Pb__ReadSettings read = PB__READ_SETTINGS__INIT;
    read.kind = PB__SETTING_KIND__SETTING_ROUTE;
    read.knows_kinds = true;
    const Pb__ReadSettingsResult *page = NULL;
    const struct backend_request request = {.call = rpc_settings(&read, &page)};
    for (bool more = true; more;) {
        SCOPED_REPLY(reply);
        TRY(backend_call(backend, &request, arena, &reply));
        for (size_t i = 0; i < page->n_settings; i++) {
            TRY(table_add(table, page->settings[i], arena));
            read.after = page->settings[i]->name;
            fiber_yield();
        }
        more = page->more;
    }
    return OK;
}

static enum err table_make(const void *arg, struct lookup_cache_item *item)
{
    const struct router *r = arg;
    struct route_table *table = arena_alloc(&item->arena, sizeof(*table));
    TRY_ALLOC(table);
    for (size_t topic = 0; topic < ROUTE_TOPICS; topic++) {
        list_init(&table->by_topic[topic]);
    }
    item->value = table;
    item->ttl_ms = TABLE_TTL_MS;
    enum err e = table_read(r->cfg.backend, &item->arena, table);
    if (e != OK) {
        item->ttl_ms = ROUTER_FAILURE_TTL_MS;
        log_warn("route.unreadable", "the routes for outgoing mail cannot be read, so mail waits in the queue",
                 LOG_ERR(e));
    }
    return e;
}

enum err route_table_get(struct router *r, struct lookup_cache_item **held)
{
    return lookup_cache_get(&r->table, slice_str("routes"), table_make, r, held);
}
