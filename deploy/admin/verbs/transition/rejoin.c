#include "deploy/admin/verbs/transition/rejoin.h"

#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/directory/delimiters.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/transition/send_rights.h"
#include "proto/message/mail_address.h"
#include "storage/mailbox/key.h"

#define TARGETS_MAX 8 /* The number of the user's own targets that are recorded for one alias. */
#define OTHERS_MAX 3
#define FIELD_BYTES 4 /* A field of a message takes at most this much beside its value. */

/* --- the record --- */

struct recording {
    struct arena *arena;
    size_t bytes_left;
    struct buf memberships; /* A pointer for each. */
    struct buf grants;      /* A pointer for each. */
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
    io->others = arena_calloc(r->arena, OTHERS_MAX, sizeof(char *));
    TRY_ALLOC(io->targets);
    TRY_ALLOC(io->others);
    for (size_t i = 0; i < m->targets.n; i++) {
        const char *target = m->targets.list[i];
        bool own;
        TRY(verb_memberships_is_own(v, m->search, target, &own));
        if (own && io->n_targets < TARGETS_MAX) {
            TRY(text_keep(r, target, &io->targets[io->n_targets++]));
        } else if (!own && m->forwarder != 0 && verb_name_same(v, target, m->alias)) {
            io->keeps_copy = true;
        } else if (!own && io->n_others < OTHERS_MAX) {
            TRY(text_keep(r, target, &io->others[io->n_others++]));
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

static enum err leads_only_to(struct verb *v, const char *address, uint64_t account, bool *out)
{
    const Pb__ReadResolveResult *r;
    TRY(verb_resolve(v, address, &r));
    *out = r->n_targets == 1 && r->targets[0]->account == account;
    return OK;
}

/* Returns ERR_NOTFOUND if the account does not exist any more. */
static enum err account_address(struct verb *v, uint64_t account, const char *former, const char **out)
{
    Pb__ReadLocate req = PB__READ_LOCATE__INIT;
    Pb__AccountPointer pointer = PB__ACCOUNT_POINTER__INIT;
    const Pb__ReadLocateResult *located;
    pointer.account = account;
    pointer.address = (char *)(uintptr_t)former;
    req.accounts = (Pb__AccountPointer *[]){&pointer};
    req.n_accounts = 1;
    TRY(verb_directory_call(v, rpc_locate(&req, &located)));
    if (located->n_accounts != 1 || located->accounts[0]->shard == 0) {
        return ERR_NOTFOUND;
    }
    *out = located->accounts[0]->address;
    return OK;
}

/* A domain's rename leaves an alias that leads to the same local part in the new domain. This function follows it. */
static enum err alias_follow_rename(struct verb *v, const char *alias, const char **out)
{
    struct verb_targets targets;
    TRY(verb_alias_get(v, alias, &targets));
    const bool moved = targets.n == 1 && !mail_address_is_whole_domain(alias) &&
                       slice_eq(mail_address_split_str(targets.list[0]).local, mail_address_split_str(alias).local);
    const Pb__ReadResolveResult *r = NULL;
    if (moved) {
        TRY(verb_resolve(v, targets.list[0], &r));
    }
    *out = alias;
    if (r != NULL && r->n_aliases > 0 && verb_name_same(v, r->aliases[0], targets.list[0])) {
        *out = r->aliases[0];
    }
    return OK;
}

/* Finds the alias's present address. Returns ERR_NOTFOUND if it has passed to another user or another owner. */
static enum err ended_alias_find(struct verb *v, const struct verb_transition *t, const Pb__EndedMembership *m,
                                 const char **out)
{
    const Pb__ResolvedTarget *user = NULL;
    const Pb__HostedDomain *domain;
    if (m->forwarder != 0) {
        TRY(account_address(v, m->forwarder, m->alias, out));
    } else {
        TRY(alias_follow_rename(v, m->alias, out));
        TRY(store_optional(verb_account_find(v, *out, &user)));
    }
    TRY(verb_domain_owner(v, *out, &domain));
    const uint64_t generation = strcmp(*out, m->alias) == 0 ? m->generation : domain->generation;
    if (user == NULL && verb_domain_inherits(domain, t->move.from, generation)) {
        return OK;
    }
    return ERR_NOTFOUND;
}

/* --- memberships --- */

struct rejoining {
    const struct verb_transition *transition;
    const Pb__EndedMembership *ended;
    const char *alias;
};

/* Sets *out_named if the alias still names the former member, perhaps under a new address, and *out_gone if the
 * member's address has ceased to exist. */
static enum err other_member_find(struct verb *v, const struct verb_targets *now, const char *member, bool *out_named,
                                  bool *out_gone)
{
    const Pb__ReadResolveResult *r;
    TRY(verb_resolve(v, member, &r));
    *out_named = verb_targets_find(v, now, member) < now->n ||
                 (r->n_targets == 1 && verb_targets_find(v, now, r->targets[0]->name) < now->n);
    *out_gone = r->kind == PB__READ_RESOLVE_RESULT__KIND__NO_SUCH_USER;
    return OK;
}

/* An administrator may have removed the alias since, or have used its address for other people. The alias counts as the
 * same one if it has one of the recorded members, or if they are all gone. Returns ERR_NOTFOUND otherwise. */
static enum err same_alias_check(struct verb *v, const Pb__EndedMembership *m, const struct verb_targets *now)
{
    bool all_gone = true;
    for (size_t i = 0; i < m->n_others; i++) {
        bool named;
        bool gone;
        TRY(other_member_find(v, now, m->others[i], &named, &gone));
        if (named) {
            return OK;
        }
        all_gone = all_gone && gone;
    }
    if (all_gone && (m->n_others > 0 || now->n == 0)) {
        return OK;
    }
    return ERR_NOTFOUND;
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

static enum err rejoin_edit(struct verb *v, const struct verb_targets *old, struct verb_targets *made, void *user)
{
    const struct rejoining *r = user;
    const struct verb_transition *t = r->transition;
    TRY(verb_targets_add_all(v, made, old));
    for (size_t i = 0; i < r->ended->n_targets; i++) {
        const char *target;
        bool own;
        TRY(verb_rejoin_readdress(v, t, r->ended->targets[i], &target));
        TRY(leads_only_to(v, target, t->account, &own));
        TRY(verb_targets_add(v, made, own ? target : t->new_name));
    }
    if (made->n == old->n) { /* An earlier run has returned the targets. */
        return OK;
    }
    TRY(same_alias_check(v, r->ended, old));
    if (old->n == 0 && r->ended->keeps_copy) {
        return verb_targets_add(v, made, r->alias);
    }
    if (old->n == 0 && r->ended->forwarder == 0) {
        return alias_room_check(v, t->move.to);
    }
    return OK;
}

static enum err membership_return(struct verb *v, const struct verb_transition *t, const Pb__EndedMembership *m)
{
    VERB_OWN_ARENA(v);
    struct rejoining r = {.transition = t, .ended = m};
    bool in_view;
    enum err e = ended_alias_find(v, t, m, &r.alias);
    if (e == OK) {
        e = verb_alias_follow(v, r.alias, rejoin_edit, &r);
    }
    if (e != OK && e != ERR_NOTFOUND && e != ERR_LIMIT) {
        return e;
    }
    TRY(verb_in_view(v, m->alias, &in_view));
    if (in_view && e == OK) {
        verb_say(v, "added to %s again", verb_safe(&v->arena, r.alias));
    } else if (in_view && e == ERR_LIMIT) {
        verb_warn_on(v, t->new_name, "the user is not added to %s again, because that would exceed a limit",
                     verb_safe(&v->arena, m->alias));
    } else if (in_view) {
        verb_warn_on(v, t->new_name, "the user is not added to %s again, because that address has changed its use",
                     verb_safe(&v->arena, m->alias));
    }
    return OK;
}

/* --- rights to send --- */

/* Returns ERR_NOTFOUND if the holder is gone or has another tenant, or if the address is somebody else's now. */
static enum err right_return(struct verb *v, const struct verb_transition *t, const Pb__EndedGrant *g)
{
    VERB_OWN_ARENA(v);
    const Pb__HostedDomain *domain;
    const char *holder;
    const char *address;
    bool own;
    TRY(account_address(v, g->account, g->holder, &holder));
    TRY(verb_domain_owner(v, holder, &domain));
    TRY(verb_rejoin_readdress(v, t, g->address, &address));
    TRY(leads_only_to(v, address, t->account, &own));
    if (!own || domain->tenant != g->tenant) {
        return ERR_NOTFOUND;
    }
    return verb_send_rights_return(v, holder, address);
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
        TRY(store_optional(right_return(v, t, saved->grants[i])));
    }
    if (saved->incomplete) {
        verb_warn_on(v, t->new_name,
                     "the user had too many memberships and sender identities to record, so only some were restored");
    }
    return OK;
}
