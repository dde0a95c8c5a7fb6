/* A tenant's state as the cluster has it. */
#include "deploy/admin/account_files/export.h"
#include "deploy/admin/verbs/apply/state.h"

#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/accounts/batch.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/domains/state.h"
#include "deploy/admin/verbs/json/binding.h"
#include "deploy/admin/verbs/expunge/autoexpunge.h"
#include "deploy/admin/verbs/journal/journal.h"
#include "proto/base/scope.h"

#define SHOWN_BYTES_MAX (1024 * 1024)
#define ACCOUNTS_BYTES_MAX ((size_t)1 << 30)

extern VERB(tenant_show);
extern VERB(domain_show);

/* It takes the entry, which is NULL if there was no memory for it. */
static enum err present_add(struct verb *v, struct verb_state *s, enum state_kind kind, const char *name, json_t *entry)
{
    SCOPED(verb_json_unref) json_t *owned = entry;
    TRY(verb_state_fold(v, kind, name, &name));
    if (json_object_set_nocheck(s->entries[kind], name, owned) != 0) {
        return ERR_NOMEM;
    }
    return OK;
}

/* NULL without memory. An earlier release may have stored a text that is not UTF-8, which is left out. */
static json_t *array_of_texts(char *const *texts, size_t n)
{
    json_t *array = json_array();
    for (size_t i = 0; i < n; i++) {
        json_array_append_new(array, json_string(texts[i]));
    }
    return array;
}

/* --- the tenant and its domains: what their verbs show, as far as it can be set --- */

static bool is_settable(const struct verb_def *set, const char *member)
{
    const size_t n = strlen(member);
    for (const struct verb_param *p = set->params; p->name != NULL; p++) {
        const char *name = verb_member_name(p);
        if (strncmp(name, member, n) == 0 && (name[n] == '\0' || name[n] == '.')) {
            return true;
        }
    }
    return false;
}

static enum err shown_add(struct verb *v, struct verb_state *s, enum state_kind kind, const struct verb_def *show,
                          const char *name)
{
    const struct state_kind_def *k = &verb_state_kinds[kind];
    struct verb_nested_end end;
    const char *member;
    json_t *value;
    void *next;
    SCOPED_BUF(text, SHOWN_BYTES_MAX);
    TRY(verb_nested_run(v, &(struct verb_nested){.def = show, .subject = name, .result = &text, .name = v->name},
                        &end));
    json_t *entry = json_loadb((const char *)buf_slice(&text).p, text.len, 0, NULL);
    json_object_foreach_safe(entry, next, member, value)
    {
        if (strcmp(member, k->key) != 0 && !is_settable(k->set, member)) {
            json_object_del(entry, member);
        }
    }
    return present_add(v, s, kind, name, entry);
}

/* A domain that awaits its keys has `no_dkim`, so the state does not ask for them, and a document without it does.
 * Only a pending domain has `pending`, since a saved state must not declare a later order proven. */
static enum err present_domain_add(struct verb *v, const Pb__HostedDomain *domain, void *user)
{
    struct verb_state *s = user;
    const char *name;
    bool keyless;
    arena_reset(&v->arena);
    TRY(shown_add(v, s, STATE_DOMAIN, &verbs_domain_show, domain->name));
    TRY(verb_domain_awaits_keys(v, domain, &keyless));
    TRY(verb_state_fold(v, STATE_DOMAIN, domain->name, &name));
    json_t *entry = json_object_get(s->entries[STATE_DOMAIN], name);
    if (json_is_false(json_object_get(entry, "pending"))) {
        json_object_del(entry, "pending");
    }
    if (!domain->follows_mx) { /* A saved state must not make a domain catch mail after it has moved away. */
        json_object_del(entry, "follow_mx");
    }
    if (keyless && json_object_set_new(entry, "no_dkim", json_true()) != 0) {
        return ERR_NOMEM;
    }
    return OK;
}

/* --- users --- */

struct present_users {
    json_t *entries;     /* an array */
    struct buf accounts; /* a verb_batch_item for each */
};

