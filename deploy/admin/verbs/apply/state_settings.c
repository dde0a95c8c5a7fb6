#include "deploy/admin/verbs/apply/state_settings.h"

#include "deploy/admin/verbs/domains/relayed.h"
#include "deploy/admin/verbs/expunge/autoexpunge.h"
#include "deploy/admin/verbs/journal/journal.h"
#include "deploy/admin/verbs/sending/limit.h"
#include "deploy/admin/verbs/users/restrictions.h"

extern VERB(access_remove);
extern VERB(access_set);
extern VERB(autoexpunge_remove);
extern VERB(autoexpunge_set);
extern VERB(brand_remove);
extern VERB(brand_set);
extern VERB(brand_show);
extern VERB(domain_default_namespace);
extern VERB(domain_login);
extern VERB(domain_relay);
extern VERB(journal_remove);
extern VERB(journal_set);
extern VERB(limit_remove);
extern VERB(limit_set);
extern VERB(sender_clear);
extern VERB(sender_set);
extern VERB(share_anyone);
extern VERB(sieve_delete);
extern VERB(sieve_put);
extern VERB(user_login);
extern VERB(vacation_remove);
extern VERB(vacation_set);
extern VERB(vacation_show);

/* Takes `members`, which is NULL if there was no memory for it. */
static enum err members_add(json_t *io, json_t *members)
{
    if (json_object_update_new(io, members) != 0) {
        return ERR_NOMEM;
    }
    return OK;
}

/* --- from a setting to its entry --- */

static enum err present_rule_note(struct verb *v, const Pb__AutoexpungeRule *rule, json_t *entry)
{
    const char *age = verb_autoexpunge_age_words(v, rule->age_ms);
    int failed;
    TRY_ALLOC(age);
    if (rule->mailbox[0] == '\0') {
        failed = json_object_set_new(entry, verb_autoexpunge_folder_kind(rule), json_string(age));
    } else {
        failed = json_array_append_new(json_object_get(entry, "mailboxes"), json_pack("s++", rule->mailbox, "=", age));
    }
    if (failed != 0) {
        return ERR_NOMEM;
    }
    return OK;
}

static enum err autoexpunge_describe(struct verb *v, const struct state_kind_def *, const Pb__Setting *s, json_t *io)
{
    TRY(members_add(io, json_pack("{snsns[]}", "trash", "junk", "mailboxes")));
    for (size_t i = 0; i < s->autoexpunge->n_rules; i++) {
        TRY(present_rule_note(v, s->autoexpunge->rules[i], io));
    }
    return OK;
}

static enum err journal_describe(struct verb *v, const struct state_kind_def *, const Pb__Setting *s, json_t *io)
{
    bool applies;
    TRY(verb_journal_refresh(v, s, &applies));
    if (!applies) {
        return ERR_NOTFOUND;
    }
    return members_add(io, json_pack("{sssb}", "to", s->journal->to, "junk", s->journal->junk));
}

static const char *text_or_null(const char *text)
{
    if (text[0] != '\0') {
        return text;
    }
    return NULL;
}

static enum err access_rule_describe(struct verb *v, const Pb__AccessRule *rule, json_t *io)
{
    struct verb_access_words words;
    if (access_rule_is_empty(rule)) {
        return ERR_NOTFOUND;
    }
    TRY(verb_access_words_make(v, rule, &words));
    return members_add(io, json_pack("{ss?ss?ss?ss?}", "protocols", text_or_null(words.protocols), "allow",
                                     text_or_null(words.allow), "deny", text_or_null(words.deny), "networks",
                                     text_or_null(rule->networks)));
}

static enum err own_access_describe(struct verb *v, const struct state_kind_def *, const Pb__Setting *s, json_t *io)
{
    return access_rule_describe(v, verb_access_own_rule(v, s), io);
}

static enum err customer_access_describe(struct verb *v, const struct state_kind_def *, const Pb__Setting *s,
                                         json_t *io)
{
    return access_rule_describe(v, access_rule_of(s->access, ACCESS_CUSTOMER), io);
}

