#include "deploy/admin/api/api_clients.h"

#include "frontend/http/http_server.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/message/mail_address.h"

#define SLOTS 65536
#define UPLOAD_SLOTS 256
#define SECOND_US UINT64_C(1000000)

struct api_clients {
    uint64_t tenant_rate;
    uint64_t stranger_rate;
    struct known_credentials {
        uint64_t key;
        struct api_client client;
    } known[SLOTS];
    /* Each request moves `until_us` on by the time that the rate gives it (GCRA). */
    struct rate_use {
        uint64_t key;
        uint64_t until_us;
    } used[SLOTS];
    struct client_upload {
        uint64_t key;
        uint64_t connection;
        uint64_t until_ms;
    } uploads[UPLOAD_SLOTS];
};

enum err api_clients_new(uint64_t tenant_rate, uint64_t stranger_rate, struct api_clients **out)
{
    struct api_clients *all = mem_sparse(1, sizeof(*all));
    TRY_ALLOC(all);
    all->tenant_rate = tenant_rate;
    all->stranger_rate = stranger_rate;
    *out = all;
    return OK;
}

void api_clients_free(struct api_clients *all)
{
    if (all != NULL) {
        mem_sparse_free(all);
    }
}

/* --- keys --- */

static uint64_t key_within(uint64_t outer, struct slice name)
{
    const uint64_t both[] = {outer, hash_table_key(name.p, name.n)};
    return hash_table_key(both, sizeof(both));
}

struct api_client api_client_of_address(const struct network_address *address)
{
    return (struct api_client){ROLE_ANYONE, key_within(ROLE_ANYONE, network_address_client(address)), 0};
}

struct api_client api_client_of_principal(const struct verb_principal *who)
{
    uint64_t key = key_within(who->role, slice_str(""));
    if (who->tenant != NULL) {
        key = key_within(ROLE_TENANT, slice_str(who->tenant));
    } else if (who->scope != NULL) {
        key = key_within(ROLE_DOMAIN, slice_str(mail_address_domain(who->scope)));
    }
    return (struct api_client){who->role, key, key_within(key, slice_str(who->scope))};
}

uint64_t api_credentials_key(struct slice authorization, struct slice cookie)
{
    return key_within(key_within(0, authorization), cookie);
}

void api_clients_remember(struct api_clients *all, uint64_t credentials, struct api_client client)
{
    struct known_credentials *slot = &all->known[credentials % SLOTS];
    if (client.role != ROLE_ANYONE) {
        *slot = (struct known_credentials){credentials, client};
    } else if (slot->key == credentials) {
        slot->client.role = ROLE_UNSET;
    }
}

bool api_clients_recall(const struct api_clients *all, uint64_t credentials, struct api_client *out)
{
    const struct known_credentials *slot = &all->known[credentials % SLOTS];
    if (slot->key != credentials || slot->client.role == ROLE_UNSET) {
        return false;
    }
    *out = slot->client;
    return true;
}

/* --- rates --- */

static bool client_is_trusted(struct api_client client)
{
    return client.role == ROLE_OPERATOR || client.role == ROLE_PROVIDER;
}

/* The time that a request takes of the client's key; 0: there is no limit. */
static uint64_t request_cost_us(const struct api_clients *all, struct api_client client)
{
    const uint64_t rate = client.role == ROLE_ANYONE ? all->stranger_rate : all->tenant_rate;
    if (rate == 0 || client_is_trusted(client)) {
        return 0;
    }
    return SECOND_US / rate;
}

static uint64_t scope_cost_us(const struct api_clients *all, struct api_client client)
{
    static const uint64_t times[ROLE_ANYONE + 1] = {[ROLE_DOMAIN] = 2, [ROLE_USER] = 10};
    return times[client.role] * request_cost_us(all, client);
}

static uint64_t used_until_us(const struct api_clients *all, uint64_t key, uint64_t mono_ms)
{
    const struct rate_use *slot = &all->used[key % SLOTS];
    return u64_max(slot->until_us * (slot->key == key), mono_ms * 1000);
}

bool api_clients_allow(const struct api_clients *all, struct api_client client, uint64_t mono_ms)
{
    const uint64_t end_us = mono_ms * 1000 + API_BURST_S * SECOND_US;
    return used_until_us(all, client.key, mono_ms) < end_us && used_until_us(all, client.scope_key, mono_ms) < end_us;
}

static void use_add(struct api_clients *all, uint64_t key, uint64_t cost_us, uint64_t mono_ms)
{
    if (cost_us > 0) {
        all->used[key % SLOTS] = (struct rate_use){key, used_until_us(all, key, mono_ms) + cost_us};
    }
}

void api_clients_count(struct api_clients *all, struct api_client client, uint64_t mono_ms)
{
    use_add(all, client.key, request_cost_us(all, client), mono_ms);
    use_add(all, client.scope_key, scope_cost_us(all, client), mono_ms);
}

/* --- large bodies --- */

enum err api_clients_upload_begin(struct api_clients *all, struct api_client client, uint64_t connection,
                                  uint64_t mono_ms)
{
    struct client_upload *oldest = all->uploads;
    size_t n = 0;
    for (struct client_upload *u = all->uploads; u < all->uploads + UPLOAD_SLOTS; u++) {
        n += u->key == client.key && u->until_ms > mono_ms;
        if (u->until_ms < oldest->until_ms) {
            oldest = u;
        }
    }
    if (n >= API_UPLOADS_MAX && !client_is_trusted(client)) {
        return ERR_THROTTLED;
    }
    *oldest = (struct client_upload){client.key, connection, mono_ms + HTTP_SERVER_BODY_MS};
    return OK;
}

void api_clients_upload_end(struct api_clients *all, uint64_t connection)
{
    for (struct client_upload *u = all->uploads; u < all->uploads + UPLOAD_SLOTS; u++) {
        if (u->connection == connection) {
            u->until_ms = 0;
        }
    }
}
