#include "deploy/admin/verbs/transition/transition.h"

#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/aliases/shorter_name.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/journal/journal.h"
#include "deploy/admin/verbs/tokens/kept.h"
#include "deploy/admin/verbs/directory/alias_mark.h"
#include "deploy/admin/verbs/transition/left_address.h"
#include "deploy/admin/verbs/transition/postponed.h"
#include "deploy/admin/verbs/transition/redirects.h"
#include "deploy/admin/verbs/transition/rejoin.h"
#include "deploy/admin/verbs/transition/send_rights.h"
#include "deploy/admin/verbs/transition/steps.h"
#include "proto/base/minmax.h"
#include "proto/message/mail_address.h"
#include "storage/mailbox/pb.h"
#include "storage/mailbox/restorable.h"

#define SCOPED_MEMBERSHIPS(name) SCOPED(verb_memberships_close) struct verb_memberships name = {.tenant = 0}

/* --- what names an address --- */

/* A user's own aliases stay as long as the user's address does. */
static enum err membership_end_visit(struct verb *v, struct verb_membership *m, void *transition)
{
    const struct verb_transition *t = transition;
    const char *alias = m->alias;
    bool in_view;
    if (m->kind == MEMBERSHIP_OWN && (t->keeps_name || t->kind == TRANSITION_USER_RENAME)) {
        return OK;
    }
    TRY(verb_membership_end(v, m));
    if (!m->has_others && t->kind == TRANSITION_USER_REMOVAL) {
        TRY(verb_alias_mark_emptied(v, alias, m->forwarder, true));
    }
    TRY(verb_in_view(v, alias, &in_view));
    if (!in_view) {
        return OK;
    }
    const char *rest = m->has_others ? "" : ", which had no other target and is no alias or forward any more";
    if (t->kind == TRANSITION_USER_REMOVAL) { /* `user restore` undoes this. */
        verb_say(v, CODED("transition.taken_off alias _", "taken off %s%s"), verb_safe(&v->arena, alias), rest);
    } else {
        verb_warn_on(v, m->search->user,
                     CODED("transition.address_taken_off alias _", "the address was taken off %s%s"),
                     verb_safe(&v->arena, alias), rest);
    }
    if (!m->has_others && m->forwarder == 0) {
        verb_freed_address_warn(v, alias);
    }
    return OK;
}

static enum err memberships_end(struct verb *v, struct verb_transition *t)
{
    SCOPED_MEMBERSHIPS(s);
    TRY(verb_memberships_open(v, t->name, &s));
    return verb_memberships_visit(v, &s, membership_end_visit, t);
}

static enum err references_end(struct verb *v, struct verb_transition *t)
{
    TRY(verb_send_rights_end(v, t->name));
    return memberships_end(v, t);
}

/* The address of a removed user goes on to exist if the domain's mail is passed to another server, or if the whole
 * domain leaves this one. Its memberships then stay, like those of any address elsewhere. */
static enum err goes_on_elsewhere(struct verb *v, const struct verb_transition *t, bool *out)
{
    const Pb__HostedDomain *domain;
    Pb__Setting *relayed = NULL;
    *out = t->with_domain;
    if (!*out) {
        TRY(verb_domain_owner(v, t->name, &domain));
        TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_RECIPIENTS, domain->name, &relayed));
        *out = domain->follows_mx || relayed != NULL;
    }
    return OK;
}

/* --- users --- */

static enum err user_leaving_check(struct verb *v, struct verb_transition *t)
{
    return guard_user_leaves(v, t->param, t->name);
}

static enum err user_move_check(struct verb *v, struct verb_transition *t)
{
    return guard_users_move(v, mail_address_domain(t->name), mail_address_domain(t->new_name));
}

static enum err user_rename_check(struct verb *v, struct verb_transition *t)
{
    TRY(user_leaving_check(v, t));
    TRY(user_move_check(v, t));
    return guard_caller_moves(v, t);
}

/* The former tenant's lists must not follow the user to another tenant. */
static enum err user_rename_finish(struct verb *v, struct verb_transition *t)
{
    TRY(carried_end_of_user(v, t));
    if (t->move.from == t->move.to || t->with_domain) {
        return OK;
    }
    return memberships_end(v, t);
}

static enum err user_removal_check(struct verb *v, struct verb_transition *t)
{
    const Pb__ResolvedTarget *user = NULL;
    TRY(user_leaving_check(v, t));
    TRY(store_optional(verb_account_find(v, t->name, &user)));
    if (user != NULL) {
        return verb_journal_target_guard(v, user);
    }
    return OK;
}

