/* Copies, ends, saves and restores the settings of a user or a domain, as their descriptors specify. */
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/removed.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/aliases/colleague.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/tokens/token.h"
#include "deploy/admin/verbs/directory/alias_mark.h"
#include "deploy/admin/verbs/transition/postponed.h"
#include "deploy/admin/verbs/transition/rejoin.h"
#include "deploy/admin/verbs/transition/send_rights.h"
#include "deploy/admin/verbs/transition/steps.h"
#include "frontend/backend/backend_caches.h"
#include "proto/message/mail_address.h"
#include "storage/mailbox/key.h"

static bool changes_tenant(const struct verb_transition *t)
{
    return t->move.from != t->move.to;
}

static bool ends_here(const struct verb_transition *t, enum setting_on_new_tenant decision)
{
    return changes_tenant(t) && setting_ends_with_tenant(decision, t->move.from);
}

/* --- ending a setting --- */

static enum err setting_end_edit(struct verb *v, Pb__OpSettingSet *op, void *)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field(&pb__setting__descriptor, op->setting->kind);
    if (op->setting->version == 0) {
        return ERR_NOTFOUND;
    }
    verb_audit(v, op->setting->name, arena_printf(&v->arena, "%s=yes", field->name), "");
    op->remove = true;
    return OK;
}

static void ended_warn(struct verb *v, const char *name, const struct setting_kind *k)
{
    verb_warn_on(v, name, CODED("transition.setting_ends setting", "the change of owner ends the %s"), k->title);
}

static void kept_warn(struct verb *v, const char *name, const struct setting_kind *k)
{
    verb_warn_on(
        v, name,
        CODED("transition.setting_kept setting", "the domain keeps the %s of its former owner; review that setting"),
        k->title);
}

/* Returns ERR_NOTFOUND if the user has no such setting. */
static enum err user_setting_end(struct verb *v, const char *user, const struct setting_kind *k)
{
    TRY(verb_setting_change(v, k->id, user, setting_end_edit, NULL));
    ended_warn(v, user, k);
    return OK;
}

enum err carried_end_of_user(struct verb *v, const struct verb_transition *t)
{
    SETTING_KINDS_FOREACH (k) {
        if (ends_here(t, k->user.new_tenant)) {
            TRY(store_optional(user_setting_end(v, t->new_name, k)));
        }
        /* A domain's rename cuts the rights of all its users in one pass. */
        if (changes_tenant(t) && k->user.new_tenant == SETTING_TENANT_FILTERED && !t->with_domain) {
            TRY(verb_send_rights_confine(v, t->new_name));
        }
    }
    return OK;
}

enum err carried_end_for_holder(struct verb *v, const char *user, enum setting_on_new_holder decision)
{
    SETTING_KINDS_FOREACH (k) {
        if (k->user.new_holder == decision) {
            TRY(store_optional(verb_setting_change(v, k->id, user, setting_end_edit, NULL)));
        }
    }
    return OK;
}

/* --- a domain's new tenant --- */

enum err carried_note(struct verb *v, struct verb_transition *t)
{
    SETTING_KINDS_FOREACH (k) {
        const size_t row = (size_t)(k - setting_kinds);
        Pb__Setting *setting = NULL;
        if (ends_here(t, k->domain.new_tenant) ||
            (t->move.from != 0 && k->domain.new_tenant == SETTING_TENANT_REPORTED)) {
            TRY(verb_setting_get(v, k->id, t->name, &setting));
        }
        t->present[row] = setting != NULL;
    }
    return OK;
}

struct users_ending {
    const char *domain;
    bool any;
};

static enum err users_ending_visit(struct verb *v, const Pb__Setting *setting, void *user)
{
    struct users_ending *ending = user;
    if (!mail_address_has_at(slice_str(setting->name)) ||
        strcmp(mail_address_domain(setting->name), ending->domain) != 0) {
        return OK;
    }
    ending->any = true;
    return store_optional(user_setting_end(v, setting->name, setting_kind_of(setting->kind)));
}

/* Returns only when no frontend can have an ended setting in its cache. */
enum err carried_end_of_domain(struct verb *v, const struct verb_transition *t)
{
    struct users_ending ending = {.domain = t->name};
    SETTING_KINDS_FOREACH (k) {
        if (t->present[k - setting_kinds] && k->domain.new_tenant == SETTING_TENANT_REPORTED) {
            kept_warn(v, t->name, k);
        } else if (t->present[k - setting_kinds]) {
            ended_warn(v, t->name, k);
            ending.any = ending.any || k->frontend.read != SETTING_READ_NEVER;
        }
        if (ends_here(t, k->user.new_tenant)) {
            TRY(verb_setting_list(v, k->id, users_ending_visit, &ending));
        }
    }
    if (ending.any) {
        backend_pause(BACKEND_RESOLVED_MS);
    }
    return OK;
}

