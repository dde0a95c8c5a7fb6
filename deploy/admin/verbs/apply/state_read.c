/* A tenant's state as the cluster has it. */
#include "deploy/admin/account_files/export.h"
#include "deploy/admin/verbs/apply/state.h"

#include <inttypes.h>

#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/accounts/batch.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/context/role.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/domains/state.h"
#include "proto/base/scope.h"
#include "proto/settings/setting_kind.h"
#include "storage/mailbox/key.h"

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

/* --- the tenant and its domains: what their verbs show, as far as it can be set --- */

static enum err shown_add(struct verb *v, struct verb_state *s, enum state_kind kind, const struct verb_def *show,
                          const char *name)
{
    SCOPED(verb_json_unref) json_t *entry = json_object();
    TRY(verb_state_shown(v, verb_state_def(kind), show, name, entry));
    return present_add(v, s, kind, name, json_incref(entry));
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
    json_t *entry =
        json_pack("{ssso}", "alias", item->name, "targets", verb_state_texts(item->targets, item->n_targets));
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
                       json_pack("{ssso}", "user", setting->name, "grants", verb_state_texts(grants.list, grants.n)));
}

/* --- settings --- */

struct settings_reading {
    enum state_kind kind;
    struct verb_state *state;
    const char *tenant;
    uint64_t tenant_id; /* 0 for the cluster, and for a tenant that does not exist. */
    bool of_cluster;
};

/* Only an issuer or a master user whose domains are all the tenant's is pruned with the tenant's document. Otherwise
 * the documents of two tenants would remove each other's entries. */
static enum err shared_mark(struct verb *v, const struct verb_state *s, json_t *entry)
{
    struct verb_texts domains;
    TRY(verb_state_domains(v, entry, &domains));
    bool shared = domains.n == 0;
    for (size_t i = 0; i < domains.n; i++) {
        shared = shared || json_object_get(s->entries[STATE_DOMAIN], domains.list[i]) == NULL;
    }
    if (shared && json_object_set_new(entry, "shared", json_true()) != 0) {
        return ERR_NOMEM;
    }
    return OK;
}

static enum err described_add(struct verb *v, const struct settings_reading *r, json_t *entry)
{
    const char *name;
    TRY(verb_state_entry_name(v, r->kind, entry, &name));
    if (json_object_set_nocheck(r->state->entries[r->kind], name, entry) != 0) {
        return ERR_NOMEM;
    }
    return OK;
}

static enum err setting_parts_add(struct verb *v, const struct settings_reading *r, const Pb__Setting *setting,
                                  json_t *owner)
{
    const struct state_kind_def *k = verb_state_def(r->kind);
    SCOPED(verb_json_unref) json_t *parts = json_array();
    TRY(k->describe(v, k, setting, parts));
    for (size_t i = 0; i < json_array_size(parts); i++) {
        SCOPED(verb_json_unref) json_t *entry = json_copy(owner);
        if (json_object_update(entry, json_array_get(parts, i)) != 0) {
            return ERR_NOMEM;
        }
        TRY(described_add(v, r, entry));
    }
    return OK;
}

static enum err setting_entry_add(struct verb *v, const Pb__Setting *setting, void *user)
{
    const struct settings_reading *r = user;
    const struct state_kind_def *k = verb_state_def(r->kind);
    const char *name = setting->name;
    if (setting_kind_has(k->setting, SETTING_OF_TENANT)) {
        name = r->tenant;
    }
    SCOPED(verb_json_unref) json_t *entry = json_pack("{ss}", k->key, name);
    TRY_ALLOC(entry);
    if (k->part != NULL) {
        return setting_parts_add(v, r, setting, entry);
    }
    const enum err e = k->describe(v, k, setting, entry);
    if (e != OK) {
        return store_optional(e);
    }
    return described_add(v, r, entry);
}

