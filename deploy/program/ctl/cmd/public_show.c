#include "deploy/program/config.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/ctl/ctl_public.h"
#include "proto/base/scope.h"

#define VERB "public show"
#define WHY_BYTES_MAX 4096

static void value_print(struct ctl *c, const char *key, struct ctl_public_value v)
{
    CTL_ROW(c, {CTL_TEXT("key", key)}, {CTL_TEXT("value", v.source != NULL ? v.text : NULL)},
            {CTL_TEXT("source", v.source)});
}

static int public_show_run(struct ctl *c, int argc, char **argv)
{
    struct ctl_public all;
    SCOPED(config_fini) struct config config = {0};
    SCOPED_BUF(why, WHY_BYTES_MAX);
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    if (!ctl_server_config(c, &config)) {
        return 1;
    }
    enum err e = ctl_public_get(c, &config, &all, &why);
    if (e != OK) {
        return ctl_fail_why(VERB, buf_slice(&why), e);
    }
    ctl_out_list(c, NULL);
    value_print(c, "public.hostname", all.hostname);
    value_print(c, "public.ports", all.ports);
    value_print(c, "public.spf", all.spf);
    value_print(c, "relay.smarthost", all.smarthosts);
    ctl_out_end(c);
    return 0;
}

CTL_CMD(public_show) = {
    .name = VERB,
    .args = "[--json]",
    .help = "show the host name, ports and SPF terms that `domain dns` uses, and who has set them",
    .run = public_show_run,
};
