#include "deploy/admin/verbs/apply/state_settings.h"

#include "deploy/admin/verbs/directory/source.h"
#include "deploy/admin/verbs/domains/external_login.h"
#include "deploy/admin/verbs/domains/relayed.h"
#include "deploy/admin/verbs/expunge/autoexpunge.h"
#include "deploy/admin/verbs/journal/journal.h"
#include "deploy/admin/verbs/json/binding.h"
#include "deploy/admin/verbs/logins/masters.h"
#include "deploy/admin/verbs/logins/options.h"
#include "deploy/admin/verbs/sending/limit.h"
#include "deploy/admin/verbs/sending/route.h"
#include "deploy/admin/verbs/sieve/sieve.h"
#include "deploy/admin/verbs/users/restrictions.h"
#include "frontend/auth/auth.h"
#include "frontend/auth/credentials_hash.h"
#include "proto/mail/public.h"
#include "proto/mail/queue_kind.h"
#include "storage/mailbox/pb.h"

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
extern VERB(issuer_add);
extern VERB(issuer_remove);
extern VERB(journal_remove);
extern VERB(journal_set);
extern VERB(limit_remove);
extern VERB(limit_set);
extern VERB(master_add);
extern VERB(master_remove);
extern VERB(public_remove);
extern VERB(public_set);
extern VERB(route_add);
extern VERB(route_remove);
extern VERB(sender_clear);
extern VERB(sender_set);
extern VERB(share_anyone);
extern VERB(sieve_delete);
extern VERB(sieve_put);
extern VERB(source_add);
extern VERB(source_remove);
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

/* The value of a parameter of the kind's verb `set`. */
struct option_value {
    const char *member;
    const char *text;  /* NULL if there was no memory for it. */
    json_int_t number; /* The value of a number or a flag, whose text is empty. */
};

