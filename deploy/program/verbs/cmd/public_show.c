#include "deploy/program/config.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/domains/public.h"
#include "proto/base/scope.h"

#define WHAT "public show"
#define WHY_BYTES_MAX 4096

static void value_print(struct verb *v, const char *key, struct verb_public_value value)
{
    CTL_ROW(v, {CTL_TEXT("key", key)}, {CTL_TEXT("value", value.source != NULL ? value.text : NULL)},
            {CTL_TEXT("source", value.source)});
}

static int public_show_run(struct verb *v, int argc, char **argv)
{
    struct verb_public all;
    SCOPED(config_fini) struct config config = {0};
    SCOPED_BUF(why, WHY_BYTES_MAX);
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    if (!old_server_config(v, &config)) {
        return 1;
    }
    enum err e = verb_public_get(v, &config, &all, &why);
    if (e != OK) {
        return old_fail_why(WHAT, buf_slice(&why), e);
    }
    ctl_out_list(v, NULL);
    value_print(v, "public.hostname", all.hostname);
    value_print(v, "public.ports", all.ports);
    value_print(v, "public.spf", all.spf);
    value_print(v, "relay.smarthost", all.smarthosts);
    ctl_out_end(v);
    return 0;
}

VERB(public_show) = {
    .name = WHAT,
    .old_args = "[--json]",
    .help = "show the host name, ports and SPF terms that `domain dns` uses, and who has set them",
    .old_run = public_show_run,
};
