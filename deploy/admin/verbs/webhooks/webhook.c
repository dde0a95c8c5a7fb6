#include "deploy/admin/verbs/webhooks/webhook.h"

#include "deploy/admin/verbs/access/audit.h"
#include "proto/base/b64.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"

#define ROWS_MAX 2000000 /* an import of a million users fits while the receiver is down */
#define SECRET_TEXT_BYTES 64

const struct verb_cell verb_webhook_cells[] = {
    {"name", CELL_TEXT, "Name of the webhook."},
    {"url", CELL_TEXT, "URL to which the webhook's events are posted."},
    {"events", CELL_TEXTS, "Event types that the webhook receives. An empty list means all types."},
    {"waiting", CELL_NUMBER, "Number of events that are waiting for delivery."},
    {"failed", CELL_NUMBER, "Number of events whose delivery has failed permanently. They can be resent."},
    {"dropped", CELL_NUMBER,
     "Number of events that were deleted while waiting for delivery, because there were too many or they were too "
     "old."},
    {"failing", CELL_BOOL,
     "Whether the webhook is failing: its events have been waiting for an hour, or an event has failed permanently "
     "within the last day."},
    {"paused_until", CELL_TIME_MS, "Time until which deliveries are paused because the receiver is overloaded.",
     .optional = true, .only = FORM_JSON},
    {"secret", CELL_TEXT,
     "Secret with which the webhook's requests are signed. Returned only when the webhook is created.",
     .optional = true},
    {NULL},
};

/* --- reading --- */

enum err verb_webhooks_read(struct verb *v, const Pb__ReadWebhooksResult **out)
{
    const Pb__ReadWebhooks req = PB__READ_WEBHOOKS__INIT;
    const Pb__ReadWebhooksResult *all = NULL;
    TRY(verb_directory_call(v, rpc_webhooks(&req, &all)));
    if (all->health == NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = all;
    return OK;
}

enum err verb_webhook_get(struct verb *v, const Pb__Webhook **out)
{
    const Pb__ReadWebhooksResult *all;
    TRY(verb_webhooks_read(v, &all));
    for (size_t i = 0; i < all->n_webhooks; i++) {
        if (strcmp(all->webhooks[i]->name, verb_subject(v)) == 0) {
            *out = all->webhooks[i];
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

enum err verb_webhook_deliveries_read(struct verb *v, const Pb__ReadWebhookDeliveries *req,
                                      const Pb__ReadWebhookDeliveriesResult **out)
{
    const Pb__ReadWebhookDeliveriesResult *page = NULL;
    TRY(verb_directory_call(v, rpc_webhook_deliveries(req, &page)));
    if ((req->limit != 0 && page->n_deliveries > req->limit) || (req->due && page->webhook == NULL)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (size_t i = 0; i < page->n_deliveries; i++) {
        const Pb__WebhookDelivery *d = page->deliveries[i];
        if (d->event == NULL || d->event->id.len != WEBHOOK_EVENT_ID_BYTES || (unsigned)d->state > WEBHOOK_FAILED) {
            return ERR_HERE(ERR_CORRUPT);
        }
    }
    *out = page;
    return OK;
}

/* --- changing --- */

Pb__OpWebhookSet verb_webhook_edit(const Pb__Webhook *w)
{
    Pb__OpWebhookSet op = PB__OP_WEBHOOK_SET__INIT;
    op.name = w->name;
    op.version = w->version;
    op.url = w->url;
    op.types = w->types;
    op.rows_max = ROWS_MAX;
    return op;
}

enum err verb_webhook_secret_make(struct verb *v, Pb__OpWebhookSet *io, const char **out_text)
{
    SCOPED_BUF(text, SECRET_TEXT_BYTES);
    uint8_t *secret = arena_alloc(&v->arena, WEBHOOK_SECRET_BYTES);
    TRY_ALLOC(secret);
    rng_fill(rng_system(), secret, WEBHOOK_SECRET_BYTES);
    io->secret = pb_bytes(slice_make(secret, WEBHOOK_SECRET_BYTES));
    TRY(buf_append_str(&text, "whsec_"));
    TRY(b64_encode(&text, pb_slice(io->secret)));
    *out_text = arena_slice_str(&v->arena, buf_slice(&text));
    TRY_ALLOC(*out_text);
    return OK;
}

/* Of the URL only the host is named, since some receivers have a secret in the path. */
static enum err state_describe(const void *of, struct buf *out)
{
    const Pb__OpWebhookSet *op = of;
    struct external_url url = {.plain = false};
    const char *separator = "";
    if (op->remove || external_url_split(op->url, &url) != OK) {
        return OK;
    }
    TRY(buf_printf(out, "host=%s events=%s", url.at.host, op->types == 0 ? "all" : ""));
    for (unsigned type = 0; type < WEBHOOK_TYPES; type++) {
        if ((op->types >> type & 1) != 0) {
            TRY(buf_append_str(out, separator));
            TRY(buf_append_slice(out, webhook_type_name(type)));
            separator = ",";
        }
    }
    return buf_append_str(out, op->secret.len > 0 ? " secret=new" : "");
}

static void change_audit(struct verb *v, const char *before, const char *after)
{
    verb_audit(v, arena_printf(&v->arena, "webhook:%s", verb_subject(v)), before, after);
    verb_audit_scope(v, NULL, NULL);
}

enum err verb_webhook_write(struct verb *v, const Pb__Webhook *before, const Pb__OpWebhookSet *op)
{
    const Pb__OpWebhookSet unchanged = verb_webhook_edit(before);
    change_audit(v, verb_text_of(&v->arena, state_describe, &unchanged), verb_text_of(&v->arena, state_describe, op));
    return verb_directory_call(v, rpc_webhook_set(op));
}

enum err verb_webhook_send(struct verb *v, const Pb__OpWebhookSend *op, const char *what,
                           const Pb__OpWebhookSendResult **out)
{
    change_audit(v, "", arena_printf(&v->arena, "send=%s", what));
    return verb_directory_call(v, rpc_webhook_send(op, out));
}

/* --- showing --- */

enum err verb_webhook_give(struct verb *v, const Pb__Webhook *w,
                           void (*give)(struct verb *v, struct verb_value *values, size_t n))
{
    char *types[WEBHOOK_TYPES];
    size_t n = 0;
    for (unsigned type = 0; type < WEBHOOK_TYPES; type++) {
        if ((w->types >> type & 1) != 0) {
            types[n] = arena_slice_str(&v->arena, webhook_type_name(type));
            TRY_ALLOC(types[n]);
            n++;
        }
    }
    give(v, VERB_VALUES({"name", .text = w->name}, {"url", .text = w->url},
                        {"events", .texts = types, .n = n, .shown = n == 0 ? "all" : NULL},
                        {"waiting", .number = w->waiting}, {"failed", .number = w->failed},
                        {"dropped", .number = w->dropped}, {"failing", .flag = w->failing},
                        {"paused_until", .number = w->pause_end_ms, .none = w->pause_end_ms == 0}));
    return OK;
}
