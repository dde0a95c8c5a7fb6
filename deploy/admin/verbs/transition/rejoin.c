#include "deploy/admin/verbs/transition/rejoin.h"

#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/aliases/colleague.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/directory/delimiters.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/alias_mark.h"
#include "deploy/admin/verbs/transition/postponed.h"
#include "deploy/admin/verbs/transition/send_rights.h"
#include "proto/message/mail_address.h"
#include "storage/mailbox/key.h"

#define TARGETS_MAX 8 /* The number of the user's own targets that are recorded for one alias. */
#define RENAMES_MAX 8 /* A restore follows an alias through this many renames of its domain. */
#define FIELD_BYTES 4 /* A field of a message takes at most this much beside its value. */

/* --- the record --- */

struct recording {
    struct arena *arena;
    size_t bytes_left;
    struct buf memberships; /* Pointers to Pb__EndedMembership. */
    struct buf grants;      /* Pointers to Pb__EndedGrant. */
    bool incomplete;
};

static void recording_fini(struct recording *r)
{
    buf_fini(&r->memberships);
    buf_fini(&r->grants);
}

static enum err recording_add(struct recording *r, struct buf *list, ProtobufCMessage *entry)
{
    const size_t bytes = protobuf_c_message_get_packed_size(entry) + FIELD_BYTES;
    if (bytes > r->bytes_left) {
        r->incomplete = true;
        return OK;
    }
    r->bytes_left -= bytes;
    return buf_append(list, &entry, sizeof(ProtobufCMessage *));
}

static enum err text_keep(struct recording *r, const char *text, char **out)
{
    *out = arena_strdup(r->arena, text);
    TRY_ALLOC(*out);
    return OK;
}

static enum err right_record(struct verb *v, const char *holder, const char *address, void *user)
{
    struct recording *r = user;
    const Pb__ResolvedTarget *account = NULL;
    const Pb__HostedDomain *domain;
    Pb__EndedGrant *grant = arena_alloc(r->arena, sizeof(*grant));
    TRY_ALLOC(grant);
    TRY(store_optional(verb_account_find(v, holder, &account)));
    if (account == NULL) {
        return OK;
    }
    TRY(verb_domain_owner(v, holder, &domain));
    pb__ended_grant__init(grant);
    grant->account = account->account;
    grant->tenant = domain->tenant;
    TRY(text_keep(r, holder, &grant->holder));
    TRY(text_keep(r, address, &grant->address));
    return recording_add(r, &r->grants, &grant->base);
}

static enum err targets_record(struct verb *v, struct recording *r, const struct verb_membership *m,
                               Pb__EndedMembership *io)
{
    io->targets = arena_calloc(r->arena, TARGETS_MAX, sizeof(char *));
    TRY_ALLOC(io->targets);
    for (size_t i = 0; i < m->targets.n; i++) {
        const char *target = m->targets.list[i];
        bool own;
        TRY(verb_memberships_is_own(v, m->search, target, &own));
        if (own && io->n_targets < TARGETS_MAX) {
            TRY(text_keep(r, target, &io->targets[io->n_targets++]));
        } else if (!own && m->forwarder != 0 && verb_name_same(v, target, m->alias)) {
            io->keeps_copy = true;
        }
    }
    return OK;
}

static enum err membership_record(struct verb *v, struct verb_membership *m, void *user)
{
    struct recording *r = user;
    const Pb__HostedDomain *domain;
    Pb__EndedMembership *ended = arena_alloc(r->arena, sizeof(*ended));
    TRY_ALLOC(ended);
    TRY(verb_domain_owner(v, m->alias, &domain));
    pb__ended_membership__init(ended);
    ended->generation = domain->generation;
    ended->forwarder = m->forwarder;
    TRY(text_keep(r, m->alias, &ended->alias));
    ended->had_others = m->has_others;
    TRY(verb_alias_mark_take(v, m->alias, m->forwarder, m->has_others || m->forwarder != 0, &ended->mark));
    TRY(targets_record(v, r, m, ended));
    TRY(recording_add(r, &r->memberships, &ended->base));
    if (m->kind != MEMBERSHIP_OWN) {
        return OK;
    }
    return verb_send_rights_visit(v, m->alias, right_record, r);
}

