#include "deploy/admin/verbs/users/identity.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/directory/names.h"
#include "frontend/backend/settings.h"
#include "proto/message/mail_address.h"
#include "proto/settings/setting_kind.h"
#include "storage/directory/directory.h"
#include "storage/mailbox/key.h"

#define GRANTS_AT_ONCE_MAX 1000
#define GRANT_FRAME_BYTES 4 /* The maximum protobuf overhead of one more grant in a setting. */

const struct verb_param verb_identity_params[] = {
    {"user", PARAM_ADDRESS, PARAM_SUBJECT, "Email address of the user whose sender identities are changed."},
    {"address", PARAM_ADDRESS, PARAM_ARG | PARAM_REPEATED | PARAM_CATCH_ALL,
     "Sender address that the user may send as, or @DOMAIN for all addresses of a domain.", .label = "ADDRESS|@DOMAIN"},
    {NULL},
};

const struct verb_cell verb_identity_fields[] = {
    {"user", CELL_TEXT, "Email address of the user."},
    {"grants", CELL_TEXTS,
     "Additional addresses that the user may send as. @DOMAIN stands for all addresses of a domain."},
    {NULL},
};

struct grants_change {
    struct verb_texts addresses;
    verb_identity_edit edit;
    Pb__Identities identities;
};

/* Grants are stored with the domain as DNS spells it. ERR_INVAL. */
static enum err grant_parse(struct verb *v, const char *text, char **out)
{
    struct dir_name name;
    if (strpbrk(text, "<>,;\"") != NULL) {
        return ERR_INVAL;
    }
    TRY(dir_name_parse_alias(&v->arena, slice_str(text), &name));
    return mail_address_to_ascii(&v->arena, slice_str(text), out);
}

static size_t grant_find(const Pb__Identities *identities, const char *address)
{
    size_t i = 0;
    while (i < identities->n_grants && !slice_ieq_str(slice_str(identities->grants[i]), address)) {
        i++;
    }
    return i;
}

static const char *grant_state(const Pb__Identities *identities, const char *address)
{
    if (grant_find(identities, address) == identities->n_grants) {
        return "";
    }
    return address;
}

/* A user may have more grants than a line holds, so each address that the command names gets a line of its own. */
static enum err grant_edit(struct verb *v, const char *user, struct grants_change *change, char *address)
{
    Pb__Identities *identities = &change->identities;
    const char *before = grant_state(identities, address);
    TRY(change->edit(v, identities, address, grant_find(identities, address)));
    verb_audit(v, user, before, grant_state(identities, address));
    return OK;
}

static enum err grants_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct grants_change *change = user;
    Pb__Identities *identities = &change->identities;
    pb__identities__init(identities);
    if (op->setting->identities != NULL) {
        *identities = *op->setting->identities;
    }
    char **grants = arena_calloc(&v->arena, identities->n_grants + change->addresses.n, sizeof(char *));
    TRY_ALLOC(grants);
    for (size_t i = 0; i < identities->n_grants; i++) {
        grants[i] = identities->grants[i];
    }
    identities->grants = grants;
    for (size_t i = 0; i < change->addresses.n; i++) {
        TRY(grant_edit(v, op->setting->name, change, change->addresses.list[i]));
    }
    op->setting->identities = identities;
    op->remove = identities->n_grants == 0;
    return OK;
}

enum err verb_identity_change(struct verb *v, verb_identity_edit edit)
{
    const Pb__ResolvedTarget *account;
    struct grants_change change = {.addresses = verb_texts(v, "address"), .edit = edit};
    for (size_t i = 0; i < change.addresses.n; i++) {
        if (grant_parse(v, change.addresses.list[i], &change.addresses.list[i]) != OK) {
            return verb_fail(v, ERR_INVAL, "address",
                             CODED("identity.bad_argument number", "argument %zu is neither user@domain nor @domain"),
                             i + 2);
        }
    }
    TRY(verb_account_find(v, verb_text(v, "user"), &account));
    return verb_setting_change(v, PB__SETTING_KIND__SETTING_IDENTITIES, account->name, grants_edit, &change);
}

/* --- all grants of a user --- */

static struct verb_texts grants_of(const Pb__Setting *setting)
{
    if (setting == NULL || setting->identities == NULL) {
        return (struct verb_texts){.n = 0};
    }
    return (struct verb_texts){setting->identities->grants, setting->identities->n_grants};
}

enum err verb_identity_grants(struct verb *v, const char *user, struct verb_texts *out)
{
    Pb__Setting *setting;
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_IDENTITIES, user, &setting));
    return verb_names_in_view(v, grants_of(setting), out);
}

enum err verb_identity_give(struct verb *v, const char *user)
{
    struct verb_texts grants;
    TRY(verb_identity_grants(v, user, &grants));
    verb_version(v, verb_version_of_texts(0, grants.list, grants.n));
    VERB_FIELDS(v, {"user", .text = user}, {"grants", .texts = grants.list, .n = grants.n});
    return OK;
}

static bool grants_have(struct verb_texts grants, const char *address)
{
    return grant_find(&(Pb__Identities){.grants = grants.list, .n_grants = grants.n}, address) < grants.n;
}

