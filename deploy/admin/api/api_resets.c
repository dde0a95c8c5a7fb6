#include "deploy/admin/api/api_resets.h"

#include <netinet/in.h>
#include <stdio.h>

#include "deploy/admin/api/api_queue.h"
#include "deploy/admin/verbs/calls/audit_words.h"
#include "deploy/admin/verbs/quiet.h"
#include "deploy/admin/verbs/recovery/link.h"
#include "deploy/admin/verbs/tokens/console_url.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"

#define CLIENT_SLOTS 16384
#define CLIENT_BURST 30
#define CLIENT_PAUSE_MS UINT64_C(60000)
#define ADDRESS_BYTES 512 /* more than a user's address has */
#define LANGUAGE_BYTES 16

extern VERB(recovery_send);

struct api_resets {
    const struct api *api;
    struct api_queue *queue;
    uint64_t until_ms[CLIENT_SLOTS]; /* atomic; as in api_clients.c, but clients with the same slot share it */
};

struct reset {
    struct verb_quiet run; /* first: the verb's caller has both as its `user` */
    struct verb_def def;   /* `recovery send`, changed so that it never creates a link without mailing it. */
    struct api_work work;
    const struct api *api;
    char client[INET6_ADDRSTRLEN];
    char address[ADDRESS_BYTES];
    char language[LANGUAGE_BYTES];
};

static enum err reset_config_give(struct verb *v, struct config *out, struct buf *why)
{
    const struct reset *r = v->caller->user;
    return r->api->cfg.server_config(r->api->cfg.user, out, why);
}

static enum err anonymous_reset_run(struct verb *v)
{
    struct verb_recovery_user u;
    struct verb_link link = {.anonymous = true};
    TRY(verb_recovery_user_find(v, verb_text(v, "address"), &u));
    TRY(verb_link_give_reset(v, &u, &link));
    if (console_url_is_loopback(link.url)) {
        log_warn("api.reset_loopback",
                 "a mailed reset link does not work on other machines, because api.url is a loopback address",
                 LOG_STR("user", u.user.name));
    }
    return OK;
}

static enum err reset_send(struct reset *r)
{
    const struct verb_arg args[] = {{"address", r->address}, {"language", r->language}};
    r->def = verbs_recovery_send;
    r->def.run = anonymous_reset_run;
    struct verb *v = &r->run.verb;
    v->gateways = r->api->cfg.gateways;
    TRY(verb_quiet_open(&r->run, verbs_recovery_send.name, r->api->host));
    r->run.caller.config = reset_config_give;
    r->run.caller.client_address = r->client;
    v->audit->words.login = "anyone";
    if (verb_run(v, &r->def, args, 2) == VERB_DONE) {
        return OK;
    }
    return v->reported;
}

/* What is no user's address stays out of the log: it may be a password. */
static void reset_work(struct api_work *w)
{
    struct reset *r = LIST_ENTRY(w, struct reset, work);
    const enum err e = reset_send(r);
    if (e != OK) {
        log_info("api.reset_unsent", "a password reset link was requested, but not sent", LOG_STR("ip", r->client),
                 LOG_STR("why", verb_quiet_why(&r->run, e)));
    }
    verb_quiet_close(&r->run);
    mem_free(r);
}

static enum err client_count(struct api_resets *all, const char *client)
{
    struct network_address address;
    TRY(network_address_parse(slice_str(client), &address));
    uint64_t *slot = &all->until_ms[api_client_of_address(&address).key % CLIENT_SLOTS];
    const uint64_t now_ms = clock_mono_ms(clock_system());
    uint64_t until_ms = __atomic_load_n(slot, __ATOMIC_RELAXED);
    while (until_ms <= now_ms + (CLIENT_BURST - 1) * CLIENT_PAUSE_MS) {
        if (__atomic_compare_exchange_n(slot, &until_ms, u64_max(until_ms, now_ms) + CLIENT_PAUSE_MS, false,
                                        __ATOMIC_RELAXED, __ATOMIC_RELAXED)) {
            return OK;
        }
    }
    return ERR_THROTTLED;
}

/* All work has one client of the queue, which bounds how much waits. */
enum err api_resets_add(struct api_resets *r, const char *client, const char *address, const char *language)
{
    TRY(client_count(r, client));
    struct reset *reset = mem_zalloc(sizeof(*reset));
    TRY_ALLOC(reset);
    reset->work.run = reset_work;
    reset->api = r->api;
    snprintf(reset->client, sizeof(reset->client), "%s", client);
    snprintf(reset->address, sizeof(reset->address), "%s", address);
    snprintf(reset->language, sizeof(reset->language), "%s", language);
    const enum err e = api_queue_add(r->queue, &reset->work);
    if (e != OK) {
        mem_free(reset);
    }
    return e;
}

enum err api_resets_open(const struct api *a, struct api_resets **out)
{
    struct api_resets *r = mem_zalloc(sizeof(*r));
    TRY_ALLOC(r);
    r->api = a;
    const enum err e = api_queue_open("pb-resets", 1, &r->queue);
    if (e != OK) {
        mem_free(r);
        return e;
    }
    *out = r;
    return OK;
}

void api_resets_close(struct api_resets *r)
{
    if (r != NULL) {
        api_queue_close(r->queue);
        mem_free(r);
    }
}