static enum err limit_values_describe(Pb__LimitValues *values, json_t *io)
{
    if (values == NULL) {
        return ERR_NOTFOUND;
    }
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
        const Pb__LimitValue *value = *limit_value(values, kind);
        if (value != NULL) {
            TRY(members_add(io, json_pack("{sI}", verb_limit_names[kind].field, (json_int_t)value->value)));
        }
    }
    return OK;
}

static enum err each_limits_describe(struct verb *, const struct state_kind_def *, const Pb__Setting *s, json_t *io)
{
    return limit_values_describe(s->limits->each, io);
}

static enum err total_limits_describe(struct verb *, const struct state_kind_def *, const Pb__Setting *s, json_t *io)
{
    return limit_values_describe(s->limits->total, io);
}

static enum err login_names_describe(struct verb *, const struct state_kind_def *, const Pb__Setting *s, json_t *io)
{
    return members_add(
        io, json_pack("{so}", "login_names", verb_state_texts(s->login_names->names, s->login_names->n_names)));
}

static enum err senders_describe(struct verb *, const struct state_kind_def *, const Pb__Setting *s, json_t *io)
{
    return members_add(io, json_pack("{soso}", "blocked", verb_state_texts(s->senders->blocked, s->senders->n_blocked),
                                     "allowed", verb_state_texts(s->senders->allowed, s->senders->n_allowed)));
}

static enum err vacation_describe(struct verb *v, const struct state_kind_def *k, const Pb__Setting *s, json_t *io)
{
    return verb_state_shown(v, k, &verbs_vacation_show, s->name, io);
}

static enum err sharing_describe(struct verb *, const struct state_kind_def *, const Pb__Setting *s, json_t *io)
{
    return members_add(io, json_pack("{sI}", "max", (json_int_t)s->sharing->anyone_max));
}

static enum err namespace_describe(struct verb *v, const struct state_kind_def *k, const Pb__Setting *s, json_t *io)
{
    return verb_state_shown(v, k, &verbs_domain_default_namespace, s->name, io);
}

static enum err login_url_describe(struct verb *, const struct state_kind_def *, const Pb__Setting *s, json_t *io)
{
    return members_add(io, json_pack("{ss}", "url", s->login_url->url));
}

static enum err relay_list_describe(struct verb *v, const struct state_kind_def *, const Pb__Setting *s, json_t *io)
{
    struct verb_set names;
    if (!s->recipients->listed_only) {
        return ERR_NOTFOUND;
    }
    TRY(verb_relayed_list(v, s->name, &names));
    TRY(members_add(io, json_pack("{s[]}", "addresses")));
    for (size_t i = 0; i < names.n; i++) {
        if (json_array_append_new(json_object_get(io, "addresses"), json_pack("s++", names.list[i], "@", s->name)) !=
            0) {
            return ERR_NOMEM;
        }
    }
    return OK;
}

static enum err script_describe(const Pb__Setting *s, const char *name, json_t *io)
{
    for (size_t i = 0; i < s->sieve_global->n_scripts; i++) {
        const Pb__GlobalScript *script = s->sieve_global->scripts[i];
        if (strcmp(script->name, name) == 0) {
            return members_add(
                io, json_pack("{so?}", "text", json_stringn((const char *)script->text.data, script->text.len)));
        }
    }
    return ERR_NOTFOUND;
}

static enum err before_script_describe(struct verb *, const struct state_kind_def *, const Pb__Setting *s, json_t *io)
{
    return script_describe(s, "before", io);
}

static enum err after_script_describe(struct verb *, const struct state_kind_def *, const Pb__Setting *s, json_t *io)
{
    return script_describe(s, "after", io);
}

static enum err brand_describe(struct verb *v, const struct state_kind_def *k, const Pb__Setting *, json_t *io)
{
    return verb_state_shown(v, k, &verbs_brand_show, json_string_value(json_object_get(io, k->key)), io);
}

/* --- the lists --- */

#define KIND(name) .setting = PB__SETTING_KIND__SETTING_##name
#define BY_CUSTOMER "{\"customer\": true}"
#define IN_TOTAL "{\"total\": true}"
#define OFF "{\"off\": true}"
#define SCRIPT(name) "{\"name\": \"" name "\", \"no_wait\": true}"

/* A list is unlisted if users change its entries themselves, so that a saved state would undo their changes, or if its
 * entries have secrets or can be very large. */