static enum err references_record(struct verb *v, const struct verb_transition *t, struct arena *arena,
                                  Pb__UserDirectory *io)
{
    VERB_OWN_ARENA(v);
    SCOPED_MEMBERSHIPS(s);
    bool elsewhere;
    if (t->with_domain) {
        return OK;
    }
    TRY(goes_on_elsewhere(v, t, &elsewhere));
    s.user = t->name;
    if (!elsewhere) {
        TRY(verb_memberships_open(v, t->name, &s));
    }
    const size_t used = pb__user_directory__get_packed_size(io) + sizeof(uint64_t);
    return verb_rejoin_record(v, &s, u64_minus(RESTORABLE_DIRECTORY_BYTES_MAX, used), arena, io);
}

static enum err user_removal_begin(struct verb *v, struct verb_transition *t)
{
    Pb__UserDirectory d = PB__USER_DIRECTORY__INIT;
    const Pb__HostedDomain *domain;
    SCOPED_ARENA(record, SIZE_MAX / 2);
    TRY(verb_domain_owner(v, t->name, &domain));
    d.tenant = domain->tenant;
    d.generation = domain->generation;
    TRY(verb_postponed_end(v, t->account));
    TRY(carried_save(v, t->name, &d));
    TRY(carried_pin(v, &d));
    TRY(verb_tokens_keep(v, t->name, &d));
    if (pb__user_directory__get_packed_size(&d) > RESTORABLE_DIRECTORY_BYTES_MAX) { /* The settings matter more. */
        d.n_pins = 0;
    }
    TRY(references_record(v, t, &record, &d));
    return pb_pack(&d.base, t->saved);
}

static enum err user_removal_finish(struct verb *v, struct verb_transition *t)
{
    bool elsewhere;
    TRY(goes_on_elsewhere(v, t, &elsewhere));
    if (t->account != 0) {
        TRY(verb_left_address_put(v, t->name, (struct verb_left_address){t->account, t->shard, elsewhere}));
    }
    if (t->with_domain) { /* The domain's removal ends the rights for all its addresses in one pass. */
        return OK;
    }
    TRY(verb_send_rights_end(v, t->name));
    if (elsewhere) {
        return OK;
    }
    return memberships_end(v, t);
}

static enum err saved_unpack(struct verb *v, struct slice packed, const Pb__UserDirectory **out)
{
    ProtobufCMessage *message;
    TRY(pb_unpack(&pb__user_directory__descriptor, packed, &v->arena, &message));
    *out = (const Pb__UserDirectory *)(const void *)message;
    return OK;
}

static enum err user_restore_finish(struct verb *v, struct verb_transition *t)
{
    const Pb__UserDirectory *saved;
    TRY(saved_unpack(v, t->restored, &saved));
    TRY(verb_rejoin(v, t, saved));
    TRY(carried_restore(v, t, saved));
    TRY(verb_rejoin_postponed(v, t));
    return verb_tokens_restore(v, t->new_name, saved);
}

static enum err user_displacement_begin(struct verb *v, struct verb_transition *t)
{
    TRY(carried_end_for_holder(v, t->name, SETTING_HOLDER_RELEASED));
    return references_end(v, t);
}

static enum err user_handover_finish(struct verb *v, struct verb_transition *t)
{
    return carried_end_for_holder(v, t->name, SETTING_HOLDER_PERSONAL);
}

/* --- aliases, and addresses that were free --- */

static enum err alias_removal_begin(struct verb *v, struct verb_transition *t)
{
    const Pb__ResolvedTarget *forwarder = NULL;
    bool elsewhere;
    TRY(verb_alias_mark_end(v, t->name));
    if (mail_address_is_whole_domain(t->name)) {
        return OK;
    }
    TRY(store_optional(verb_account_find(v, t->name, &forwarder)));
    if (forwarder != NULL) {
        return OK;
    }
    TRY(verb_send_rights_end(v, t->name));
    TRY(goes_on_elsewhere(v, t, &elsewhere));
    if (elsewhere) {
        return OK;
    }
    return memberships_end(v, t);
}

static enum err inherited_membership_warn(struct verb *v, struct verb_membership *m, void *)
{
    bool in_view;
    TRY(verb_in_view(v, m->alias, &in_view));
    if (in_view) {
        verb_warn_on(v, m->search->user,
                     CODED("transition.already_target alias",
                           "%s had this address as a target already, so the new user gets its mail"),
                     verb_safe(&v->arena, m->alias));
    }
    return OK;
}