/* --- a domain's rename --- */

bool verb_transition_carries(const struct verb_transition *t, const struct setting_kind *kind)
{
    return kind->domain.rename == SETTING_RENAME_FOLLOWS && !ends_here(t, kind->domain.new_tenant) &&
           (!t->merges || kind->domain.merge == SETTING_MERGE_FOLLOWS);
}

enum err carried_copy(struct verb *v, struct verb_transition *t)
{
    SETTING_KINDS_FOREACH (k) {
        Pb__Setting *setting = NULL;
        if (k->domain.rename == SETTING_RENAME_FOLLOWS) {
            TRY(verb_setting_get(v, k->id, t->name, &setting));
        }
        if (setting == NULL) {
            continue;
        }
        if (!verb_transition_carries(t, k)) {
            verb_warn(v,
                      CODED("transition.setting_not_carried domain setting old",
                            "the new domain %s has other users or another owner, so it does not get the %s of %s"),
                      t->new_name, k->title, t->name);
            continue;
        }
        TRY(verb_setting_copy(v, setting, t->new_name));
        if (changes_tenant(t) && t->move.from != 0 && k->domain.new_tenant == SETTING_TENANT_REPORTED) {
            kept_warn(v, t->new_name, k);
        }
    }
    return OK;
}

/* --- a user's removal and restore --- */

enum err carried_save(struct verb *v, const char *user, Pb__UserDirectory *io)
{
    struct verb_targets forward;
    io->settings = arena_calloc(&v->arena, setting_kinds_count, sizeof(Pb__Setting *));
    TRY_ALLOC(io->settings);
    SETTING_KINDS_FOREACH (k) {
        Pb__Setting *setting = NULL;
        enum err e = OK;
        if ((k->forms & SETTING_FORM_USER) != 0 && k->user.removal != SETTING_REMOVAL_DELETED) {
            e = verb_setting_get(v, k->id, user, &setting);
        }
        if (e != ERR_UNSUPPORTED) { /* An older node has no settings. */
            TRY(e);
        }
        if (setting != NULL) {
            io->settings[io->n_settings++] = setting;
        }
    }
    TRY(verb_alias_get(v, user, &forward));
    io->forward = forward.list;
    io->n_forward = forward.n;
    return OK;
}

static enum err addresses_pin(struct verb *v, struct verb_targets addresses, Pb__UserDirectory *io)
{
    for (size_t i = 0; i < addresses.n; i++) {
        Pb__AccountPointer *pin = arena_alloc(&v->arena, sizeof(*pin));
        const Pb__HostedDomain *domain = NULL;
        bool unused = true;
        TRY_ALLOC(pin);
        TRY(store_optional(verb_domain_owner(v, addresses.list[i], &domain)));
        if (domain == NULL || domain->tenant != io->tenant || mail_address_is_whole_domain(addresses.list[i])) {
            continue;
        }
        TRY(verb_colleague_pin(v, io->tenant, addresses.list[i], pin));
        pin->generation = domain->generation;
        if (pin->account == 0) {
            TRY(verb_address_is_nobodys(v, pin->address, &unused));
        }
        if (pin->account != 0 || !unused) {
            io->pins[io->n_pins++] = pin;
        }
    }
    return OK;
}

enum err carried_pin(struct verb *v, Pb__UserDirectory *io)
{
    struct verb_targets rights = {.n = 0};
    for (size_t i = 0; i < io->n_settings; i++) {
        if (setting_kind_has(io->settings[i]->kind, SETTING_INDEXES_GRANTS)) {
            rights = (struct verb_targets){io->settings[i]->identities->grants, io->settings[i]->identities->n_grants};
        }
    }
    io->pins = arena_calloc(&v->arena, io->n_forward + rights.n + 1, sizeof(Pb__AccountPointer *));
    TRY_ALLOC(io->pins);
    TRY(addresses_pin(v, (struct verb_targets){io->forward, io->n_forward}, io));
    return addresses_pin(v, rights, io);
}

/* Sets *out to the current form of the pinned address, or to NULL. If a whole domain was removed and has been added
 * again, the address of a removed colleague stays as long as nobody has it, because that colleague may be the next to
 * be restored.
 */
