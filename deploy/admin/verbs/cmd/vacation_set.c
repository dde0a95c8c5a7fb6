#include "deploy/admin/account_files/vacation.h"
#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/users/vacation.h"
#include "deploy/config/config.h"

/* Other verbs read "7d" as a week ago, which nobody means here. */
static enum err moment_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_ms)
{
    if (config_ms_parse(text, out_ms) == OK) {
        return verb_refuse(v, p->name,
                           CODED("away.duration", "give a date or a time, such as 2026-11-30, instead of a duration"));
    }
    return verb_type_check(v, p, text, out_ms);
}

static const struct verb_param vacation_set_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user."},
    {"enabled", PARAM_BOOL, PARAM_OPTION,
     "Whether automatic replies are sent. Turning them off keeps the text. A new reply is enabled by default."},
    {"subject", PARAM_TEXT, PARAM_OPTION | PARAM_NULLABLE | PARAM_UNSCOPED,
     "Subject of the automatic reply. It must be a single line.", .label = "TEXT"},
    {"text", PARAM_TEXT, PARAM_OPTION | PARAM_NULLABLE | PARAM_UNSCOPED,
     "Text of the automatic reply, at most 8,000 bytes."},
    {"from", PARAM_TIME, PARAM_OPTION | PARAM_NULLABLE, "Time at which automatic replies start.", .label = "TIME",
     .check = moment_check},
    {"until", PARAM_TIME, PARAM_OPTION | PARAM_NULLABLE, "Time at which automatic replies stop.", .label = "TIME",
     .check = moment_check},
    {NULL},
};

static void members_take(const struct verb *v, Pb__Vacation *io)
{
    if (verb_sets(v, "enabled")) {
        io->enabled = !verb_given(v, "enabled") || verb_number(v, "enabled") != 0;
    }
    if (verb_sets(v, "subject")) {
        io->subject = (char *)(uintptr_t)verb_text_or(v, "subject", "");
    }
    if (verb_sets(v, "text")) {
        io->text = (char *)(uintptr_t)verb_text_or(v, "text", "");
    }
    if (verb_sets(v, "from")) {
        io->from_s = (int64_t)(verb_number(v, "from") / 1000);
    }
    if (verb_sets(v, "until")) {
        io->until_s = (int64_t)(verb_number(v, "until") / 1000);
    }
}

static enum err vacation_set_edit(struct verb *v, const Pb__Vacation *old, void *user, const Pb__Vacation **out)
{
    Pb__Vacation *made = user;
    const char *member;
    TRY(verb_vacation_precondition(v, old));
    pb__vacation__init(made);
    made->enabled = true;
    if (old != NULL) {
        *made = *old;
    }
    members_take(v, made);
    const struct phrase *problem = import_vacation_problem(made, &member);
    if (problem != NULL) {
        return verb_fail(v, ERR_INVAL, member, "%p", NESTED(problem));
    }
    *out = made;
    return OK;
}

static enum err vacation_set_run(struct verb *v)
{
    const Pb__ResolvedTarget *account;
    Pb__Vacation made = PB__VACATION__INIT;
    TRY(verb_account_find(v, verb_text(v, "address"), &account));
    TRY(verb_vacation_change(v, account->name, vacation_set_edit, &made));
    verb_vacation_give(v, account, &made);
    return OK;
}

VERB(vacation_set) = {
    .name = "vacation set",
    .group = GROUP_USERS,
    .help = "set a user's automatic (vacation) reply; each sender gets at most one reply in 7 days",
    .params = vacation_set_params,
    .fields = verb_vacation_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = vacation_set_run,
    .route = "PUT|PATCH /v1/users/{address}/vacation",
    .role = ROLE_USER,
};