static void present_users_fini(struct present_users *u)
{
    json_decref(u->entries);
    buf_fini(&u->accounts);
}

static enum err present_name_add(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    struct present_users *u = user;
    const struct verb_batch_item account = {{item->shard}, {item->account}, json_array_size(u->entries)};
    (void)v;
    if (json_array_append_new(u->entries, json_pack("{ss}", "user", item->name)) != 0) {
        return ERR_NOMEM;
    }
    return buf_append(&u->accounts, &account, sizeof(account));
}

static enum err present_value_set(json_t *entry, const struct property *p, struct property_value x)
{
    return json_object_set_new(entry, p->name, export_json(p, x)) == 0 ? OK : ERR_NOMEM;
}

/* The settings are empty until present_setting_note has seen them. */
static enum err present_account_note(struct verb *v, size_t i, const Pb__ReadAccountResult *account, void *entries)
{
    struct property_value has[PROPERTY_N] = {{0}};
    (void)v;
    properties_of_account(account, has);
    PROPERTY_FOREACH (p, PROPERTIES_QUOTA | PROPERTIES_ORDINARY) {
        TRY(present_value_set(json_array_get(entries, i), p, has[p->id]));
    }
    return OK;
}

static enum err present_setting_note(struct verb *v, const Pb__Setting *setting, void *user)
{
    const struct verb_state *s = user;
    const char *name;
    TRY(verb_state_fold(v, STATE_USER, setting->name, &name));
    json_t *entry = json_object_get(s->entries[STATE_USER], name);
    PROPERTY_FOREACH (p, PROPERTIES_ORDINARY) {
        if (p->setting == setting->kind && json_object_get(entry, p->name) != NULL) {
            TRY(present_value_set(entry, p, property_of_setting(p, setting)));
        }
    }
    return OK;
}

static enum err present_users_read(struct verb *v, uint64_t tenant, struct verb_state *s)
{
    SCOPED(present_users_fini) struct present_users u = {.entries = json_array()};
    const struct verb_batch_reader reader = {.threads = VERB_CALLERS, .user = u.entries, .visit = present_account_note};
    buf_init(&u.accounts, ACCOUNTS_BYTES_MAX);
    TRY(verb_tenant_visit(v, tenant, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, present_name_add, &u));
    TRY(verb_batch_read(v, &reader, (struct verb_batch_item *)(void *)u.accounts.base, json_array_size(u.entries)));
    for (size_t i = 0; i < json_array_size(u.entries); i++) {
        json_t *entry = json_array_get(u.entries, i);
        arena_reset(&v->arena);
        TRY(present_add(v, s, STATE_USER, json_string_value(json_object_get(entry, "user")), json_incref(entry)));
    }
    PROPERTY_FOREACH (p, PROPERTIES_ORDINARY & ~PROPERTIES_IN_ACCOUNT) {
        TRY(verb_users_settings_visit(v, tenant, p->setting, present_setting_note, s));
    }
    return OK;
}

/* --- aliases and identities --- */

/* An alias domain is in its domain's entry. */
static enum err present_alias_add(struct verb *v, const Pb__DirectoryItem *item, void *state)
{
    if (verb_targets_domain(&(struct verb_targets){item->targets, item->n_targets}) != NULL) {
        return OK;
    }
    json_t *entry = json_pack("{ssso}", "alias", item->name, "targets", array_of_texts(item->targets, item->n_targets));
    if (item->account != 0 && json_object_set_new(entry, "forward", json_true()) != 0) {
        json_decref(entry);
        return ERR_NOMEM;
    }
    return present_add(v, state, STATE_ALIAS, item->name, entry);
}

static enum err present_identity_add(struct verb *v, const Pb__Setting *setting, void *user)
{
    struct verb_state *s = user;
    struct verb_texts grants = {setting->identities->grants, setting->identities->n_grants};
    const char *name;
    TRY(verb_state_fold(v, STATE_USER, setting->name, &name));
    if (json_object_get(s->entries[STATE_USER], name) == NULL) {
        return OK;
    }
    TRY(verb_names_in_view(v, grants, &grants));
    if (grants.n == 0) {
        return OK;
    }
    return present_add(v, s, STATE_IDENTITY, name,
                       json_pack("{ssso}", "user", setting->name, "grants", array_of_texts(grants.list, grants.n)));
}