enum err verb_rejoin_record(struct verb *v, const struct verb_memberships *s, size_t bytes_max, struct arena *arena,
                            Pb__UserDirectory *io)
{
    SCOPED(recording_fini) struct recording r = {.arena = arena, .bytes_left = bytes_max};
    buf_init(&r.memberships, SIZE_MAX / 2);
    buf_init(&r.grants, SIZE_MAX / 2);
    TRY(verb_send_rights_visit(v, s->user, right_record, &r));
    TRY(verb_memberships_visit(v, s, membership_record, &r));
    io->n_memberships = r.memberships.len / sizeof(void *);
    io->n_grants = r.grants.len / sizeof(void *);
    io->incomplete = r.incomplete;
    if (io->n_memberships > 0) {
        io->memberships = arena_dup(arena, r.memberships.base, r.memberships.len);
        TRY_ALLOC(io->memberships);
    }
    if (io->n_grants > 0) {
        io->grants = arena_dup(arena, r.grants.base, r.grants.len);
        TRY_ALLOC(io->grants);
    }
    return OK;
}

/* --- today's names --- */

enum err verb_rejoin_readdress(struct verb *v, const struct verb_transition *t, const char *target, const char **out)
{
    struct detail_delimiters delimiters;
    bool is_old = false;
    if (!verb_name_same(v, t->name, t->new_name)) {
        TRY(verb_delimiters(v, &delimiters));
        TRY(verb_target_stands_for(v, &delimiters, target, t->name, &is_old));
    }
    if (!is_old) {
        *out = target;
        return OK;
    }
    /* The detail chooses a folder, so it stays. */
    const struct slice local = mail_address_split_str(target).local;
    const size_t name_bytes = mail_address_split_str(t->name).local.n;
    const struct slice detail =
        detail_begins_at(&delimiters, local, name_bytes) ? slice_sub(local, name_bytes, local.n) : slice_str("");
    *out = arena_printf(&v->arena, "%.*s%.*s@%s", (int)mail_address_split_str(t->new_name).local.n, t->new_name,
                        (int)detail.n, (const char *)detail.p, mail_address_domain(t->new_name));
    TRY_ALLOC(*out);
    return OK;
}

static enum err reaches_account(struct verb *v, const char *address, uint64_t account, bool *out)
{
    const Pb__ReadResolveResult *r;
    TRY(verb_resolve(v, address, &r));
    *out = false;
    for (size_t i = 0; i < r->n_targets && r->name_bytes > 0; i++) {
        *out = *out || r->targets[i]->account == account;
    }
    return OK;
}

/* Returns ERR_NOTFOUND if the account does not exist any more. */
static enum err account_address(struct verb *v, uint64_t account, char *former, const char **out)
{
    Pb__AccountPointer pointer = PB__ACCOUNT_POINTER__INIT;
    pointer.account = account;
    pointer.address = former;
    TRY(verb_account_locate(v, &pointer, out));
    if (*out == NULL) {
        return ERR_NOTFOUND;
    }
    return OK;
}

/* Postpones the link if `other`, who has the forward or the right, is removed. Sets *out to whether it did. */
static enum err link_postpone(struct verb *v, const struct verb_transition *t, uint64_t other, char *others_address,
                              Pb__PostponedLink link, bool *out)
{
    const char *address;
    enum err e = account_address(v, other, others_address, &address);
    *out = false;
    if (e != ERR_NOTFOUND) {
        return e;
    }
    link.account = t->account;
    link.address = (char *)(uintptr_t)t->name;
    link.tenant = t->move.from;
    e = verb_postponed_add(v, other, link);
    *out = e == OK;
    return e == ERR_LIMIT ? OK : e;
}

/* --- memberships --- */

struct rejoining {
    const struct verb_transition *transition;
    const Pb__EndedMembership *ended;
    const char *alias;         /* The alias's present address. */
    const Pb__AliasMark *mark; /* Its present mark, or NULL. */
};