/* The grants that the caller cannot see stay. ERR_EXISTS: nothing changes. */
static enum err grants_replace_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct grants_change *change = user;
    Pb__Identities *made = &change->identities;
    const struct verb_texts old = grants_of(op->setting);
    struct verb_texts seen;
    TRY(verb_names_in_view(v, old, &seen));
    TRY(verb_precondition(v, true, verb_version_of_texts(0, seen.list, seen.n)));
    pb__identities__init(made);
    made->grants = arena_calloc(&v->arena, old.n + change->addresses.n + 1, sizeof(char *));
    TRY_ALLOC(made->grants);
    for (size_t i = 0; i < old.n; i++) {
        if (!grants_have(seen, old.list[i]) || grants_have(change->addresses, old.list[i])) {
            made->grants[made->n_grants++] = old.list[i];
        }
    }
    const size_t kept = made->n_grants;
    for (size_t i = 0; i < change->addresses.n; i++) {
        if (grant_find(made, change->addresses.list[i]) == made->n_grants) {
            made->grants[made->n_grants++] = change->addresses.list[i];
        }
    }
    if (kept == old.n && made->n_grants == kept) {
        return ERR_EXISTS;
    }
    verb_audit(v, op->setting->name, verb_targets_text(v, &(struct verb_targets){old.list, old.n}),
               verb_targets_text(v, &(struct verb_targets){made->grants, made->n_grants}));
    op->setting->identities = made;
    op->remove = made->n_grants == 0;
    return OK;
}

enum err verb_identity_replace(struct verb *v, const char *address, const char *param)
{
    const Pb__ResolvedTarget *user;
    struct grants_change change = {.addresses = verb_texts(v, param)};
    if (change.addresses.n > GRANTS_AT_ONCE_MAX) {
        return verb_fail(v, ERR_INVAL, param,
                         CODED("identity.limit most",
                               "the list must not have more than %d grants (addresses or domains to send as)"),
                         GRANTS_AT_ONCE_MAX);
    }
    for (size_t i = 0; i < change.addresses.n; i++) {
        if (grant_parse(v, change.addresses.list[i], &change.addresses.list[i]) != OK ||
            domain_name_problem(mail_address_split_str(change.addresses.list[i]).domain, DOMAIN_REMOTE) != NULL) {
            return verb_fail(v, ERR_INVAL, param,
                             CODED("identity.bad_grant number",
                                   "grant %zu in the list of sender identities is neither user@domain nor @domain"),
                             i + 1);
        }
    }
    TRY(verb_account_find(v, address, &user));
    enum err e = verb_setting_change(v, PB__SETTING_KIND__SETTING_IDENTITIES, user->name, grants_replace_edit, &change);
    if (e != ERR_EXISTS) {
        TRY(e);
    }
    return verb_identity_give(v, user->name);
}

/* --- one grant, for other verbs --- */

static enum err grant_put(struct verb *v, Pb__Identities *identities, char *address, size_t at)
{
    (void)v;
    if (at < identities->n_grants) {
        return ERR_EXISTS;
    }
    identities->grants[identities->n_grants++] = address;
    return OK;
}

static enum err grant_drop(struct verb *v, Pb__Identities *identities, char *address, size_t at)
{
    (void)v;
    (void)address;
    if (at == identities->n_grants) {
        return ERR_EXISTS;
    }
    identities->n_grants--;
    memmove(&identities->grants[at], &identities->grants[at + 1], (identities->n_grants - at) * sizeof(char *));
    return OK;
}

/* An edit says by ERR_EXISTS that there is nothing to do. */
static enum err grant_change(struct verb *v, const char *user, const char *address, verb_identity_edit edit)
{
    char *grant;
    struct grants_change change = {.addresses = {&grant, 1}, .edit = edit};
    TRY(grant_parse(v, address, &grant));
    enum err e = verb_setting_change(v, PB__SETTING_KIND__SETTING_IDENTITIES, user, grants_edit, &change);
    if (e == ERR_EXISTS) {
        return OK;
    }
    return e;
}

enum err verb_identity_grant(struct verb *v, const char *user, const char *address)
{
    return grant_change(v, user, address, grant_put);
}

enum err verb_identity_room_check(struct verb *v, const char *user, const char *address)
{
    Pb__Setting *setting;
    char *grant;
    TRY(grant_parse(v, address, &grant));
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_IDENTITIES, user, &setting));
    if (setting != NULL && !grants_have(grants_of(setting), grant) &&
        pb__setting__get_packed_size(setting) + strlen(grant) + GRANT_FRAME_BYTES > SETTING_BYTES_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

static enum err grant_leads_to(struct verb *v, const char *grant, struct account_id account, bool *out)
{
    const Pb__ReadResolveResult *found;
    *out = false;
    if (!mail_address_is_whole_domain(grant)) {
        TRY(verb_resolve(v, grant, &found));
        *out = found->n_targets == 1 && found->targets[0]->account == account.v;
    }
    return OK;
}

enum err verb_identity_revoke(struct verb *v, const char *user, struct account_id account, size_t *io_revoked)
{
    Pb__Setting *setting;
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_IDENTITIES, user, &setting));
    for (size_t i = 0; setting != NULL && i < setting->identities->n_grants; i++) {
        bool leads;
        TRY(grant_leads_to(v, setting->identities->grants[i], account, &leads));
        if (leads) {
            TRY(grant_change(v, user, setting->identities->grants[i], grant_drop));
            ++*io_revoked;
        }
    }
    return OK;
}

void verb_identity_await(size_t revoked)
{
    if (revoked > 0) {
        backend_pause(SETTINGS_KEEP_MS);
    }
}