static enum err pinned_address_find(struct verb *v, const Pb__UserDirectory *saved, const Pb__AccountPointer *pin,
                                    const char **out)
{
    bool unused;
    bool kept = false;
    TRY(verb_colleague_find(v, saved->tenant, pin, out));
    TRY(verb_address_is_nobodys(v, pin->address, &unused));
    const Pb__HostedDomain *domain = NULL;
    if (*out == NULL && unused && pin->account != 0) {
        TRY(verb_domain_owner(v, pin->address, &domain));
    }
    if (domain != NULL && domain->generation != pin->generation) {
        TRY(verb_removed_is_kept(v, (struct shard_id){pin->shard}, (struct account_id){pin->account}, &kept));
    }
    if (kept) {
        *out = pin->address;
    } else if (pin->account == 0 && unused) {
        *out = NULL;
    }
    return OK;
}

/* The colleagues whom a saved forward or right names, and who were removed after the user. */
struct awaited {
    const Pb__AccountPointer **pins;
    size_t n;
};

/* Sets *out to the saved address in its current form, or to NULL. Notes the colleague if a restore may return it. */
static enum err saved_address_find(struct verb *v, const struct verb_transition *t, const Pb__UserDirectory *saved,
                                   const char *old, struct awaited *io, const char **out)
{
    const Pb__AccountPointer *pin = NULL;
    const char *present;
    TRY(verb_rejoin_readdress(v, t, old, out));
    for (size_t k = 0; k < saved->n_pins && pin == NULL; k++) {
        if (saved->pins[k]->account != t->account && strcmp(saved->pins[k]->address, old) == 0) {
            pin = saved->pins[k];
        }
    }
    if (pin == NULL || *out != old) {
        return OK;
    }
    TRY(pinned_address_find(v, saved, pin, out));
    if (*out != NULL || pin->account == 0 || changes_tenant(t)) {
        return OK;
    }
    TRY(verb_account_locate(v, pin, &present));
    if (present == NULL) {
        io->pins[io->n++] = pin;
    }
    return OK;
}

/* Replaces the saved addresses by their current forms, and drops those that are gone or have another holder. */
static enum err addresses_update(struct verb *v, const struct verb_transition *t, const Pb__UserDirectory *saved,
                                 struct verb_targets *io, struct awaited *out_awaited)
{
    struct verb_targets made = {.n = 0};
    struct awaited awaited = {arena_calloc(&v->arena, io->n + 1, sizeof(Pb__AccountPointer *)), 0};
    TRY_ALLOC(awaited.pins);
    for (size_t i = 0; i < io->n; i++) {
        const size_t awaited_before = awaited.n;
        const char *address;
        TRY(saved_address_find(v, t, saved, io->list[i], &awaited, &address));
        if (address != NULL) {
            TRY(verb_targets_add(v, &made, address));
        } else {
            verb_warn_on(v, t->new_name,
                         CODED("transition.address_left_out address reason",
                               "%s is left out of the user's forward and sender identities, %p"),
                         verb_safe(&v->arena, io->list[i]),
                         NESTED(awaited.n > awaited_before
                                    ? PHRASE("transition.cause_removed",
                                             "unless the removed user who had that address is restored too")
                                    : PHRASE("transition.cause_gone", "because it is gone or has a new holder")));
        }
    }
    *io = made;
    *out_awaited = awaited;
    return OK;
}

static enum err awaited_link_postpone(struct verb *v, const struct verb_transition *t, const Pb__AccountPointer *pin,
                                      Pb__PostponedLink link)
{
    link.account = pin->account;
    link.tenant = t->move.to;
    const enum err e = verb_postponed_add(v, pin->account, link);
    if (e != ERR_LIMIT) {
        return e;
    }
    verb_warn_on(v, t->new_name,
                 CODED("transition.many_waiting address",
                       "too many users wait for %s, so a restore of that user will not return it"),
                 verb_safe(&v->arena, pin->address));
    return OK;
}

static enum err rights_postpone(struct verb *v, const struct verb_transition *t, struct awaited awaited)
{
    Pb__PostponedLink link = PB__POSTPONED_LINK__INIT;
    Pb__EndedGrant grant = PB__ENDED_GRANT__INIT;
    link.grant = &grant;
    grant.holder = (char *)(uintptr_t)t->new_name;
    grant.account = t->account;
    grant.tenant = t->move.to;
    for (size_t i = 0; i < awaited.n; i++) {
        grant.address = awaited.pins[i]->address;
        TRY(awaited_link_postpone(v, t, awaited.pins[i], link));
    }
    return OK;
}

/* Records what the colleagues' removals would have recorded if the user had existed then. The forward is marked, so a
 * later change of it, or `user secure`, keeps these targets from returning. */
