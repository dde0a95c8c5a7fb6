#include "deploy/admin/verbs/transition/send_rights.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/aliases/targets.h"
#include "deploy/admin/verbs/directory/delimiters.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/transition/address_use.h"
#include "proto/message/mail_address.h"
#include "storage/mailbox/key.h"

#define IDENTITIES PB__SETTING_KIND__SETTING_IDENTITIES

/* Decides which of a user's rights stay. */
struct rights_filter {
    enum err (*stays)(struct verb *v, const struct rights_filter *f, const char *holder, const char *grant, bool *out);
    const char *name; /* The address or the domain whose rights end. */
    uint64_t keeper;
    struct detail_delimiters delimiters;
    struct verb_targets ended; /* The rights that the last pass has taken out. */
};

static struct verb_targets rights_of(const Pb__Setting *setting)
{
    if (setting->identities == NULL) {
        return (struct verb_targets){.n = 0};
    }
    return (struct verb_targets){setting->identities->grants, setting->identities->n_grants};
}

/* Takes the other rights out of the setting, in memory. Returns ERR_NOTFOUND if all stay. */
static enum err rights_filter_run(struct verb *v, struct rights_filter *f, const Pb__Setting *io)
{
    const struct verb_targets rights = rights_of(io);
    size_t n = 0;
    f->ended = (struct verb_targets){.n = 0};
    for (size_t i = 0; i < rights.n; i++) {
        bool stays;
        TRY(f->stays(v, f, io->name, rights.list[i], &stays));
        if (stays) {
            rights.list[n++] = rights.list[i];
        } else {
            TRY(verb_targets_add(v, &f->ended, rights.list[i]));
        }
    }
    if (n == rights.n) {
        return ERR_NOTFOUND;
    }
    io->identities->n_grants = n;
    return OK;
}

static const char *rights_words(struct verb *v, const Pb__Setting *setting)
{
    const struct verb_targets rights = rights_of(setting);
    return verb_targets_text(v, &rights);
}

static enum err rights_filter_edit(struct verb *v, Pb__OpSettingSet *op, void *filter)
{
    const char *before = rights_words(v, op->setting);
    TRY(rights_filter_run(v, filter, op->setting));
    op->remove = op->setting->identities->n_grants == 0;
    return verb_audit_follower(v, op->setting, before, rights_words(v, op->setting));
}

/* A customer is not told of rights for other customers' domains. */
static void rights_ended_warn(struct verb *v, const char *holder, const struct rights_filter *f)
{
    const char *ended = verb_targets_text(v, &f->ended);
    if (!verb_is_scoped(v) && ended != NULL) {
        verb_warn_on(v, holder,
                     CODED("transition.identities_lost addresses",
                           "this user has lost sender identities in domains of another owner: %s"),
                     verb_safe(&v->arena, ended));
    }
}

/* --- one address --- */

struct holders_walk {
    const char *address;
    verb_send_holder_visit visit;
    void *user;
};

static enum err names_other_address(struct verb *v, const struct rights_filter *f, const char *, const char *grant,
                                    bool *out)
{
    bool meant;
    TRY(verb_target_stands_for(v, &f->delimiters, grant, f->name, &meant));
    *out = !meant;
    return OK;
}

static enum err is_other_right(struct verb *, const struct rights_filter *f, const char *, const char *grant, bool *out)
{
    *out = strcmp(grant, f->name) != 0;
    return OK;
}

static enum err holders_walk_visit(struct verb *v, const Pb__Setting *setting, void *user)
{
    const struct holders_walk *w = user;
    struct rights_filter f = {.stays = names_other_address, .name = w->address};
    if (verb_name_same(v, setting->name, w->address) || verb_declares(v, VERB_DECLARED_IDENTITIES, setting->name)) {
        return OK;
    }
    TRY(verb_delimiters(v, &f.delimiters));
    TRY(store_optional(rights_filter_run(v, &f, setting)));
    for (size_t i = 0; i < f.ended.n; i++) {
        TRY(w->visit(v, setting->name, f.ended.list[i], w->user));
    }
    return OK;
}

/* A provider may have given the right to any user of the cluster. */
enum err verb_send_rights_visit(struct verb *v, const char *address, verb_send_holder_visit visit, void *user)
{
    const enum err e =
        verb_setting_list_grants(v, address, holders_walk_visit, &(struct holders_walk){address, visit, user});
    if (e == ERR_UNSUPPORTED) { /* An older node has no settings. */
        return OK;
    }
    return e;
}

static enum err right_end(struct verb *v, const char *holder, const char *address, void *)
{
    struct rights_filter f = {.stays = is_other_right, .name = address};
    return store_optional(verb_setting_change(v, IDENTITIES, holder, rights_filter_edit, &f));
}

enum err verb_send_rights_end(struct verb *v, const char *address)
{
    return verb_send_rights_visit(v, address, right_end, NULL);
}

