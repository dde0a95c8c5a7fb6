#include <stdio.h>

#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/directory/setting.h"
#include "deploy/program/local_time.h"
#include "frontend/acme/acme_plan.h"
#include "proto/base/clock.h"
#include "proto/base/minmax.h"
#include "proto/rpc/level.h"

struct listing {
    int64_t now_s;
    int64_t earliest_s; /* for a try: now, or when the pause of all orders ends */
};

static const char *state_of(const Pb__AcmeName *name, int64_t now_s)
{
    if (name->chain.len == 0) {
        return "none";
    }
    if (name->expires_s < now_s) {
        return "expired";
    }
    return "valid";
}

static enum err list_names(struct verb *v, const Pb__Setting *setting, void *user)
{
    const struct listing *l = user;
    const Pb__AcmeNames *names = acme_names_of(setting);
    for (size_t i = 0; i < names->n_names; i++) {
        const Pb__AcmeName *n = names->names[i];
        if (n->is_host) {
            continue;
        }
        CTL_ROW(v, {CTL_TEXT("name", n->name)},
                {CTL_TEXT("domain", setting->name), .none = setting->acme_domain == NULL, .only = CTL_JSON},
                {CTL_TEXT("certificate", state_of(n, l->now_s))},
                {CTL_TIME("expires", n->expires_s), .none = n->chain.len == 0},
                {CTL_TIME("next_try", u64_max((uint64_t)n->next_try_s, (uint64_t)l->earliest_s))},
                {CTL_NUMBER("failures", n->failures)}, {CTL_TEXT("error", n->error), .none = n->error[0] == '\0'});
    }
    return OK;
}

static enum err pause_find(struct verb *v, struct listing *l)
{
    char until[32];
    Pb__Setting *account;
    l->earliest_s = l->now_s;
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_ACME_ACCOUNT, "*", &account));
    if (account != NULL && account->acme_account->paused_until_s > l->now_s) {
        l->earliest_s = account->acme_account->paused_until_s;
        local_time_format(l->earliest_s, until);
        fprintf(stderr, "pillarbox ctl: all orders pause until %s, since the authority has failed or limits us\n",
                until);
    }
    return OK;
}

/* Older programs do not know these kinds of settings. */
static enum err list_all(struct verb *v)
{
    const Pb__ReadMapResult *map;
    struct listing l = {.now_s = clock_wall_s(clock_system())};
    TRY(verb_map(v, &map));
    if (map->level < LEVEL_ACME) {
        return ERR_UNSUPPORTED;
    }
    TRY(pause_find(v, &l));
    ctl_out_list(v, NULL);
    TRY(verb_setting_list(v, PB__SETTING_KIND__SETTING_ACME_HOST, list_names, &l));
    TRY(verb_setting_list(v, PB__SETTING_KIND__SETTING_ACME_DOMAIN, list_names, &l));
    ctl_out_end(v);
    return OK;
}

static int certificate_list_run(struct verb *v, int argc, char **argv)
{
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    enum err e = list_all(v);
    if (e != OK) {
        return old_setting_fail("certificate", "list", e);
    }
    return 0;
}

VERB(certificate_list) = {
    .name = "certificate list",
    .old_args = "[--json]",
    .help = "list the names that ACME looks after, with expiry, next try and last error",
    .old_run = certificate_list_run,
};
