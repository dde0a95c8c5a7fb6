#include "deploy/admin/verbs/directory/delimiters.h"
#include "deploy/admin/verbs/domains/public.h"
#include "deploy/admin/verbs/verb.h"
#include "deploy/config/config.h"
#include "proto/base/scope.h"

#define WHY_BYTES_MAX 4096

static const struct verb_cell public_show_rows[] = {
    {"key", CELL_TEXT, "Name of the configuration key, such as public.hostname."},
    {"value", CELL_TEXT, "Value of the setting that is in effect."},
    {"source", CELL_TEXT,
     "Where the value in effect was set: `operator` (with `public set`), `frontends` (stored from their configuration) "
     "or `configuration` (the local configuration)."},
    {NULL},
};

static void value_row(struct verb *v, const char *key, struct public_value value)
{
    VERB_ROW(v, {"key", .text = key}, {"value", .text = value.text, .none = value.source == NULL},
             {"source", .text = value.source});
}

static enum err public_show_run(struct verb *v)
{
    struct public_values all;
    const char *delimiters;
    SCOPED(config_fini) struct config config = {0};
    SCOPED_BUF(why, WHY_BYTES_MAX);
    TRY(verb_config(v, &config));
    TRY(verb_fail_coded(v, verb_public_get(v, &config, &all, &why), "public.unreadable", &why));
    TRY(verb_delimiters_stored(v, &delimiters));
    value_row(v, "public.hostname", all.hostname);
    value_row(v, "public.ports", all.ports);
    value_row(v, "public.spf", all.spf);
    value_row(v, "relay.smarthost", all.smarthosts);
    value_row(v, "public.mx", all.mx);
    value_row(v, "public.https", all.https);
    value_row(v, "public.mta_sts", all.mta_sts);
    if (delimiters != NULL) {
        value_row(v, "smtp.recipient_delimiter",
                  (struct public_value){delimiters[0] != '\0' ? delimiters : "none", "frontends"});
    }
    return OK;
}

VERB(public_show) = {
    .name = "public show",
    .group = GROUP_START,
    .help = "show the public host name, ports and other values that `domain dns` and mail clients use, and where each "
            "value was set",
    .rows = public_show_rows,
    .forms = FORMS_ALL,
    .run = public_show_run,
    .route = "GET /v1/public",
    .role = ROLE_PROVIDER,
};
