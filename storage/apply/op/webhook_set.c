/* OpWebhookSet: makes, changes or removes a webhook. The leader drops a removed one's deliveries in steps. ERR_INVAL,
 * ERR_STALE, ERR_NOTFOUND, ERR_QUOTA. */
#include "storage/apply/context/op.h"
#include "storage/directory/tenants.h"
#include "storage/webhooks/webhooks.h"

struct webhook_set_plan {
    Pb__Webhook webhook; /* as it is stored; its version is 0 if it is new */
};

static bool values_are_valid(const Pb__OpWebhookSet *req)
{
    return dir_tenant_name_valid(slice_str(req->name)) && req->url[0] != '\0' &&
           strlen(req->url) <= WEBHOOK_URL_BYTES_MAX && req->rows_max != 0 &&
           (req->secret.len == WEBHOOK_SECRET_BYTES || (req->secret.len == 0 && req->version != 0));
}

static enum err webhook_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpWebhookSet *req = request;
    struct webhook_set_plan *p = plan;
    struct webhooks all;
    size_t live = 0;
    if (ox->head.shard.v != 0 || (!req->remove && !values_are_valid(req))) {
        return ERR_INVAL;
    }
    pb__webhook__init(&p->webhook);
    TRY(webhooks_get(&ox->store, ox->arena, &all));
    for (size_t i = 0; i < all.n; i++) {
        live += !all.at[i]->removed;
        if (!all.at[i]->removed && strcmp(all.at[i]->name, req->name) == 0) {
            p->webhook = *all.at[i];
        }
    }
    if (req->remove && p->webhook.version == 0) {
        return ERR_NOTFOUND;
    }
    if (req->version != p->webhook.version) {
        return ERR_STALE;
    }
    if (req->version == 0 && (live >= WEBHOOKS_MAX || all.n == WEBHOOKS_STORED_MAX)) {
        return ERR_QUOTA;
    }
    return OK;
}

static enum err webhook_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpWebhookSet *req = request;
    Pb__Webhook *w = &((struct webhook_set_plan *)plan)->webhook;
    (void)result;
    ox->changed = true;
    if (req->remove) {
        w->removed = true;
        return webhook_put(&ox->store, w);
    }
    if (w->version == 0) {
        w->id = ox->pos.index;
        w->name = req->name;
        w->created_ms = ox->head.entry_ms;
    }
    if (req->secret.len != 0) {
        w->previous_secret = w->secret;
        w->secret = req->secret;
        w->secret_ms = ox->head.entry_ms;
    }
    if (w->pause_end_ms != 0 && strcmp(w->url, req->url) != 0) {
        w->pause_end_ms = 0;
        w->pauses = 0;
    }
    w->version = ox->pos.index;
    w->url = req->url;
    w->types = req->types;
    w->rows_max = req->rows_max;
    return webhook_put(&ox->store, w);
}

STORAGE_OP(webhook_set) = {
    .method = METHOD_WEBHOOK_SET, /* not `grows`: a removal makes room */
    .level = LEVEL_WEBHOOKS,
    .plan_bytes = sizeof(struct webhook_set_plan),
    .prepare = webhook_set_prepare,
    .commit = webhook_set_commit,
};