/* Reads the settings of all users, or of all domains. */
static enum err owners_settings_read(struct verb *v, enum state_kind owner, struct settings_reading *r)
{
    json_t *owners = r->state->entries[owner];
    const char *folded;
    json_t *entry;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    struct verb_texts names = {arena_calloc(&arena, json_object_size(owners) + 1, sizeof(char *)), 0};
    TRY_ALLOC(names.list);
    json_object_foreach(owners, folded, entry)
    {
        names.list[names.n++] =
            (char *)(uintptr_t)json_string_value(json_object_get(entry, verb_state_def(owner)->key));
    }
    return verb_setting_list_named(v, verb_state_def(r->kind)->setting, names, setting_entry_add, r);
}

static enum err named_settings_read(struct verb *v, struct settings_reading *r)
{
    const struct state_kind_def *k = verb_state_def(r->kind);
    const char *name;
    json_t *entry;
    TRY(verb_setting_list(v, k->setting, setting_entry_add, r));
    if (k->complete != NULL) {
        TRY(k->complete(v, r->state->entries[r->kind]));
    }
    if (r->of_cluster) {
        return OK;
    }
    json_object_foreach(r->state->entries[r->kind], name, entry)
    {
        arena_reset(&v->arena);
        TRY(shared_mark(v, r->state, entry));
    }
    return OK;
}

static enum err list_read(struct verb *v, struct settings_reading r)
{
    const struct setting_kind *setting = setting_kind_of(verb_state_def(r.kind)->setting);
    if (verb_state_is_named(r.kind)) {
        return named_settings_read(v, &r);
    }
    if (r.of_cluster && (setting->forms & SETTING_FORM_CLUSTER) != 0) {
        char name[] = STATE_CLUSTER;
        return verb_setting_list_named(v, setting->id, (struct verb_texts){(char *[]){name}, 1}, setting_entry_add, &r);
    }
    if ((setting->traits & SETTING_OF_TENANT) != 0 && (r.tenant_id != 0 || r.of_cluster)) {
        char *id = arena_printf(&v->arena, "%" PRIu64, r.tenant_id);
        TRY_ALLOC(id);
        TRY(verb_setting_list_named(v, setting->id, (struct verb_texts){&id, 1}, setting_entry_add, &r));
    }
    if ((setting->forms & SETTING_FORM_DOMAIN) != 0) {
        TRY(owners_settings_read(v, STATE_DOMAIN, &r));
    }
    if ((setting->forms & SETTING_FORM_USER) != 0) {
        TRY(owners_settings_read(v, STATE_USER, &r));
    }
    return OK;
}

static enum err settings_lists_read(struct verb *v, const char *tenant, uint64_t id, const struct verb_state *wanted,
                                    struct verb_state *io)
{
    const bool of_cluster = wanted != NULL && verb_state_is_cluster(wanted);
    for (enum state_kind kind = STATE_SETTINGS; kind < STATE_KINDS; kind++) {
        const struct state_kind_def *k = verb_state_def(kind);
        if (verb_has_role(v, k->role) && (!k->unlisted || (wanted != NULL && wanted->entries[kind] != NULL))) {
            arena_reset(&v->arena);
            TRY(list_read(v, (struct settings_reading){kind, io, tenant, id, of_cluster}));
        }
    }
    return OK;
}

enum err verb_state_read(struct verb *v, const char *tenant, const struct verb_state *wanted, struct verb_state *io)
{
    const Pb__Tenant *found;
    for (enum state_kind kind = 0; kind < STATE_KINDS; kind++) {
        io->entries[kind] = json_object();
    }
    enum err e = ERR_NOTFOUND;
    if (strcmp(tenant, STATE_CLUSTER) != 0) {
        e = verb_tenant_get(v, tenant, &found);
    }
    if (e == ERR_NOTFOUND) {
        return settings_lists_read(v, tenant, 0, wanted, io);
    }
    TRY(e);
    const uint64_t id = found->id;
    TRY(shown_add(v, io, STATE_TENANT, &verbs_tenant_show, tenant));
    TRY(verb_tenant_domains_visit(v, id, present_domain_add, io));
    TRY(present_users_read(v, id, io));
    TRY(verb_tenant_visit(v, id, PB__READ_DIRECTORY_LIST__WHAT__ALIASES, present_alias_add, io));
    TRY(verb_users_settings_visit(v, id, PB__SETTING_KIND__SETTING_IDENTITIES, present_identity_add, io));
    return settings_lists_read(v, tenant, id, wanted, io);
}
