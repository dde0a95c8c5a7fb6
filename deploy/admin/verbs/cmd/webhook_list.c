#include "deploy/admin/verbs/webhooks/webhook.h"

static enum err webhook_list_run(struct verb *v)
{
    const Pb__ReadWebhooksResult *all;
    TRY(verb_webhooks_read(v, &all));
    for (size_t i = 0; i < all->n_webhooks; i++) {
        TRY(verb_webhook_give(v, all->webhooks[i], verb_row));
    }
    return OK;
}

VERB(webhook_list) = {
    .name = "webhook list",
    .group = GROUP_CUSTOMERS,
    .help = "list the webhooks, and how many of their events are waiting or have failed",
    .rows = verb_webhook_cells,
    .forms = FORMS_ALL,
    .run = webhook_list_run,
    .route = "GET /v1/webhooks",
    .role = ROLE_PROVIDER,
};