/* --- autoexpunge and journals --- */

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

static enum err present_rules_add(struct verb *v, const Pb__Setting *setting, const char *name, struct verb_state *s)
{
    SCOPED(verb_json_unref)
    json_t *entry = json_pack("{sssnsns[]}", "name", setting->name, "trash", "junk", "mailboxes");
    TRY_ALLOC(entry);
    for (size_t i = 0; i < setting->autoexpunge->n_rules; i++) {
        TRY(present_rule_note(v, setting->autoexpunge->rules[i], entry));
    }
    return present_add(v, s, STATE_AUTOEXPUNGE, name, json_incref(entry));
}

static enum err present_journal_add(struct verb *v, const Pb__Setting *setting, const char *name, struct verb_state *s)
{
    const Pb__Journal *journal = setting->journal;
    bool applies;
    TRY(verb_journal_refresh(v, setting, &applies));
    if (!applies) {
        return OK;
    }
    return present_add(v, s, STATE_JOURNAL, name,
                       json_pack("{sssssb}", "name", setting->name, "to", journal->to, "junk", journal->junk));
}

static enum err present_setting_add(struct verb *v, const Pb__Setting *setting, void *user)
{
    struct verb_state *s = user;
    const enum state_kind owner = verb_state_owner_kind(setting->name);
    const char *name;
    TRY(verb_state_fold(v, owner, setting->name, &name));
    if (json_object_get(s->entries[owner], name) == NULL) {
        return OK;
    }
    if (setting->kind == VERB_JOURNAL_KIND) {
        return present_journal_add(v, setting, name, s);
    }
    return present_rules_add(v, setting, name, s);
}

static const Pb__SettingKind present_setting_kinds[] = {VERB_AUTOEXPUNGE_KIND, VERB_JOURNAL_KIND};

#define PRESENT_SETTING_KINDS (sizeof(present_setting_kinds) / sizeof(present_setting_kinds[0]))

static enum err present_domain_settings_add(struct verb *v, const Pb__HostedDomain *domain, void *state)
{
    arena_reset(&v->arena);
    for (size_t i = 0; i < PRESENT_SETTING_KINDS; i++) {
        Pb__Setting *setting;
        TRY(verb_setting_get(v, present_setting_kinds[i], domain->name, &setting));
        if (setting != NULL) {
            TRY(present_setting_add(v, setting, state));
        }
    }
    return OK;
}

static enum err present_settings_read(struct verb *v, uint64_t tenant, struct verb_state *s)
{
    const enum err e = verb_require(v, FEATURE_AUTOEXPUNGE);
    if (e == ERR_UNSUPPORTED) {
        return OK;
    }
    TRY(e);
    TRY(verb_tenant_domains_visit(v, tenant, present_domain_settings_add, s));
    for (size_t i = 0; i < PRESENT_SETTING_KINDS; i++) {
        TRY(verb_users_settings_visit(v, tenant, present_setting_kinds[i], present_setting_add, s));
    }
    return OK;
}

enum err verb_state_read(struct verb *v, const char *tenant, struct verb_state *io)
{
    const Pb__Tenant *found;
    for (enum state_kind kind = 0; kind < STATE_KINDS; kind++) {
        io->entries[kind] = json_object();
    }
    enum err e = verb_tenant_get(v, tenant, &found);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    TRY(e);
    const uint64_t id = found->id;
    TRY(shown_add(v, io, STATE_TENANT, &verbs_tenant_show, tenant));
    TRY(verb_tenant_domains_visit(v, id, present_domain_add, io));
    TRY(present_users_read(v, id, io));
    TRY(verb_tenant_visit(v, id, PB__READ_DIRECTORY_LIST__WHAT__ALIASES, present_alias_add, io));
    TRY(verb_users_settings_visit(v, id, PB__SETTING_KIND__SETTING_IDENTITIES, present_identity_add, io));
    return present_settings_read(v, id, io);
}
