#include "deploy/admin/verbs/sending/limit.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/verb.h"

const struct verb_limit_name verb_limit_names[LIMIT_KINDS] = {
    [LIMIT_MESSAGES_HOUR] = {"messages_hour", "limits.user_messages_hour"},
    [LIMIT_MESSAGES_DAY] = {"messages_day", "limits.user_messages_day"},
    [LIMIT_RECIPIENTS_HOUR] = {"recipients_hour", "limits.user_recipients_hour"},
    [LIMIT_RECIPIENTS_DAY] = {"recipients_day", "limits.user_recipients_day"},
    [LIMIT_FAILED_PERCENT] = {"failed_percent", "limits.user_failed_percent"},
    [LIMIT_SPAM_HOUR] = {"spam_hour", "limits.user_spam_hour"},
};

enum err verb_limit_subject(struct verb *v, struct verb_setting_owner *out)
{
    return verb_setting_owner_find(v, "name", verb_given(v, "all") ? LIMIT_CLUSTER : verb_text(v, "name"), out);
}

void verb_limit_cells_fill(Pb__LimitValues *values, struct verb_value out[LIMIT_KINDS])
{
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
        const Pb__LimitValue *value = *limit_value(values, kind);
        out[kind] = (struct verb_value){verb_limit_names[kind].field, .none = value == NULL};
        if (value != NULL) {
            out[kind].number = value->value;
        }
    }
}

/* What a change is made of. The setting that is written points into it. */
struct editing {
    struct verb_limit_edit edit;
    bool total;
    Pb__SendLimits limits;
    Pb__LimitValues values;
    Pb__LimitValues now;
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

static bool limit_differs(const Pb__LimitValue *a, const Pb__LimitValue *b)
{
    if (a == NULL || b == NULL) {
        return a != b;
    }
    return a->value != b->value;
}

/* ERR_EXISTS: nothing changes. */
static enum err limits_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct editing *e = user;
    pb__send_limits__init(&e->limits);
    pb__limit_values__init(&e->values);
    if (op->setting->limits == NULL) {
        op->setting->limits = &e->limits;
    }
    const char *before = verb_text_of(&v->arena, limits_describe, op->setting->limits);
    Pb__LimitValues **values = e->total ? &op->setting->limits->total : &op->setting->limits->each;
    if (*values == NULL) {
        *values = &e->values;
    }
    bool changed = false;
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
        Pb__LimitValue **value = limit_value(*values, kind);
        if (e->edit.named[kind] && limit_differs(*value, e->edit.values[kind])) {
            *value = e->edit.values[kind];
            changed = true;
        }
    }
    e->now = **values;
    if (!changed) {
        return ERR_EXISTS;
    }
    if (pb__limit_values__get_packed_size(*values) == 0) {
        *values = NULL;
    }
    op->remove = op->setting->limits->each == NULL && op->setting->limits->total == NULL;
    verb_audit(v, op->setting->name, before, verb_text_of(&v->arena, limits_describe, op->setting->limits));
    return OK;
}

enum err verb_limit_change(struct verb *v, const struct verb_limit_edit *edit, Pb__LimitValues *out)
{
    struct editing editing = {.edit = *edit, .total = verb_given(v, "total")};
    struct verb_setting_owner subject = {.name = NULL};
    TRY(verb_limit_subject(v, &subject));
    if (editing.total && subject.user != NULL) {
        return verb_refuse(v, "total",
                           CODED("limit.total_scope", "--total can be used only with a domain or with --all"));
    }
    if (edit->values[LIMIT_SPAM_HOUR] != NULL && editing.total) {
        return verb_refuse(
            v, "spam_hour",
            CODED("limit.total_spam", "--spam-hour applies to each user, and cannot be used with --total"));
    }
    if (edit->values[LIMIT_SPAM_HOUR] != NULL) {
        TRY(verb_require(v, FEATURE_OUTGOING_SPAM));
    }
    enum err e = verb_setting_change(v, PB__SETTING_KIND__SETTING_LIMITS, subject.name, limits_edit, &editing);
    *out = editing.now;
    if (e == ERR_EXISTS && !edit->removes) {
        return OK;
    }
    if (e == ERR_EXISTS) {
        e = ERR_NOTFOUND;
    }
    return verb_missing(v, e, subject.name,
                        PHRASE("no_limit", "no such limit is set (see `pillarbox ctl limit list`)"));
}