static enum err inherited_right_warn(struct verb *v, const char *holder, const char *address, void *)
{
    bool in_view;
    TRY(verb_in_view(v, holder, &in_view));
    if (in_view) {
        verb_warn_on(v, address,
                     CODED("transition.already_sender address",
                           "%s had the right to send from this address already, and keeps it"),
                     verb_safe(&v->arena, holder));
    }
    return OK;
}

static enum err right_note(struct verb *, const char *, const char *, void *found)
{
    *(bool *)found = true;
    return OK;
}

/* Scripts are their users' own texts, so the removal of the address's earlier user has not changed them. */
static enum err inherited_redirects_suspend(struct verb *v, const struct verb_transition *t,
                                            const struct verb_memberships *s)
{
    struct verb_left_address left;
    TRY(verb_left_address_get(v, s->user, &left));
    if (left.account == 0 || left.account == t->account) {
        return OK;
    }
    if (!left.elsewhere) {
        TRY(verb_redirects_suspend(v, s));
    }
    return verb_left_address_end(v, s->user);
}

/* An alias or a right that names a free address was either prepared for the new holder, or left by an earlier holder.
 * It is ended only if a removed account shows that there was an earlier holder. */
static enum err inherited_references_end(struct verb *v, struct verb_transition *t, const struct verb_memberships *s)
{
    bool is_named = s->found != NULL || s->leaving->next != NULL;
    bool was_held;
    TRY(verb_send_rights_visit(v, t->name, right_note, &is_named));
    if (!is_named) {
        return OK;
    }
    TRY(verb_left_address_is_restorable(v, s->user, &was_held));
    if (was_held) {
        return references_end(v, t);
    }
    if (t->account == 0 || t->with_domain) {
        return OK;
    }
    TRY(verb_memberships_visit(v, s, inherited_membership_warn, NULL));
    return verb_send_rights_visit(v, t->name, inherited_right_warn, NULL);
}

/* The mark of the address ends last, so that a repeated run still finds it. */
static enum err new_holder_begin(struct verb *v, struct verb_transition *t)
{
    SCOPED_MEMBERSHIPS(s);
    TRY(verb_memberships_open(v, t->name, &s));
    TRY(inherited_references_end(v, t, &s));
    return inherited_redirects_suspend(v, t, &s);
}

/* A user who is renamed or restored to a free address is a new holder of it. A domain's rename moves many addresses, so
 * it searches the aliases only for those that a removed user has had. */
static enum err user_arrival_begin(struct verb *v, struct verb_transition *t)
{
    struct verb_left_address left;
    bool unused;
    if (t->with_domain) {
        TRY(verb_left_address_get(v, t->new_name, &left));
        if (left.account == 0) {
            return OK;
        }
    }
    TRY(verb_address_is_unused(v, t->new_name, &unused));
    if (!unused) {
        return OK;
    }
    return verb_transition_begin(v, &(struct verb_transition){.kind = TRANSITION_NEW_HOLDER,
                                                              .name = t->new_name,
                                                              .account = t->account,
                                                              .with_domain = t->with_domain});
}

static enum err user_restore_begin(struct verb *v, struct verb_transition *t)
{
    if (verb_name_same(v, t->name, t->new_name)) {
        return OK;
    }
    return user_arrival_begin(v, t);
}

/* --- domains --- */

static enum err domain_rename_check(struct verb *v, struct verb_transition *t)
{
    TRY(guard_users_move(v, t->name, t->new_name));
    if (!t->keeps_name) {
        TRY(guard_domain_leaves(v, t->name));
    }
    TRY(guard_users_leave(v, t->name));
    return guard_caller_moves(v, t);
}

static bool leaves_a_tenant(const struct verb_transition *t)
{
    return t->move.from != 0 && t->move.from != t->move.to;
}

/* No user may arrive at another tenant with rights for the former one, even if the rename is interrupted. */
static enum err domain_rename_begin(struct verb *v, struct verb_transition *t)
{
    if (leaves_a_tenant(t)) {
        TRY(verb_send_rights_cut_users(v, t->name, t->move.to));
    }
    return carried_copy(v, t);
}

static enum err domain_rename_finish(struct verb *v, struct verb_transition *t)
{
    if (!leaves_a_tenant(t)) {
        return OK;
    }
    return verb_send_rights_cut(v, t->new_name, t->move.to);
}