/* Returns ERR_NOTFOUND if the alias's address has passed to another user or another owner. */
static enum err ended_alias_find(struct verb *v, struct rejoining *io)
{
    const Pb__EndedMembership *m = io->ended;
    const Pb__ResolvedTarget *user = NULL;
    const Pb__HostedDomain *domain;
    io->alias = m->alias;
    TRY(verb_alias_mark_get(v, io->alias, m->forwarder, &io->mark));
    for (int i = 0; i < RENAMES_MAX && io->mark != NULL && io->mark->id == m->mark && io->mark->moved_to[0] != '\0';
         i++) {
        io->alias = io->mark->moved_to;
        TRY(verb_alias_mark_get(v, io->alias, 0, &io->mark));
    }
    if (m->forwarder != 0) {
        TRY(account_address(v, m->forwarder, m->alias, &io->alias));
    } else if (!mail_address_is_whole_domain(io->alias)) {
        TRY(store_optional(verb_account_find(v, io->alias, &user)));
    }
    TRY(verb_domain_owner(v, io->alias, &domain));
    const uint64_t generation = strcmp(io->alias, m->alias) == 0 ? m->generation : domain->generation;
    if (user != NULL || !verb_domain_inherits(domain, io->transition->move.from, generation)) {
        return ERR_NOTFOUND;
    }
    return OK;
}

/* An administrator may have removed the alias since, or have given its address another use. */
static bool is_same_alias(const struct rejoining *r, bool exists)
{
    if (r->ended->mark == 0) {
        return exists == (r->ended->had_others != 0);
    }
    return r->mark != NULL && r->mark->id == r->ended->mark && exists != (r->mark->emptied != 0);
}

static enum err alias_room_check(struct verb *v, uint64_t tenant)
{
    const Pb__Tenant *t;
    if (tenant == 0) {
        return OK;
    }
    TRY(verb_tenant_by_id(v, tenant, &t));
    if (t->limits->aliases != 0 && t->counts->aliases >= t->limits->aliases) {
        return ERR_LIMIT;
    }
    return OK;
}

/* A target that was an own alias returns only if that alias leads to the user again. */
static enum err rejoin_edit(struct verb *v, const struct verb_targets *old, struct verb_targets *made, void *user)
{
    const struct rejoining *r = user;
    const struct verb_transition *t = r->transition;
    bool any = false;
    TRY(verb_targets_add_all(v, made, old));
    for (size_t i = 0; i < r->ended->n_targets; i++) {
        const char *target;
        bool reaches;
        TRY(verb_rejoin_readdress(v, t, r->ended->targets[i], &target));
        TRY(reaches_account(v, target, t->account, &reaches));
        if (reaches) {
            TRY(verb_targets_add(v, made, target));
            any = true;
        }
    }
    if (any && made->n == old->n) { /* An earlier run has returned the targets. */
        return OK;
    }
    if (!any || !is_same_alias(r, old->n > 0)) {
        return ERR_NOTFOUND;
    }
    if (old->n == 0 && r->ended->keeps_copy) {
        return verb_targets_add(v, made, r->alias);
    }
    if (old->n == 0 && r->ended->forwarder == 0) {
        return alias_room_check(v, t->move.to);
    }
    return OK;
}

static enum err alias_rejoin(struct verb *v, struct rejoining *r)
{
    TRY(ended_alias_find(v, r));
    TRY(verb_alias_follow(v, r->alias, rejoin_edit, r));
    if (r->mark == NULL || r->mark->id != r->ended->mark) {
        return OK;
    }
    return verb_alias_mark_emptied(v, r->alias, r->ended->forwarder, false);
}

static enum err membership_return(struct verb *v, const struct verb_transition *t, Pb__EndedMembership *m)
{
    VERB_OWN_ARENA(v);
    struct rejoining r = {.transition = t, .ended = m};
    Pb__PostponedLink link = PB__POSTPONED_LINK__INIT;
    bool postponed = false;
    bool in_view;
    const enum err e = alias_rejoin(v, &r);
    if (e != OK && e != ERR_NOTFOUND && e != ERR_LIMIT) {
        return e;
    }
    if (e == ERR_NOTFOUND && m->forwarder != 0) {
        link.membership = m;
        TRY(link_postpone(v, t, m->forwarder, m->alias, link, &postponed));
    }
    TRY(verb_in_view(v, m->alias, &in_view));
    if (in_view && e == OK) {
        verb_say(v, CODED("restore.rejoined address alias", "added %s to %s again"), verb_safe(&v->arena, t->new_name),
                 verb_safe(&v->arena, r.alias));
    } else if (in_view && postponed) {
        verb_warn_on(v, m->alias,
                     CODED("restore.forward_waits address",
                           "this user is removed, so the forward to %s returns only if this user is restored"),
                     verb_safe(&v->arena, t->new_name));
    } else if (in_view && e == ERR_LIMIT) {
        verb_warn_on(
            v, t->new_name,
            CODED("restore.rejoin_limit alias", "the user is not added to %s again, because that would exceed a limit"),
            verb_safe(&v->arena, m->alias));
    } else if (in_view) {
        verb_warn_on(v, t->new_name,
                     CODED("restore.alias_changed alias",
                           "the user is not added to %s again, because an alias was removed or has another use now"),
                     verb_safe(&v->arena, m->alias));
    }
    return OK;
}

