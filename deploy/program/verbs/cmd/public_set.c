#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/domains/public.h"
#include "deploy/program/verbs/directory/setting.h"
#include "deploy/program/zone/zone_public.h"
#include "proto/base/scope.h"

#define WHAT "public set"
#define WHY_BYTES_MAX 4096

/* A field that is NULL stays as it is. */
struct change {
    const char *hostname, *ports, *spf;
    Pb__PublicProfile result;
};

static void field_change(char **field, const char *text)
{
    if (text != NULL) {
        *field = (char *)(uintptr_t)text;
    }
}

static void change_apply(struct change *ch, const Pb__PublicProfile *old)
{
    pb__public_profile__init(&ch->result);
    if (old != NULL) {
        ch->result = *old;
    }
    field_change(&ch->result.hostname, ch->hostname);
    field_change(&ch->result.ports, ch->ports);
    field_change(&ch->result.spf, ch->spf);
}

static enum err profile_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct change *ch = user;
    const char *before = verb_public_state(v, op->setting);
    change_apply(ch, op->setting->public_profile);
    op->setting->public_profile = &ch->result;
    verb_audit(v, op->setting->name, before, verb_public_state(v, op->setting));
    return OK;
}

static int public_set_run(struct verb *v, int argc, char **argv)
{
    struct change ch;
    SCOPED_BUF(why, WHY_BYTES_MAX);
    ch.hostname = ctl_option(&argc, argv, "--hostname");
    ch.ports = ctl_option(&argc, argv, "--ports");
    ch.spf = ctl_option(&argc, argv, "--spf");
    if (argc != 0 || (ch.hostname == NULL && ch.ports == NULL && ch.spf == NULL)) {
        return CTL_USAGE;
    }
    change_apply(&ch, NULL);
    enum err e = zone_public_check(&ch.result, &why);
    if (e != OK) {
        old_fail_why(WHAT, buf_slice(&why), e);
        return CTL_USAGE;
    }
    e = verb_setting_change(v, PB__SETTING_KIND__SETTING_PUBLIC, PUBLIC_BY_OPERATOR, profile_edit, &ch);
    if (e == ERR_LIMIT) {
        return old_fail_why(WHAT, slice_str("the name, the ports and the SPF terms may have 8 KiB together"), e);
    }
    if (e != OK) {
        return old_setting_fail(WHAT, "", e);
    }
    return 0;
}

VERB(public_set) = {
    .name = WHAT,
    .old_args = "[--hostname HOST] [--ports LIST] [--spf TERMS]",
    .help = "set the host name, ports and SPF terms for `domain dns`, written as the keys public.*; \"\" unsets one",
    .old_run = public_set_run,
};