static enum err forward_postpone(struct verb *v, const struct verb_transition *t, Pb__EndedMembership ended,
                                 struct awaited awaited)
{
    Pb__PostponedLink link = PB__POSTPONED_LINK__INIT;
    const Pb__HostedDomain *domain;
    link.membership = &ended;
    TRY(verb_domain_owner(v, t->new_name, &domain));
    ended.alias = (char *)(uintptr_t)t->new_name;
    ended.generation = domain->generation;
    ended.forwarder = t->account;
    ended.n_targets = 1;
    TRY(verb_alias_mark_emptied(v, ended.alias, t->account, false)); /* A repeated run must get the same mark. */
    TRY(verb_alias_mark_take(v, ended.alias, t->account, true, &ended.mark));
    TRY(verb_alias_mark_emptied(v, ended.alias, t->account, !ended.had_others));
    for (size_t i = 0; i < awaited.n; i++) {
        ended.targets = (char *[]){awaited.pins[i]->address};
        TRY(awaited_link_postpone(v, t, awaited.pins[i], link));
    }
    return OK;
}

static enum err saved_setting_restore(struct verb *v, const struct verb_transition *t, const Pb__UserDirectory *saved,
                                      Pb__Setting *setting)
{
    const struct setting_kind *k = setting_kind_of(setting->kind);
    bool any_left = true;
    if (k == NULL || !setting_has_value(setting)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (k->user.restore == SETTING_RESTORE_NEVER) {
        return OK;
    }
    if (ends_here(t, k->user.new_tenant)) {
        ended_warn(v, t->new_name, k);
        return OK;
    }
    if (k->user.new_tenant == SETTING_TENANT_FILTERED) { /* A domain may have got another owner since the removal. */
        struct verb_targets rights = {setting->identities->grants, setting->identities->n_grants};
        struct awaited awaited;
        TRY(addresses_update(v, t, saved, &rights, &awaited));
        TRY(rights_postpone(v, t, awaited));
        setting->identities->grants = rights.list;
        setting->identities->n_grants = rights.n;
        TRY(verb_send_rights_confine_saved(v, t->new_name, setting, &any_left));
    }
    const enum err e = any_left ? verb_setting_copy(v, setting, t->new_name) : OK;
    if (e == ERR_EXISTS && k->user.restore == SETTING_RESTORE_IF_FREE) {
        verb_warn_on(v, t->new_name,
                     CODED("transition.setting_taken setting",
                           "the user's %s are not restored, because another user now has one of them"),
                     k->title);
        return OK;
    }
    return e;
}

/* The copy that the forward kept must go to the restored user, and not to the old address's new holder. */
static enum err saved_forward_restore(struct verb *v, const struct verb_transition *t, const Pb__UserDirectory *saved)
{
    struct verb_targets forward = {saved->forward, saved->n_forward};
    Pb__EndedMembership ended = PB__ENDED_MEMBERSHIP__INIT;
    struct awaited awaited;
    TRY(addresses_update(v, t, saved, &forward, &awaited));
    for (size_t i = 0; i < forward.n; i++) {
        const bool is_copy = verb_name_same(v, forward.list[i], t->new_name);
        ended.keeps_copy = ended.keeps_copy || is_copy;
        ended.had_others = ended.had_others || !is_copy;
    }
    if (!ended.had_others) { /* The forward would only keep a copy. */
        forward.n = 0;
    }
    TRY(verb_alias_replace(v, t->new_name, &forward, NULL));
    if (awaited.n == 0) {
        return OK;
    }
    return forward_postpone(v, t, ended, awaited);
}

enum err carried_restore(struct verb *v, const struct verb_transition *t, const Pb__UserDirectory *saved)
{
    for (size_t i = 0; i < saved->n_settings; i++) {
        TRY(saved_setting_restore(v, t, saved, saved->settings[i]));
    }
    return saved_forward_restore(v, t, saved);
}

/* --- a name that is only reserved --- */

static enum err left_tokens_check(struct verb *v, const char *name)
{
    for (Pb__TokenKind kind = PB__TOKEN_KIND__TOKEN_BEARER; kind <= PB__TOKEN_KIND__TOKEN_GRANT; kind++) {
        const Pb__TokenState *token = NULL;
        TRY(verb_token_find_of_user(v, kind, name, &token));
        if (token != NULL) {
            return ERR_EXISTS;
        }
    }
    return OK;
}

enum err verb_transition_reservation_check(struct verb *v, const char *name, const Pb__SettingKind *expected, size_t n)
{
    Pb__UserDirectory d = PB__USER_DIRECTORY__INIT;
    TRY(carried_save(v, name, &d));
    if (d.n_forward > 0) {
        return ERR_EXISTS;
    }
    for (size_t i = 0; i < d.n_settings; i++) {
        bool is_expected = d.settings[i]->import_id != NULL; /* An import reserves the name together with its id. */
        for (size_t k = 0; k < n; k++) {
            is_expected = is_expected || d.settings[i]->kind == expected[k];
        }
        if (!is_expected) {
            return ERR_EXISTS;
        }
    }
    return left_tokens_check(v, name);
}
