/* Webhooks: each delivery can be read, belongs to a webhook and is in the index, and the counts are right. */
#include "proto/base/scope.h"
#include "storage/check/check_internal.h"
#include "storage/directory/directory.h"
#include "storage/webhooks/deliveries.h"

#define WEBHOOK_KEY_BYTES 9 /* the table and the webhook */

struct webhook_walk {
    struct check_run *run;
    struct webhooks all; /* their counts go down with each delivery */
    uint64_t deliveries;
    uint64_t index_rows;
};

static enum err delivery_check(struct webhook_walk *w, uint64_t webhook, struct slice event, struct arena *arena)
{
    struct key k;
    struct slice value;
    Pb__WebhookDelivery *d;
    w->deliveries++;
    TRY(store_required(webhook_delivery_get(&w->run->store, webhook, event, arena, &d)));
    webhook_delivery_index_key(&k, &w->run->store, webhook, d);
    for (size_t i = 0; i < w->all.n; i++) {
        Pb__Webhook *of = w->all.at[i];
        if (of->id == webhook) {
            of->waiting -= d->state == WEBHOOK_WAITING;
            of->delivered -= d->state == WEBHOOK_DELIVERED;
            of->failed -= d->state == WEBHOOK_FAILED;
            return store_required(store_get(&w->run->store, &k, &value));
        }
    }
    return ERR_HERE(ERR_CORRUPT);
}

static enum err webhook_row_check(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct webhook_walk *w = ctx;
    const uint8_t table = rest.n > 0 ? rest.p[0] : 0;
    Pb__WebhookHealth *health;
    SCOPED_ARENA(arena, WEBHOOKS_ARENA_BYTES);
    (void)value;
    if (table == WEBHOOK_DELIVERIES && rest.n > WEBHOOK_KEY_BYTES) {
        return delivery_check(w, get_be64(rest.p + 1), slice_sub(rest, WEBHOOK_KEY_BYTES, rest.n), &arena);
    }
    if (table == WEBHOOK_HEALTH && rest.n == 1) {
        return webhook_health_get(&w->run->store, &arena, &health);
    }
    if (table == WEBHOOK_BY_STATE) {
        w->index_rows++;
    } else if (table != WEBHOOK_ROWS) {
        check_problem_row(w->run, prefix, rest, "a webhook row has an unknown format");
    }
    return OK;
}

enum err check_webhooks(struct check_run *r)
{
    struct webhook_walk w = {.run = r};
    struct key k;
    SCOPED_ARENA(arena, WEBHOOKS_ARENA_BYTES);
    dir_key(&k, &r->store, DIRECTORY_WEBHOOKS);
    enum err e = webhooks_get(&r->store, &arena, &w.all);
    if (e == ERR_CORRUPT) {
        check_problem(r, &k, "a webhook cannot be read");
        return OK;
    }
    TRY(e);
    TRY(check_walk(r, &k, &w, webhook_row_check));
    if (w.deliveries != w.index_rows) {
        check_problem(r, &k, "the index of the webhooks' deliveries differs from their rows");
    }
    for (size_t i = 0; i < w.all.n; i++) {
        if (w.all.at[i]->waiting != 0 || w.all.at[i]->delivered != 0 || w.all.at[i]->failed != 0) {
            check_problem(r, &k, "a webhook's stored counts do not match its deliveries");
        }
    }
    return OK;
}