// clang-format off
static const struct state_kind_def state_settings[] = {
    {"autoexpunge", "autoexpunge", "name", &verbs_autoexpunge_set, &verbs_autoexpunge_remove, KIND(AUTOEXPUNGE),
     .role = ROLE_TENANT, .describe = autoexpunge_describe},
    {"journal", "journals", "name", &verbs_journal_set, &verbs_journal_remove, KIND(JOURNAL),
     .role = ROLE_TENANT, .describe = journal_describe},
    {"access", "access", "name", &verbs_access_set, &verbs_access_remove, KIND(ACCESS),
     .together = "protocols|allow|deny", .role = ROLE_TENANT, .describe = own_access_describe},
    {"customer_access", "customer_access", "name", &verbs_access_set, &verbs_access_remove, KIND(ACCESS),
     BY_CUSTOMER, BY_CUSTOMER, "protocols|allow|deny", .role = ROLE_PROVIDER, .describe = customer_access_describe},
    {"sending_limits", "sending_limits", "name", &verbs_limit_set, &verbs_limit_remove, KIND(LIMITS),
     .role = ROLE_PROVIDER, .describe = each_limits_describe},
    {"total_limits", "total_limits", "name", &verbs_limit_set, &verbs_limit_remove, KIND(LIMITS),
     IN_TOTAL, IN_TOTAL, .role = ROLE_PROVIDER, .describe = total_limits_describe},
    {"login_names", "login_names", "name", &verbs_user_login, &verbs_user_login, KIND(LOGIN_NAMES),
     .remove_members = OFF, .role = ROLE_PROVIDER, .describe = login_names_describe},
    {"senders", "senders", "name", &verbs_sender_set, &verbs_sender_clear, KIND(SENDERS),
     .role = ROLE_TENANT, .unlisted = true, .describe = senders_describe},
    {"vacation", "vacations", "name", &verbs_vacation_set, &verbs_vacation_remove, KIND(VACATION),
     .role = ROLE_TENANT, .unlisted = true, .describe = vacation_describe},
    {"sharing", "sharing", "name", &verbs_share_anyone, &verbs_share_anyone, KIND(SHARING),
     .remove_members = "{\"default\": true}", .role = ROLE_PROVIDER, .describe = sharing_describe},
    {"namespace", "namespaces", "name", &verbs_domain_default_namespace, &verbs_domain_default_namespace,
     KIND(NAMESPACE), .remove_members = "{\"prefix\": \"\", \"separator\": \"/\"}", .together = "prefix|separator",
     .role = ROLE_TENANT, .describe = namespace_describe},
    {"login_url", "login_urls", "name", &verbs_domain_login, &verbs_domain_login, KIND(LOGIN_URL),
     .remove_members = OFF, .together = "url|token|ca", .role = ROLE_OPERATOR, .unlisted = true,
     .describe = login_url_describe},
    {"relay_list", "relay_lists", "name", &verbs_domain_relay, &verbs_domain_relay, KIND(RECIPIENTS),
     "{\"only\": true}", OFF, .role = ROLE_OPERATOR, .unlisted = true, .describe = relay_list_describe},
    {"script_before", "scripts_before", "domain", &verbs_sieve_put, &verbs_sieve_delete, KIND(SIEVE_GLOBAL),
     SCRIPT("before"), SCRIPT("before"), .role = ROLE_OPERATOR, .describe = before_script_describe},
    {"script_after", "scripts_after", "domain", &verbs_sieve_put, &verbs_sieve_delete, KIND(SIEVE_GLOBAL),
     SCRIPT("after"), SCRIPT("after"), .role = ROLE_OPERATOR, .describe = after_script_describe},
    {"brand", "brands", "tenant", &verbs_brand_set, &verbs_brand_remove, KIND(BRAND),
     .role = ROLE_TENANT, .unlisted = true, .describe = brand_describe},
};
// clang-format on

static_assert(sizeof(state_settings) / sizeof(state_settings[0]) == STATE_SETTING_LISTS);

const struct state_kind_def *verb_state_setting_def(enum state_kind kind)
{
    return &state_settings[kind - STATE_SETTINGS];
}
