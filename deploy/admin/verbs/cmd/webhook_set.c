#include "deploy/admin/verbs/webhooks/webhook.h"
#include "storage/directory/tenants.h"

static enum err name_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    (void)out;
    if (!dir_tenant_name_valid(slice_str(text))) {
        return verb_fail(
            v, ERR_INVAL, p->name,
            CODED("webhook.bad_name",
                  "a webhook's name must consist of up to 63 characters from a-z, 0-9, '.', '_' and '-', and "
                  "must begin with a-z or 0-9"));
    }
    return OK;
}

static enum err url_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    struct external_url url;
    (void)out;
    if (external_url_split(text, &url) != OK) {
        return verb_fail(
            v, ERR_INVAL, p->name,
            CODED("webhook.url",
                  "a webhook's URL must begin with https:// or http://, have at most 1,023 ASCII characters, "
                  "and contain no user name, space or #"));
    }
    return OK;
}

static const struct verb_param webhook_set_params[] = {
    {"name", PARAM_WORD, PARAM_SUBJECT, "Name of the webhook.", .check = name_check},
    {"url", PARAM_WORD, PARAM_OPTION, "URL to which events are posted. Required for a new webhook.",
     .check = url_check},
    {"event", PARAM_CHOICE, PARAM_OPTION | PARAM_REPEATED | PARAM_NULLABLE,
     "Event types that the webhook receives. If the list is empty, it receives all types.", .label = "TYPE",
     .choices = WEBHOOK_TYPE_CHOICES, .member = "events"},
    {NULL},
};

static uint32_t types_given(const struct verb *v)
{
    const struct verb_texts names = verb_texts(v, "event");
    uint32_t types = 0;
    for (size_t i = 0; i < names.n; i++) {
        for (unsigned type = 0; type < WEBHOOK_TYPES; type++) {
            types |= (uint32_t)slice_eq_str(webhook_type_name(type), names.list[i]) << type;
        }
    }
    return types;
}

static enum err webhook_change(struct verb *v, const Pb__Webhook *before, const char **out_secret)
{
    Pb__OpWebhookSet op = verb_webhook_edit(before);
    op.name = (char *)(uintptr_t)verb_text(v, "name");
    op.url = (char *)(uintptr_t)verb_text_or(v, "url", op.url);
    if (verb_sets(v, "event")) {
        op.types = types_given(v);
    }
    if (op.url[0] == '\0') {
        return verb_refuse(v, "url", CODED("webhook.needs_url", "a new webhook needs a URL"));
    }
    if (op.types == before->types && strcmp(op.url, before->url) == 0) {
        return OK;
    }
    if (before->version == 0) {
        TRY(verb_webhook_secret_make(v, &op, out_secret));
    }
    enum err e = verb_webhook_write(v, before, &op);
    if (e == ERR_QUOTA) {
        verb_code(v, "webhooks_limit");
        return verb_fail(v, e, NULL, CODED("webhook.limit most", "a cluster can have at most %d webhooks"),
                         WEBHOOKS_MAX);
    }
    return e;
}

static enum err webhook_set_run(struct verb *v)
{
    static const Pb__Webhook none = PB__WEBHOOK__INIT;
    const Pb__Webhook *w = &none;
    const char *secret = NULL;
    TRY(store_optional(verb_webhook_get(v, &w)));
    TRY(verb_precondition(v, w != &none, w->version));
    TRY(webhook_change(v, w, &secret));
    TRY(verb_webhook_get(v, &w));
    verb_version(v, w->version);
    TRY(verb_webhook_give(v, w, verb_fields));
    if (secret != NULL) {
        verb_created(v);
        VERB_FIELDS(v, {"secret", .text = secret});
    }
    return OK;
}

VERB(webhook_set) = {
    .name = "webhook set",
    .group = GROUP_CUSTOMERS,
    .help = "create a webhook and show its secret once, or change the URL or event types of an existing webhook",
    .params = webhook_set_params,
    .fields = verb_webhook_cells,
    .forms = FORMS_ALL,
    .missing = VERB_NO_WEBHOOK,
    .run = webhook_set_run,
    .route = "PUT|PATCH /v1/webhooks/{name}",
    .role = ROLE_PROVIDER,
};