/* --- rights to send --- */

/* Returns ERR_NOTFOUND if the holder is gone or has another tenant, or if the address is somebody else's now. */
static enum err right_return(struct verb *v, const struct verb_transition *t, const Pb__EndedGrant *g)
{
    const Pb__HostedDomain *domain;
    const char *holder;
    const char *address;
    bool own;
    TRY(account_address(v, g->account, g->holder, &holder));
    TRY(verb_domain_owner(v, holder, &domain));
    TRY(verb_rejoin_readdress(v, t, g->address, &address));
    TRY(reaches_account(v, address, t->account, &own));
    if (!own || domain->tenant != g->tenant) {
        return ERR_NOTFOUND;
    }
    return verb_send_rights_return(v, holder, address);
}

static enum err right_return_or_warn(struct verb *v, const struct verb_transition *t, Pb__EndedGrant *g)
{
    VERB_OWN_ARENA(v);
    Pb__PostponedLink link = PB__POSTPONED_LINK__INIT;
    bool postponed;
    bool in_view = false;
    const enum err e = right_return(v, t, g);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    link.grant = g;
    TRY(link_postpone(v, t, g->account, g->holder, link, &postponed));
    TRY(verb_in_view(v, g->holder, &in_view));
    if (in_view && postponed) {
        verb_warn_on(v, g->holder,
                     CODED("restore.identity_waits address",
                           "this user is removed, so the right to send from %s returns only if this user is restored"),
                     verb_safe(&v->arena, g->address));
    } else if (in_view) {
        verb_warn_on(v, g->holder,
                     CODED("restore.identity_changed address",
                           "the right to send from %s is not restored, because that user or that address has changed"),
                     verb_safe(&v->arena, g->address));
    }
    return OK;
}

/* The own aliases return from the innermost to the outermost, and before the lists that name them. */
enum err verb_rejoin(struct verb *v, const struct verb_transition *t, const Pb__UserDirectory *saved)
{
    if (t->move.from != t->move.to) {
        return OK;
    }
    for (size_t i = saved->n_memberships; i > 0; i--) {
        TRY(membership_return(v, t, saved->memberships[i - 1]));
    }
    for (size_t i = 0; i < saved->n_grants; i++) {
        TRY(right_return_or_warn(v, t, saved->grants[i]));
    }
    if (saved->incomplete) {
        verb_warn_on(
            v, t->new_name,
            CODED("restore.partial_memberships",
                  "the user had too many memberships and sender identities to record, so only some were restored"));
    }
    return OK;
}

/* --- links that have waited for this restore --- */

/* The user whom the link names is either the one who is being restored, or was restored earlier. */
static enum err postponed_link_return(struct verb *v, const struct verb_transition *restore, Pb__PostponedLink *link)
{
    VERB_OWN_ARENA(v);
    struct verb_transition t = *restore;
    const Pb__HostedDomain *domain;
    if (link->address[0] != '\0') {
        t.name = link->address;
    }
    if (link->account != restore->account) {
        const enum err e = account_address(v, link->account, link->address, &t.new_name);
        if (e == ERR_NOTFOUND) { /* That user has been removed again. */
            const enum err added = verb_postponed_add(v, link->account, *link);
            return added == ERR_LIMIT ? OK : added;
        }
        TRY(e);
        t.account = link->account;
    }
    TRY(verb_domain_owner(v, t.new_name, &domain));
    if (domain->tenant != link->tenant || restore->move.from != restore->move.to) {
        return OK;
    }
    t.move.from = t.move.to = link->tenant;
    if (link->membership != NULL) {
        return membership_return(v, &t, link->membership);
    }
    if (link->grant != NULL) {
        return right_return_or_warn(v, &t, link->grant);
    }
    return OK;
}

enum err verb_rejoin_postponed(struct verb *v, const struct verb_transition *t)
{
    const Pb__AliasMark *mark;
    TRY(verb_postponed_get(v, t->account, &mark));
    for (size_t i = 0; mark != NULL && i < mark->n_postponed; i++) {
        TRY(postponed_link_return(v, t, mark->postponed[i]));
    }
    return OK;
}