/* Returns ERR_EXISTS if the user has the right already. */
static enum err right_add_edit(struct verb *v, Pb__OpSettingSet *op, void *address)
{
    const struct verb_targets old = rights_of(op->setting);
    struct verb_targets made = {.n = 0};
    Pb__Identities *identities = arena_alloc(&v->arena, sizeof(*identities));
    TRY_ALLOC(identities);
    if (verb_targets_find(v, &old, address) < old.n) {
        return ERR_EXISTS;
    }
    TRY(verb_targets_add_all(v, &made, &old));
    TRY(verb_targets_add(v, &made, address));
    pb__identities__init(identities);
    identities->grants = made.list;
    identities->n_grants = made.n;
    op->setting->identities = identities;
    return verb_audit_follower(v, op->setting, verb_targets_text(v, &old), verb_targets_text(v, &made));
}

enum err verb_send_rights_return(struct verb *v, const char *holder, const char *address)
{
    char *ascii; /* Rights are stored with the domain as DNS spells it. */
    TRY(mail_address_to_ascii(&v->arena, slice_str(address), &ascii));
    const enum err e = verb_setting_change(v, IDENTITIES, holder, right_add_edit, ascii);
    if (e == ERR_EXISTS) {
        return OK;
    }
    return e;
}

/* --- a domain --- */

static enum err is_in_domain(struct verb *v, const char *domain, const char *address, bool *out)
{
    const char *theirs = arena_printf(&v->arena, "@%s", mail_address_domain(address));
    const char *own = arena_printf(&v->arena, "@%s", domain);
    TRY_ALLOC(theirs);
    TRY_ALLOC(own);
    *out = mail_address_same(&v->arena, slice_str(theirs), slice_str(own));
    return OK;
}

/* A right that connects the domain with another one stays if the keeper owns that one, or if it is not hosted. */
static enum err stays_with_keeper(struct verb *v, const struct rights_filter *f, const char *holder, const char *grant,
                                  bool *out)
{
    const Pb__HostedDomain *other = NULL;
    bool holder_inside;
    bool grant_inside;
    TRY(is_in_domain(v, f->name, holder, &holder_inside));
    TRY(is_in_domain(v, f->name, grant, &grant_inside));
    if (holder_inside != grant_inside) {
        TRY(store_optional(verb_domain_owner(v, holder_inside ? grant : holder, &other)));
    }
    *out = other == NULL || other->tenant == f->keeper;
    return OK;
}

static enum err rights_cut_visit(struct verb *v, const Pb__Setting *setting, void *filter)
{
    enum err e = rights_filter_run(v, filter, setting);
    if (e == OK) {
        e = verb_setting_change(v, IDENTITIES, setting->name, rights_filter_edit, filter);
    }
    if (e == OK) {
        rights_ended_warn(v, setting->name, filter);
    }
    return store_optional(e);
}

static enum err rights_cut(struct verb *v, struct rights_filter f)
{
    const enum err e = verb_setting_list_grants(v, f.name, rights_cut_visit, &f);
    if (e == ERR_UNSUPPORTED) { /* An older node has no settings. */
        return OK;
    }
    return e;
}

enum err verb_send_rights_cut(struct verb *v, const char *domain, uint64_t keeper)
{
    return rights_cut(v, (struct rights_filter){.stays = stays_with_keeper, .name = domain, .keeper = keeper});
}

static enum err stays_with_users(struct verb *v, const struct rights_filter *f, const char *holder, const char *grant,
                                 bool *out)
{
    bool holder_inside;
    TRY(is_in_domain(v, f->name, holder, &holder_inside));
    if (holder_inside) {
        return stays_with_keeper(v, f, holder, grant, out);
    }
    *out = true;
    return OK;
}

enum err verb_send_rights_cut_users(struct verb *v, const char *domain, uint64_t keeper)
{
    return rights_cut(v, (struct rights_filter){.stays = stays_with_users, .name = domain, .keeper = keeper});
}

/* --- one user --- */

/* Only a user without a tenant keeps a right for a domain that is not hosted. */
static enum err stays_in_tenant(struct verb *v, const struct rights_filter *f, const char *, const char *grant,
                                bool *out)
{
    const Pb__HostedDomain *granted = NULL;
    TRY(store_optional(verb_domain_owner(v, grant, &granted)));
    *out = (granted != NULL ? granted->tenant : 0) == f->keeper;
    return OK;
}

static enum err tenant_filter_make(struct verb *v, const char *user, struct rights_filter *out)
{
    const Pb__HostedDomain *own;
    TRY(verb_domain_owner(v, user, &own));
    *out = (struct rights_filter){.stays = stays_in_tenant, .keeper = own->tenant};
    return OK;
}

enum err verb_send_rights_confine(struct verb *v, const char *user)
{
    struct rights_filter f;
    TRY(tenant_filter_make(v, user, &f));
    const enum err e = verb_setting_change(v, IDENTITIES, user, rights_filter_edit, &f);
    if (e == OK) {
        rights_ended_warn(v, user, &f);
    }
    return store_optional(e);
}

enum err verb_send_rights_confine_saved(struct verb *v, const char *user, Pb__Setting *io, bool *out_any_left)
{
    struct rights_filter f;
    TRY(tenant_filter_make(v, user, &f));
    const enum err e = rights_filter_run(v, &f, io);
    if (e == OK) {
        verb_warn_on(v, user,
                     CODED("restore.foreign_identities",
                           "the user's sender identities in domains of other owners are not restored"));
    }
    TRY(store_optional(e));
    *out_any_left = rights_of(io).n > 0;
    return OK;
}