/* A domain's first owner leaves the rights alone, because an operator has given them and the customer's other domains
 * may follow. The departure that the write stores cuts them once more (tenants/revoke.h). */
static enum err domain_new_tenant_begin(struct verb *v, struct verb_transition *t)
{
    if (t->move.from != 0) {
        TRY(verb_send_rights_cut(v, t->name, t->move.to));
    }
    return carried_note(v, t);
}

static enum err domain_new_tenant_finish(struct verb *v, struct verb_transition *t)
{
    return carried_end_of_domain(v, t);
}

static enum err domain_removal_check(struct verb *v, struct verb_transition *t)
{
    TRY(guard_domain_leaves(v, t->name));
    return guard_users_leave(v, t->name);
}

/* This step runs before the removal, and again afterwards, when nobody can add a right for the domain any more. */
static enum err domain_rights_end(struct verb *v, struct verb_transition *t)
{
    return verb_send_rights_cut(v, t->name, VERB_NO_KEEPER);
}

/* --- the table --- */

typedef enum err (*transition_step)(struct verb *v, struct verb_transition *t);

struct transition_steps {
    transition_step check, begin, finish;
};

static struct transition_steps steps_of(enum verb_transition_kind kind)
{
    switch (kind) {
    case TRANSITION_USER_RENAME:
        return (struct transition_steps){user_rename_check, user_arrival_begin, user_rename_finish};
    case TRANSITION_USER_REMOVAL:
        return (struct transition_steps){user_removal_check, user_removal_begin, user_removal_finish};
    case TRANSITION_USER_RESTORE:
        return (struct transition_steps){user_move_check, user_restore_begin, user_restore_finish};
    case TRANSITION_USER_DISPLACEMENT:
        return (struct transition_steps){user_leaving_check, user_displacement_begin, NULL};
    case TRANSITION_USER_HANDOVER:
        return (struct transition_steps){NULL, NULL, user_handover_finish};
    case TRANSITION_ALIAS_REMOVAL:
        return (struct transition_steps){NULL, alias_removal_begin, NULL};
    case TRANSITION_NEW_HOLDER:
        return (struct transition_steps){NULL, new_holder_begin, NULL};
    case TRANSITION_DOMAIN_RENAME:
        return (struct transition_steps){domain_rename_check, domain_rename_begin, domain_rename_finish};
    case TRANSITION_DOMAIN_NEW_TENANT:
        return (struct transition_steps){NULL, domain_new_tenant_begin, domain_new_tenant_finish};
    case TRANSITION_DOMAIN_REMOVAL:
        return (struct transition_steps){domain_removal_check, domain_rights_end, domain_rights_end};
    }
    return (struct transition_steps){NULL};
}

static enum err transition_step_run(struct verb *v, struct verb_transition *t, transition_step step)
{
    VERB_OWN_ARENA(v);
    VERB_CARRYING_SETTINGS(v);
    if (step != NULL) {
        return step(v, t);
    }
    return OK;
}

enum err verb_transition_check(struct verb *v, struct verb_transition *t)
{
    return transition_step_run(v, t, steps_of(t->kind).check);
}

enum err verb_transition_begin(struct verb *v, struct verb_transition *t)
{
    return transition_step_run(v, t, steps_of(t->kind).begin);
}

enum err verb_transition_finish(struct verb *v, struct verb_transition *t)
{
    return transition_step_run(v, t, steps_of(t->kind).finish);
}

enum err verb_transition_free_alias(struct verb *v, const char *address)
{
    return verb_transition_begin(v, &(struct verb_transition){.kind = TRANSITION_ALIAS_REMOVAL, .name = address});
}

enum err verb_transition_take_address(struct verb *v, const char *address, uint64_t account)
{
    return verb_transition_begin(
        v, &(struct verb_transition){.kind = TRANSITION_NEW_HOLDER, .name = address, .account = account});
}

enum err verb_transition_alias_stored(struct verb *v, const char *address, size_t old_targets)
{
    const Pb__ResolvedTarget *forwarder = NULL;
    if (old_targets > 0) {
        return OK;
    }
    TRY(verb_alias_mark_end(v, address));
    if (mail_address_is_whole_domain(address)) {
        return OK;
    }
    TRY(store_optional(verb_account_find(v, address, &forwarder)));
    if (forwarder == NULL) {
        return verb_transition_take_address(v, address, 0);
    }
    return OK;
}
