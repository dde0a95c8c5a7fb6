#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/sending/limit_use.h"
#include "deploy/admin/verbs/verb.h"
#include "storage/mailbox/key.h"

#define LINE "%-5s  %-15s  %10s  %10s  %s"

static const struct verb_param limit_show_params[] = {
    VERB_LIMIT_SUBJECT_PARAMS,
    {NULL},
};

#define OWN_CELL(name, what)                                                                                           \
    name, CELL_NUMBER,                                                                                                 \
        what " This is the value set directly for the requested name. 0 means unlimited. Null means that the limit "   \
             "is inherited.",                                                                                          \
        .only = FORM_JSON

static const struct verb_cell default_cells[] = {
    {"limit", CELL_TEXT, "Name of the sending limit, such as messages_hour."},
    {"max", CELL_NUMBER, "Default value of the sending limit. 0 means unlimited."},
    {NULL},
};

static const struct verb_cell limit_show_fields[] = {
    {OWN_CELL("messages_hour", "Maximum number of outgoing messages per hour.")},
    {OWN_CELL("messages_day", "Maximum number of outgoing messages per day.")},
    {OWN_CELL("recipients_hour", "Maximum number of recipients of outgoing mail per hour.")},
    {OWN_CELL("recipients_day", "Maximum number of recipients of outgoing mail per day.")},
    {OWN_CELL("failed_percent",
              "Maximum percentage of the recipients of one day's outgoing mail for which delivery may fail.")},
    {OWN_CELL("spam_hour", "Number of spam messages within an hour at which the account is put on hold.")},
    {"held", CELL_TEXT, "Reason why the user's outgoing mail is on hold. Empty if it is not on hold.", .coded = true},
    {"tenant_held", CELL_TEXT, VERB_TENANT_HELD_HELP, .optional = true},
    {"limits", CELL_LIST,
     "Sending limits in effect, each with the amount used so far. Limits for a single user are listed first, followed "
     "by limits on the combined mail of several users.",
     verb_limit_cells},
    {"defaults", CELL_LIST,
     "Default sending limits from the API server's configuration, which apply if no limit was set with `limit set`. "
     "Present only in the API.",
     default_cells},
    {NULL},
};

static void limits_say(struct verb *v, const struct verb_limit_use *use)
{
    verb_say(v, LINE, "SCOPE", "LIMIT", "USED", "MAX", "SET BY");
    for (const struct verb_limit_row *r = use->rows; r < use->rows + use->n_rows; r++) {
        char used[16];
        char max[16];
        verb_say(v, LINE, r->scope, verb_limit_names[r->kind].field, verb_limit_used_text(r, used),
                 verb_limit_max_text(r, max), verb_safe(&v->arena, r->set_by));
    }
    if (use->held[0] != '\0') {
        verb_say(v, "the account is held: %s", verb_safe(&v->arena, use->held));
    }
}

/* Returns the limit for each user that is set for `name` itself, or NULL. */
static const uint32_t *own_limit_find(const char *name, const struct verb_limit_use *use, enum limit_kind kind)
{
    for (const struct verb_limit_row *r = use->rows; r < use->rows + use->n_rows; r++) {
        if (r->kind == kind && strcmp(r->scope, "each") == 0 && strcmp(r->set_by, name) == 0) {
            return r->max;
        }
    }
    return NULL;
}

/* Outputs the limits that are set for `name` itself, as the members that `limit set` accepts. */
static void own_limits_give(struct verb *v, const char *name, const struct verb_limit_use *use)
{
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
        const uint32_t *max = own_limit_find(name, use, kind);
        VERB_FIELDS(v, {verb_limit_names[kind].field, .number = max != NULL ? *max : 0, .none = max == NULL});
    }
}

static enum err defaults_give(struct verb *v)
{
    uint64_t defaults[LIMIT_KINDS];
    TRY(verb_limit_defaults(v, defaults));
    verb_list(v, "defaults");
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
        VERB_ROW(v, {"limit", .text = verb_limit_names[kind].field}, {"max", .number = defaults[kind]});
    }
    return OK;
}

static enum err tenant_hold_find_reason(struct verb *v, const struct verb_setting_owner *subject, const char **out)
{
    const Pb__HostedDomain *domain = NULL;
    if (subject->domain != NULL) {
        TRY(store_optional(verb_domain_owner(v, subject->domain, &domain)));
    }
    return verb_tenant_hold_reason(v, domain != NULL ? domain->tenant : 0, out);
}

static enum err limit_show_run(struct verb *v)
{
    struct verb_setting_owner subject;
    struct verb_limit_use use;
    const char *tenant_held;
    TRY(verb_limit_subject(v, &subject));
    TRY(tenant_hold_find_reason(v, &subject, &tenant_held));
    TRY(verb_report(v, verb_limit_use_read(v, &subject, &use), subject.name));
    own_limits_give(v, subject.name, &use);
    if (tenant_held[0] != '\0') {
        VERB_FIELDS(v, {"tenant_held", .text = tenant_held});
    }
    verb_limit_use_give(v, &use);
    if (verb_form(v) == FORM_DATA) {
        TRY(defaults_give(v));
    }
    if (verb_form(v) == FORM_LINES) {
        limits_say(v, &use);
    }
    if (verb_form(v) == FORM_LINES && tenant_held[0] != '\0') {
        verb_say(v, "the tenant is held: %s", verb_safe(&v->arena, tenant_held));
    }
    return OK;
}

VERB(limit_show) = {
    .name = "limit show",
    .group = GROUP_SENDING,
    .help = "show the sending limits that apply, where each limit is set, and how much of it has been used",
    .params = limit_show_params,
    .fields = limit_show_fields,
    .forms = FORM_TABLE | FORM_JSON,
    .run = limit_show_run,
    .route = "GET /v1/limits/{name}, GET /v1/users/{address}/limits",
    .role = ROLE_USER,
};
