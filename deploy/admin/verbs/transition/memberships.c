#include "deploy/admin/verbs/transition/memberships.h"

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/directory/delimiters.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/transition/send_rights.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/directory/referrer_search.h"

#define NAMES_BYTES_MAX (64 * 1024 * 1024)
#define SCRATCH_BYTES (64 * 1024)

void verb_memberships_close(struct verb_memberships *s)
{
    arena_fini(&s->names);
}

static enum err name_push(struct verb_memberships *s, const struct verb_name_list **io_list, const char *text)
{
    const struct verb_name_list name = {*io_list, arena_strdup(&s->names, text)};
    const struct verb_name_list *copy = arena_dup(&s->names, &name, sizeof(name));
    if (name.text == NULL || copy == NULL) {
        return ERR_NOMEM;
    }
    *io_list = copy;
    return OK;
}

/* --- which targets stand for an address --- */

/* Returns true if the target has the address's local part, with or without a detail. */
static bool has_local_part(const struct detail_delimiters *delimiters, const char *target, const char *address)
{
    struct dir_name given;
    struct dir_name wanted;
    SCOPED_ARENA(scratch, SCRATCH_BYTES);
    if (dir_name_parse(&scratch, slice_str(target), &given) != OK ||
        dir_name_parse(&scratch, slice_str(address), &wanted) != OK) {
        return false;
    }
    return detail_local_has_name(delimiters, given.local, wanted.local);
}

/* Sets *out to whether a user or an alias has exactly this address. */
static enum err is_taken(struct verb *v, const char *address, bool *out)
{
    const Pb__ResolvedTarget *user = NULL;
    struct verb_targets targets;
    char *name;
    TRY(store_optional(verb_account_find(v, address, &user)));
    TRY(verb_name(v, address, &name));
    TRY(verb_alias_get(v, name, &targets));
    *out = user != NULL || targets.n > 0;
    return OK;
}

/* Combines the address's local part with another domain. */
static enum err address_in(struct verb *v, const char *address, const char *domain, const char **out)
{
    *out = arena_printf(&v->arena, "%.*s@%s", (int)mail_address_split_str(address).local.n, address, domain);
    if (*out == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

/* Sets *out to whether the domain is an alias domain that leads to the address by the address's local part. */
static enum err domain_leads_to(struct verb *v, const char *domain, const char *address, bool *out)
{
    struct verb_targets targets;
    const char *stored = NULL;
    const char *there;
    const char *reached;
    bool taken;
    *out = false;
    TRY(store_optional(verb_domain_find(v, domain, &stored)));
    if (stored == NULL) {
        return OK;
    }
    TRY(verb_alias_get_domain(v, stored, &targets));
    if (verb_targets_domain(&targets) == NULL) {
        return OK;
    }
    TRY(address_in(v, address, stored, &there));
    TRY(address_in(v, address, verb_targets_domain(&targets), &reached));
    TRY(is_taken(v, there, &taken));
    *out = !taken && verb_name_same(v, reached, address);
    return OK;
}

/* A target with a detail, or in an alias domain, does not stand for the address if it is another user's or alias's. */
enum err verb_target_stands_for(struct verb *v, const struct detail_delimiters *delimiters, const char *target,
                                const char *address, bool *out)
{
    const char *there;
    const Pb__ReadResolveResult *r;
    bool leads = true;
    bool taken;
    *out = has_local_part(delimiters, target, address);
    if (!*out || verb_name_same(v, target, address)) {
        return OK;
    }
    TRY(address_in(v, address, mail_address_domain(target), &there));
    if (!verb_name_same(v, there, address)) {
        TRY(domain_leads_to(v, mail_address_domain(target), address, &leads));
    }
    *out = leads;
    if (leads) {
        TRY(is_taken(v, target, &taken));
        TRY(verb_resolve(v, target, &r));
        *out = !taken && r->name_bytes <= mail_address_split_str(address).local.n;
    }
    return OK;
}

enum err verb_memberships_is_own(struct verb *v, const struct verb_memberships *s, const char *target, bool *out)
{
    *out = false;
    for (const struct verb_name_list *n = s->leaving; n != NULL && !*out; n = n->next) {
        TRY(verb_target_stands_for(v, &s->delimiters, target, n->text, out));
    }
    return OK;
}

enum err verb_address_is_unused(struct verb *v, const char *address, bool *out)
{
    const Pb__ReadResolveResult *r;
    struct verb_targets catch_all = {.n = 0};
    bool taken = true;
    TRY(verb_resolve(v, address, &r));
    if (r->domain[0] != '\0') {
        TRY(is_taken(v, address, &taken));
        TRY(verb_alias_get_domain(v, r->domain, &catch_all));
    }
    const bool is_relayed = r->n_aliases == 0 && r->n_targets > 0 && r->targets[0]->relayed;
    *out = !taken && !is_relayed && verb_targets_domain(&catch_all) == NULL;
    return OK;
}

/* --- the search --- */

/* The user's own forward goes and comes back with the account. */
static enum err alias_check(struct verb *v, const Pb__DirectoryItem *alias, void *user)
{
    struct verb_memberships *s = user;
    const Pb__HostedDomain *domain;
    bool names_one = false;
    for (size_t i = 0; i < alias->n_targets && !names_one; i++) {
        TRY(verb_memberships_is_own(v, s, alias->targets[i], &names_one));
    }
    for (const struct verb_name_list *n = s->leaving; n != NULL && names_one; n = n->next) {
        names_one = strcmp(n->text, alias->name) != 0;
    }
    if (!names_one || verb_declares(v, VERB_DECLARED_ALIASES, alias->name)) {
        return OK;
    }
    TRY(verb_domain_owner(v, alias->name, &domain));
    if (domain->tenant != s->tenant) {
        return OK;
    }
    return name_push(s, &s->found, alias->name);
}

/* Returns no addresses if they are too many for one request. The search then visits all aliases. */
static struct verb_texts leaving_list(const struct verb_memberships *s, char *room[DIR_REFERRER_SEARCH_MAX])
{
    const struct verb_name_list *name = s->leaving;
    size_t n = 0;
    for (; name != NULL && n < DIR_REFERRER_SEARCH_MAX; name = name->next) {
        room[n++] = (char *)(uintptr_t)name->text;
    }
    return (struct verb_texts){room, name == NULL ? n : 0};
}

static enum err search_run(struct verb *v, struct verb_memberships *s)
{
    char *room[DIR_REFERRER_SEARCH_MAX];
    const struct verb_texts leaving = leaving_list(s, room);
    s->found = NULL;
    if (s->tenant != 0) { /* The tenant's other domains count too, even for the administrator of one domain. */
        return verb_tenant_referrers_visit(v, s->tenant, leaving, alias_check, s);
    }
    return verb_view_referrers_visit(v, leaving, alias_check, s);
}

static enum err search_begin(struct verb *v, const char *address, struct verb_memberships *s)
{
    const Pb__HostedDomain *domain;
    char *name;
    arena_init(&s->names, NAMES_BYTES_MAX);
    TRY(verb_name(v, address, &name));
    TRY(verb_domain_owner(v, name, &domain));
    s->tenant = domain->tenant;
    TRY(verb_delimiters(v, &s->delimiters));
    TRY(name_push(s, &s->leaving, name));
    s->user = s->leaving->text;
    return OK;
}

/* --- one alias --- */

static enum err membership_find_others(struct verb *v, struct verb_membership *io, const struct verb_targets *targets)
{
    io->has_others = false;
    for (size_t i = 0; i < targets->n && !io->has_others; i++) {
        bool leaves;
        TRY(verb_memberships_is_own(v, io->search, targets->list[i], &leaves));
        io->has_others = !leaves && !verb_name_same(v, targets->list[i], io->alias);
    }
    return OK;
}

/* The alias that remains of an earlier leaver's mailbox is still that person's forward. */
enum err verb_membership_read(struct verb *v, const struct verb_memberships *s, const char *alias,
                              struct verb_membership *out)
{
    struct verb_membership m = {.search = s, .alias = alias, .kind = MEMBERSHIP_CATCH_ALL};
    const Pb__ResolvedTarget *forwarder = NULL;
    Pb__Setting *leaver;
    arena_reset(&v->arena);
    TRY(verb_alias_get(v, alias, &m.targets));
    TRY(membership_find_others(v, &m, &m.targets));
    if (!mail_address_is_whole_domain(alias)) {
        TRY(store_optional(verb_account_find(v, alias, &forwarder)));
        TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_LEAVER, alias, &leaver));
        m.forwarder = 0;
        if (forwarder != NULL) {
            m.forwarder = forwarder->account;
        }
        m.kind = MEMBERSHIP_OWN;
        if (m.has_others) {
            m.kind = MEMBERSHIP_LIST;
        }
        if (forwarder != NULL || leaver != NULL) {
            m.kind = MEMBERSHIP_FORWARD;
        }
    }
    *out = m;
    return OK;
}

