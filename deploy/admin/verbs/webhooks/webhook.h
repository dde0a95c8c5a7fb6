/* Reads, changes and shows the directory's webhooks. What is read lies in the verb's arena. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "deploy/admin/verbs/webhooks/payload.h"
#include "frontend/external/external_url.h"

#define VERB_NO_WEBHOOK PHRASE("no_webhook", "there is no such webhook (see `pillarbox ctl webhook list`)")
#define VERB_WEBHOOK_PARAM                                                                                             \
    {                                                                                                                  \
        "name", PARAM_WORD, PARAM_SUBJECT, "Name of the webhook."                                                      \
    }

extern const struct verb_cell verb_webhook_cells[];

MUST_CHECK enum err verb_webhooks_read(struct verb *v, const Pb__ReadWebhooksResult **out);
/* The one that the verb's subject names. ERR_NOTFOUND. */
MUST_CHECK enum err verb_webhook_get(struct verb *v, const Pb__Webhook **out);
/* Each delivery has an event with an id. */
MUST_CHECK enum err verb_webhook_deliveries_read(struct verb *v, const Pb__ReadWebhookDeliveries *req,
                                                 const Pb__ReadWebhookDeliveriesResult **out);

/* A request that leaves the webhook as it is. */
Pb__OpWebhookSet verb_webhook_edit(const Pb__Webhook *w);
/* Gives the request a new secret. out_text: as receivers take it. */
MUST_CHECK enum err verb_webhook_secret_make(struct verb *v, Pb__OpWebhookSet *io, const char **out_text);
/* Sends the request with its audit line. before: its version is 0 if the webhook is new. */
MUST_CHECK enum err verb_webhook_write(struct verb *v, const Pb__Webhook *before, const Pb__OpWebhookSet *op);
/* what: for the audit line. */
MUST_CHECK enum err verb_webhook_send(struct verb *v, const Pb__OpWebhookSend *op, const char *what,
                                      const Pb__OpWebhookSendResult **out);

/* give: verb_row or verb_fields. */
MUST_CHECK enum err verb_webhook_give(struct verb *v, const Pb__Webhook *w,
                                      void (*give)(struct verb *v, struct verb_value *values, size_t n));
