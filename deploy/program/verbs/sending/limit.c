#include "deploy/program/verbs/sending/limit.h"

#include <stdio.h>

#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/ctl/ctl_text.h"
#include "proto/message/mail_address.h"

const struct verb_limit_name verb_limit_names[LIMIT_KINDS] = {
    [LIMIT_MESSAGES_HOUR] = {"--messages-hour", "messages_hour"},
    [LIMIT_MESSAGES_DAY] = {"--messages-day", "messages_day"},
    [LIMIT_RECIPIENTS_HOUR] = {"--recipients-hour", "recipients_hour"},
    [LIMIT_RECIPIENTS_DAY] = {"--recipients-day", "recipients_day"},
    [LIMIT_FAILED_PERCENT] = {"--failed-percent", "failed_percent"},
};

static enum err subject_find(struct verb *v, const char *name, struct verb_limit_subject *out)
{
    *out = (struct verb_limit_subject){.name = LIMIT_CLUSTER};
    if (mail_address_has_at(slice_str(name))) {
        TRY(verb_account_find(v, name, &out->user));
        out->name = out->user->name;
        out->domain = mail_address_domain(out->name);
    } else if (strcmp(name, "--all") != 0 && strcmp(name, LIMIT_CLUSTER) != 0) {
        TRY(verb_domain_find(v, name, &out->domain));
        out->name = out->domain;
    }
    return OK;
}

int verb_limit_subject(struct verb *v, const char *what, int argc, char **argv, struct verb_limit_subject *out)
{
    if (argc != 1 || (argv[0][0] == '-' && strcmp(argv[0], "--all") != 0)) {
        return CTL_USAGE;
    }
    enum err e = subject_find(v, argv[0], out);
    if (e != OK) {
        return old_missing(what, argv[0], e, "there is no such user or domain");
    }
    return 0;
}

/* What a change is made of. The setting that is written points into it. */
struct editing {
    struct verb_limit_edit edit;
    bool total;
    Pb__SendLimits limits;
    Pb__LimitValues values;
};

static enum err values_describe(Pb__LimitValues *values, const char *prefix, struct buf *out)
{
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS && values != NULL; kind++) {
        const Pb__LimitValue *value = *limit_value(values, kind);
        if (value != NULL) {
            TRY(buf_printf(out, " %s%s=%u", prefix, verb_limit_names[kind].field, value->value));
        }
    }
    return OK;
}

static enum err limits_describe(const void *of, struct buf *out)
{
    const Pb__SendLimits *limits = of;
    TRY(values_describe(limits->each, "", out));
    return values_describe(limits->total, "total_", out);
}

static enum err limits_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct editing *e = user;
    pb__send_limits__init(&e->limits);
    pb__limit_values__init(&e->values);
    if (op->setting->limits == NULL) {
        op->setting->limits = &e->limits;
    }
    const char *before = verb_text_of(&v->arena, limits_describe, op->setting->limits);
    Pb__LimitValues **part = e->total ? &op->setting->limits->total : &op->setting->limits->each;
    if (*part == NULL) {
        *part = &e->values;
    }
    bool changed = false;
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
        Pb__LimitValue **value = limit_value(*part, kind);
        if (e->edit.named[kind] && *value != e->edit.values[kind]) {
            *value = e->edit.values[kind];
            changed = true;
        }
    }
    if (!changed) {
        return ERR_NOTFOUND;
    }
    if (pb__limit_values__get_packed_size(*part) == 0) {
        *part = NULL;
    }
    op->remove = op->setting->limits->each == NULL && op->setting->limits->total == NULL;
    verb_audit(v, op->setting->name, before, verb_text_of(&v->arena, limits_describe, op->setting->limits));
    return OK;
}

int verb_limit_change(struct verb *v, const char *what, int argc, char **argv, const struct verb_limit_edit *edit)
{
    struct editing editing = {.edit = *edit, .total = ctl_flag(&argc, argv, "--total")};
    struct verb_limit_subject subject;
    int status = verb_limit_subject(v, what, argc, argv, &subject);
    if (status != 0) {
        return status;
    }
    if (editing.total && subject.user != NULL) {
        fprintf(stderr, "pillarbox ctl: %s: --total is for a domain or --all\n", what);
        return CTL_USAGE;
    }
    enum err e = verb_setting_change(v, PB__SETTING_KIND__SETTING_LIMITS, subject.name, limits_edit, &editing);
    if (e == ERR_NOTFOUND) {
        return old_missing(what, subject.name, e, "no such limit is set (see `pillarbox ctl limit list`)");
    }
    if (e != OK) {
        return old_setting_fail(what, subject.name, e);
    }
    return 0;
}
