#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_public.h"
#include "deploy/program/ctl/ctl_setting.h"
#include "deploy/program/zone/zone_public.h"
#include "proto/base/scope.h"

#define VERB "public set"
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

static enum err profile_edit(struct ctl *c, Pb__OpSettingSet *op, void *user)
{
    struct change *ch = user;
    const char *before = ctl_public_state(c, op->setting);
    change_apply(ch, op->setting->public_profile);
    op->setting->public_profile = &ch->result;
    ctl_audit(c, op->setting->name, before, ctl_public_state(c, op->setting));
    return OK;
}

static int public_set_run(struct ctl *c, int argc, char **argv)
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
        ctl_fail_why(VERB, buf_slice(&why), e);
        return CTL_USAGE;
    }
    e = ctl_setting_change(c, PB__SETTING_KIND__SETTING_PUBLIC, PUBLIC_BY_OPERATOR, profile_edit, &ch);
    if (e == ERR_LIMIT) {
        return ctl_fail_why(VERB, slice_str("the name, the ports and the SPF terms may have 8 KiB together"), e);
    }
    if (e != OK) {
        return ctl_setting_fail(VERB, "", e);
    }
    return 0;
}

CTL_CMD(public_set) = {
    .name = VERB,
    .args = "[--hostname HOST] [--ports LIST] [--spf TERMS]",
    .help = "set the host name, ports and SPF terms for `domain dns`, written as the keys public.*; \"\" unsets one",
    .run = public_set_run,
};