/* A forward that would only keep a copy is removed. */
static enum err membership_edit(struct verb *v, const struct verb_targets *old, struct verb_targets *made, void *user)
{
    struct verb_membership *m = user;
    TRY(membership_find_others(v, m, old));
    for (size_t i = 0; i < old->n && m->has_others; i++) {
        bool leaves;
        TRY(verb_memberships_is_own(v, m->search, old->list[i], &leaves));
        if (!leaves) {
            TRY(verb_targets_add(v, made, old->list[i]));
        }
    }
    return OK;
}

enum err verb_membership_end(struct verb *v, struct verb_membership *m)
{
    if (!m->has_others && m->forwarder == 0 && m->kind != MEMBERSHIP_CATCH_ALL) {
        TRY(verb_send_rights_end(v, m->alias));
    }
    return verb_alias_follow(v, m->alias, membership_edit, m);
}

/* --- all aliases --- */

/* The search is repeated as long as it finds further own aliases. */
enum err verb_memberships_open(struct verb *v, const char *address, struct verb_memberships *io)
{
    TRY(search_begin(v, address, io));
    for (const struct verb_name_list *searched = NULL; searched != io->leaving;) {
        searched = io->leaving;
        TRY(search_run(v, io));
        for (const struct verb_name_list *alias = io->found; alias != NULL; alias = alias->next) {
            struct verb_membership m;
            TRY(verb_membership_read(v, io, alias->text, &m));
            if (m.kind == MEMBERSHIP_OWN) {
                TRY(name_push(io, &io->leaving, alias->text));
            }
        }
    }
    return OK;
}

enum err verb_memberships_visit(struct verb *v, const struct verb_memberships *s, verb_membership_visit visit,
                                void *user)
{
    struct verb_membership m;
    for (const struct verb_name_list *alias = s->found; alias != NULL; alias = alias->next) {
        TRY(verb_membership_read(v, s, alias->text, &m));
        TRY(visit(v, &m, user));
    }
    for (const struct verb_name_list *own = s->leaving; own != NULL && own->next != NULL; own = own->next) {
        TRY(verb_membership_read(v, s, own->text, &m));
        TRY(visit(v, &m, user));
    }
    return OK;
}