/* Adds the options that differ from their defaults. The list ends with {NULL}. */
static enum err options_add(const struct state_kind_def *k, const struct option_value *options, json_t *io)
{
    for (const struct option_value *o = options; o->member != NULL; o++) {
        const struct verb_param *p = verb_member_find(k->set, o->member);
        TRY_ALLOC(o->text);
        if (o->number != 0 && p->type == PARAM_FLAG) {
            TRY(members_add(io, json_pack("{sb}", o->member, true)));
        } else if (o->number != 0) {
            TRY(members_add(io, json_pack("{sI}", o->member, o->number)));
        } else if (o->text[0] != '\0' && (p->otherwise == NULL || strcmp(o->text, p->otherwise) != 0)) {
            /* A password or a file of certificates need not be UTF-8, and must reach the verb unchanged. */
            TRY(members_add(io, json_pack("{so}", o->member, json_string_nocheck(o->text))));
        }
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

static enum err login_url_describe(struct verb *v, const struct state_kind_def *k, const Pb__Setting *s, json_t *io)
{
    const Pb__LoginUrl *u = s->login_url;
    const struct option_value options[] = {
        {"url", u->url}, {"token", u->token}, {"ca", arena_slice_str(&v->arena, pb_slice(u->authorities))}, {NULL}};
    return options_add(k, options, io);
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

static enum err scripts_describe(struct verb *, const struct state_kind_def *, const Pb__Setting *s, json_t *io)
{
    for (size_t i = 0; i < s->sieve_global->n_scripts; i++) {
        const Pb__GlobalScript *script = s->sieve_global->scripts[i];
        json_t *text = json_stringn((const char *)script->text.data, script->text.len);
        if (json_array_append_new(io, json_pack("{ssso?}", "name", script->name, "text", text)) != 0) {
            return ERR_NOMEM;
        }
    }
    return OK;
}

static enum err brand_describe(struct verb *v, const struct state_kind_def *k, const Pb__Setting *, json_t *io)
{
    return verb_state_shown(v, k, &verbs_brand_show, json_string_value(json_object_get(io, k->key)), io);
}

/* --- the cluster's settings --- */

static enum err route_describe(struct verb *v, const struct state_kind_def *k, const Pb__Setting *s, json_t *io)
{
    static const Pb__Smarthost none = PB__SMARTHOST__INIT;
    const Pb__Route *r = s->route;
    const Pb__Smarthost *first = r->n_smarthosts > 0 ? r->smarthosts[0] : &none;
    const char *kinds[QUEUE_KINDS_MAX];
    const struct verb_texts kind_names = {(char **)(uintptr_t)kinds, queue_kinds_names(r->kinds, kinds)};
    const struct option_value options[] = {
        {"from", verb_texts_join(v, (struct verb_texts){r->from, r->n_from}, ",")},
        {"to", verb_texts_join(v, (struct verb_texts){r->to, r->n_to}, ",")},
        {"site", verb_texts_join(v, (struct verb_texts){r->site, r->n_site}, ",")},
        {"kind", verb_texts_join(v, kind_names, ",")},
        {"direct", "", r->direct},
        {"smarthost", verb_route_smarthosts(v, r)},
        {"tls", first->tls},
        {"user", first->user},
        {"password_file", first->password},
        {"source", verb_route_sources(v, r)},
        {"helo", r->helo},
        {"connections", "", r->connections_max},
        {"messages_minute", "", r->messages_minute},
        {"dkim", r->dkim},
        {NULL},
    };
    return options_add(k, options, io);
}

static enum err issuer_describe(struct verb *v, const struct state_kind_def *k, const Pb__Setting *s, json_t *io)
{
    const Pb__Issuer *i = s->issuer;
    const struct option_value options[] = {
        {"issuer", i->url},
        {"audience", i->audience},
        {"claim", i->claim},
        {"allow_unverified_email", "", i->allow_unverified_email},
        {"jwks", i->jwks},
        {"introspect", i->introspect},
        {"client", i->client},
        {"password_file", i->password},
        {"ca_file", arena_slice_str(&v->arena, pb_slice(i->authorities))},
        {NULL},
    };
    return options_add(k, options, io);
}

static enum err issuers_complete(struct verb *v, json_t *entries)
{
    SCOPED(verb_issuer_domains_fini) struct verb_issuer_domains all = {.first = NULL};
    const char *name;
    json_t *entry;
    TRY(verb_issuer_domains_read(v, &all));
    json_object_foreach(entries, name, entry)
    {
        Pb__Issuer issuer = {.url = (char *)(uintptr_t)json_string_value(json_object_get(entry, "issuer"))};
        const Pb__Setting setting = {.name = (char *)(uintptr_t)name, .issuer = &issuer};
        struct verb_set domains;
        arena_reset(&v->arena);
        TRY_ALLOC(issuer.url);
        TRY(verb_issuer_domains_of(v, &all, &setting, &domains));
        const char *text = verb_texts_join(v, (struct verb_texts){domains.list, domains.n}, ",");
        TRY(members_add(entry, json_pack("{ss}", "domains", text)));
    }
    return OK;
}

static enum err master_describe(struct verb *v, const struct state_kind_def *k, const Pb__Setting *s, json_t *io)
{
    const Pb__Master *m = s->master;
    Pb__Credentials credentials = PB__CREDENTIALS__INIT;
    SCOPED_BUF(hash, 2 * HASH_TEXT_BYTES_MAX);
    credentials.argon2id = m->argon2id;
    TRY(credentials_export(&credentials, &hash));
    if (!m->all_domains) { /* The member is needed even if it is empty, because its default is all domains. */
        struct verb_texts domains;
        TRY(verb_master_domains(v, m->id, &domains));
        TRY(members_add(io, json_pack("{ss}", "domains", verb_texts_join(v, domains, ","))));
    }
    const struct option_value options[] = {
        {"networks", m->networks},
        {"protocols", verb_protocol_words(v, m->protocols)},
        {"password", arena_slice_str(&v->arena, buf_slice(&hash))},
        {NULL},
    };
    return options_add(k, options, io);
}

static enum err source_describe(struct verb *v, const struct state_kind_def *k, const Pb__Setting *setting, json_t *io)
{
    const Pb__Source *s = setting->source;
    const struct option_value options[] = {
        {"imap", verb_source_server(v, "imap", s->imap)},
        {"pop3", verb_source_server(v, "pop3", s->pop3)},
        {"managesieve", verb_source_server(v, "managesieve", s->managesieve)},
        {"lmtp", verb_source_server(v, "lmtp", s->lmtp)},
        {"tls", verb_source_tls(v, s)},
        {"ca_file", arena_slice_str(&v->arena, pb_slice(s->ca))},
        {"user", s->user},
        {"password_file", s->password},
        {"login_format", s->login_format},
        {"token_url", s->token_url},
        {"token_scope", s->token_scope},
        {"connections", "", s->connections_max},
        {"estimated_sizes", "", s->estimates_sizes},
        {"skip_folders", verb_source_skipped(v, s)},
        {"maildir", s->maildir},
        {"layout", verb_source_layout(v, s)},
        {"scripts", s->scripts},
        {"active_script", s->active_script},
        {"prefix", s->prefix},
        {"separator", s->separator},
        {"uidl_format", s->uidl_format},
        {"uses", verb_source_uses(v, s)},
        {NULL},
    };
    return options_add(k, options, io);
}

/* The frontends store a second profile from their configuration, which no document manages. */
static enum err public_describe(struct verb *, const struct state_kind_def *, const Pb__Setting *s, json_t *io)
{
    const Pb__PublicProfile *p = s->public_profile;
    if (strcmp(s->name, PUBLIC_BY_OPERATOR) != 0) {
        return ERR_NOTFOUND;
    }
    return members_add(io, json_pack("{ssssssssssss}", "hostname", p->hostname, "ports", p->ports, "spf", p->spf, "mx",
                                     p->mx, "https", p->https, "mta_sts", p->mta_sts));
}

/* --- the order of writes --- */

/* A script that runs at each delivery is stored after the scripts that it may include, and is removed before them. */
static bool script_is_late(const json_t *entry, bool removes)
{
    return verb_sieve_global_runs(json_string_value(json_object_get(entry, "name"))) != removes;
}

/* A route is removed after its replacement is stored, so that no mail bypasses both. */
static bool route_is_late(const json_t *, bool removes)
{
    return removes;
}

/* --- the lists --- */

#define KIND(name) .setting = PB__SETTING_KIND__SETTING_##name
#define BY_CUSTOMER "{\"customer\": true}"
#define IN_TOTAL "{\"total\": true}"
#define OFF "{\"off\": true}"
#define NO_WAIT "{\"no_wait\": true}"
#define OF_CLUSTER .set_members = "{\"replace\": true}", .role = ROLE_OPERATOR, .unlisted = true, .replaces = true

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
     .remove_members = OFF, .role = ROLE_OPERATOR, .unlisted = true, .replaces = true,
     .describe = login_url_describe},
    {"relay_list", "relay_lists", "name", &verbs_domain_relay, &verbs_domain_relay, KIND(RECIPIENTS),
     "{\"only\": true}", OFF, .role = ROLE_OPERATOR, .unlisted = true, .describe = relay_list_describe},
    {"global_script", "global_scripts", "domain", &verbs_sieve_put, &verbs_sieve_delete, KIND(SIEVE_GLOBAL),
     NO_WAIT, NO_WAIT, .role = ROLE_OPERATOR, .part = "name", .is_late = script_is_late, .describe = scripts_describe},
    {"brand", "brands", "tenant", &verbs_brand_set, &verbs_brand_remove, KIND(BRAND),
     .role = ROLE_TENANT, .unlisted = true, .describe = brand_describe},
    {"route", "routes", "name", &verbs_route_add, &verbs_route_remove, KIND(ROUTE),
     OF_CLUSTER, .is_late = route_is_late, .describe = route_describe},
    {"issuer", "issuers", "name", &verbs_issuer_add, &verbs_issuer_remove, KIND(ISSUER),
     OF_CLUSTER, .describe = issuer_describe, .complete = issuers_complete},
    {"master", "masters", "name", &verbs_master_add, &verbs_master_remove, KIND(MASTER),
     OF_CLUSTER, .describe = master_describe},
    {"source", "sources", "name", &verbs_source_add, &verbs_source_remove, KIND(SOURCE),
     OF_CLUSTER, .describe = source_describe},
    {"public", "public", "source", &verbs_public_set, &verbs_public_remove, KIND(PUBLIC),
     .role = ROLE_OPERATOR, .unlisted = true, .describe = public_describe},
};
// clang-format on

static_assert(sizeof(state_settings) / sizeof(state_settings[0]) == STATE_SETTING_LISTS);

const struct state_kind_def *verb_state_setting_def(enum state_kind kind)
{
    return &state_settings[kind - STATE_SETTINGS];
}
