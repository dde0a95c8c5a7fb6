#include "deploy/admin/verbs/webhooks/webhook.h"
#include "proto/base/hex.h"
#include "proto/base/minmax.h"
#include "storage/mailbox/pb.h"

#define CURSOR_BYTES (sizeof(uint64_t) + WEBHOOK_EVENT_ID_BYTES)

static const struct verb_param webhook_events_params[] = {
    VERB_WEBHOOK_PARAM,
    {"state", PARAM_CHOICE, PARAM_OPTION, "List only the webhook events that are in this delivery state.",
     .choices = "waiting|delivered|failed"},
    VERB_PAGE_PARAMS,
    {NULL},
};

static const struct verb_cell webhook_events_rows[] = {
    {"id", CELL_TEXT, "ID of the webhook event, which is sent to the webhook's URL in the `webhook-id` header."},
    {"time", CELL_TIME_MS, "Time at which the event occurred."},
    {"type", CELL_TEXT, "Type of the event, such as user.created."},
    {"subject", CELL_TEXT, "The user or domain that the event is about, if any."},
    {"state", CELL_TEXT, "Delivery state of the event: waiting, delivered or failed."},
    {"attempts", CELL_NUMBER, "Number of delivery attempts since the event occurred or was last resent."},
    {"last_attempt", CELL_TIME_MS, "Time at which the last delivery attempt ended.", .only = FORM_JSON | FORM_DATA},
    {"next_attempt", CELL_TIME_MS, "Time at which the next delivery attempt is due."},
    {"status", CELL_NUMBER, "HTTP status code of the last response from the webhook's URL."},
    {"error", CELL_TEXT, "Reason why the last delivery attempt got no HTTP response.", .coded = true},
    {"body", CELL_TEXT, "JSON body that is posted to the webhook's URL.", .only = FORM_JSON | FORM_DATA},
    {NULL},
};

static enum err body_describe(const void *of, struct buf *out)
{
    return webhook_payload(of, out);
}

static enum err delivery_give(struct verb *v, const Pb__WebhookDelivery *d)
{
    static const char *const states[] = {NULL, "waiting", "delivered", "failed"};
    const Pb__WebhookEvent *event = d->event;
    const char *type = arena_slice_str(&v->arena, webhook_type_name(event->type));
    const char *body = verb_text_of(&v->arena, body_describe, event);
    char id[WEBHOOK_ID_TEXT_BYTES];
    if (type == NULL || body == NULL) {
        return ERR_NOMEM;
    }
    VERB_ROW(v, {"id", .text = webhook_id_text(event->id.data, id)}, {"time", .number = webhook_event_ms(event)},
             {"type", .text = type}, {"subject", .text = event->name, .none = event->name[0] == '\0'},
             {"state", .text = states[d->state]}, {"attempts", .number = d->attempts},
             {"last_attempt", .number = d->attempt_ms}, {"next_attempt", .number = d->due_ms},
             {"status", .number = d->http_status, .none = d->http_status == 0},
             {"error", .text = d->error, .phrase = phrase_of_stored(pb_slice(d->error_phrase), d->error),
              .none = d->error[0] == '\0'},
             {"body", .text = body});
    return OK;
}

/* Leaves the next page's cursor in the request. */
static enum err page_give(struct verb *v, Pb__ReadWebhookDeliveries *io, size_t *io_left)
{
    const Pb__ReadWebhookDeliveriesResult *page;
    io->limit = (uint32_t)u64_min(*io_left, VERB_PAGE_ROWS_MAX);
    TRY(verb_webhook_deliveries_read(v, io, &page));
    if (page->next.len > CURSOR_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (size_t i = 0; i < page->n_deliveries; i++) {
        TRY(delivery_give(v, page->deliveries[i]));
    }
    *io_left -= page->n_deliveries;
    io->after.len = page->next.len;
    if (page->next.len > 0) {
        memcpy(io->after.data, page->next.data, page->next.len);
    }
    arena_reset(&v->arena);
    return verb_flush(v);
}

static enum err webhook_events_run(struct verb *v)
{
    Pb__ReadWebhookDeliveries req = PB__READ_WEBHOOK_DELIVERIES__INIT;
    const struct slice after = slice_str(verb_text_or(v, "after", ""));
    const Pb__Webhook *w;
    uint8_t cursor[CURSOR_BYTES];
    char next[2 * CURSOR_BYTES + 1] = "";
    size_t left = verb_page_limit(v);
    if (after.n > 2 * CURSOR_BYTES || !hex_decode(after, cursor)) {
        return ERR_INVAL;
    }
    TRY(verb_webhook_get(v, &w));
    req.webhook = w->id;
    req.after = (ProtobufCBinaryData){after.n / 2, cursor};
    if (verb_given(v, "state")) {
        req.state = (Pb__WebhookDelivery__State)(WEBHOOK_WAITING + verb_number(v, "state"));
    }
    do {
        TRY(page_give(v, &req, &left));
    } while (req.after.len > 0 && left > 0);
    if (req.after.len == 0) {
        return OK;
    }
    hex_encode(pb_slice(req.after), next);
    return verb_next(v, next);
}

VERB(webhook_events) = {
    .name = "webhook events",
    .group = GROUP_CUSTOMERS,
    .help = "list a webhook's events and the delivery state of each, newest first",
    .params = webhook_events_params,
    .rows = webhook_events_rows,
    .forms = FORMS_ALL,
    .missing = VERB_NO_WEBHOOK,
    .errors = {{ERR_INVAL,
                PHRASE("page.foreign_cursor",
                       "the cursor is not valid for this list; to get the next page, pass the cursor that the "
                       "previous page returned")}},
    .run = webhook_events_run,
    .route = "GET /v1/webhooks/{name}/events",
    .role = ROLE_PROVIDER,
};
