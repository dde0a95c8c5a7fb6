#include "deploy/admin/verbs/journal/journal.h"

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/verb.h"
#include "deploy/admin/verbs/context/note.h"
#include "deploy/admin/verbs/context/role.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/health/older_frontends.h"
#include "proto/base/clock.h"
#include "proto/message/mail_address.h"
#include "storage/mailbox/key.h"

#define JOURNAL_TARGET_KIND PB__SETTING_KIND__SETTING_JOURNAL_TARGET

const struct verb_cell verb_journal_cells[] = {
    VERB_JOURNAL_CELLS,
    {NULL},
};

const char *verb_journal_party(const Pb__Journal *journal)
{
    if (journal->by_provider) {
        return "provider";
    }
    return "customer";
}

bool verb_journal_is_hidden(const struct verb *v, const Pb__Journal *journal)
{
    return journal->by_provider && verb_is_scoped(v);
}

/* --- reading --- */

static enum err journal_target_locate(struct verb *v, Pb__Journal *io)
{
    Pb__ReadLocate req = PB__READ_LOCATE__INIT;
    Pb__AccountPointer pointer = PB__ACCOUNT_POINTER__INIT;
    const Pb__ReadLocateResult *located;
    if (io->account == 0) {
        return OK;
    }
    pointer.account = io->account;
    pointer.address = io->to;
    req.accounts = (Pb__AccountPointer *[]){&pointer};
    req.n_accounts = 1;
    TRY(verb_directory_call(v, rpc_locate(&req, &located)));
    if (located->n_accounts != 1) {
        return ERR_HERE(ERR_CORRUPT);
    }
    const Pb__HostedDomain *domain = NULL;
    TRY(store_optional(verb_domain_owner(v, located->accounts[0]->address, &domain)));
    if (domain != NULL && domain->tenant == io->to_tenant) { /* Another tenant's address is not shown. */
        io->to = located->accounts[0]->address;
    }
    return OK;
}

enum err verb_journal_refresh(struct verb *v, const Pb__Setting *setting, bool *out)
{
    const Pb__HostedDomain *domain = NULL;
    TRY(store_optional(verb_domain_owner(v, setting->name, &domain)));
    *out = domain != NULL && domain->tenant == setting->journal->tenant;
    if (!*out) {
        return OK;
    }
    if (verb_journal_is_hidden(v, setting->journal)) {
        setting->journal->to = (char *)(uintptr_t)VERB_JOURNAL_HIDDEN;
        return OK;
    }
    return journal_target_locate(v, setting->journal);
}

enum err verb_journal_get(struct verb *v, const char *name, Pb__Setting **out)
{
    bool applies = false;
    TRY(verb_setting_get(v, VERB_JOURNAL_KIND, name, out));
    if (*out != NULL) {
        TRY(verb_journal_refresh(v, *out, &applies));
    }
    if (!applies) {
        *out = NULL;
    }
    return OK;
}

/* --- the target --- */

/* The answer is the same for other servers and other customers, so it does not show which domains are hosted here. */
static enum err journal_target_refuse(struct verb *v)
{
    return verb_fail(
        v, ERR_PERM, "to",
        CODED("journal.own_users",
              "the journal must go to one of your own users; only your provider can name another address"));
}

static enum err journal_target_set_remote(struct verb *v, const char *address, Pb__Journal *io)
{
    if (verb_is_scoped(v)) {
        return journal_target_refuse(v);
    }
    if (!mail_address_valid(slice_str(address), MAIL_ADDRESS_REMOTE) ||
        mail_address_to_ascii(&v->arena, slice_str(address), &io->to) != OK) {
        return verb_refuse(v, "to", CODED("journal.bad_target", "no mail can be sent to this address"));
    }
    io->account = io->to_tenant = 0;
    return OK;
}

/* An address in another tenant's pending domain counts as remote. Any customer can add any domain as pending, and must
 * not receive other customers' copies that way. */
static enum err journal_target_set(struct verb *v, const char *address, Pb__Journal *io)
{
    const Pb__ReadResolveResult *found;
    const Pb__ResolvedTarget *user;
    bool in_scope;
    TRY(verb_in_scope(v, address, &in_scope));
    if (!in_scope) {
        return journal_target_refuse(v);
    }
    TRY(verb_resolve(v, address, &found));
    const bool relayed = found->n_targets == 1 && found->targets[0]->relayed && found->n_aliases == 0;
    const bool unproven = found->pending && found->tenant != io->tenant;
    if (found->kind == PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL || relayed || unproven) {
        return journal_target_set_remote(v, address, io);
    }
    TRY(verb_user_find(v, address, &user));
    io->to = user->name;
    io->account = user->account;
    io->to_tenant = user->tenant;
    return OK;
}

/* Marks a local user as a journal's target. `user remove` then reads all journals only for marked users. */
static enum err journal_target_mark(struct verb *v, const Pb__Journal *journal)
{
    Pb__Journal empty = PB__JOURNAL__INIT;
    Pb__Setting mark = PB__SETTING__INIT;
    Pb__Setting *stored;
    if (journal->account == 0) {
        return OK;
    }
    TRY(verb_setting_get(v, JOURNAL_TARGET_KIND, journal->to, &stored));
    if (stored != NULL) {
        return OK;
    }
    mark.kind = JOURNAL_TARGET_KIND;
    mark.journal_target = &empty;
    verb_audit(v, journal->to, "", VERB_JOURNAL_MARK_WORDS);
    return verb_setting_copy(v, &mark, journal->to);
}

/* --- changes --- */

/* The state of one change. The setting that is written points into this struct. */
struct journal_editing {
    const struct verb_journal_edit *edit;
    const char *domain;
    Pb__Journal journal;
};

static const char *journal_words(struct verb *v, const Pb__Journal *journal)
{
    static const char *const junk[] = {"no", "yes"};
    if (journal == NULL) {
        return "";
    }
    return arena_printf(&v->arena, "to=%s junk=%s set_by=%s", journal->to, junk[journal->junk != 0],
                        verb_journal_party(journal));
}

static bool journal_has_same_target(const Pb__Journal *a, const Pb__Journal *b)
{
    return a->account == b->account && a->to_tenant == b->to_tenant && strcmp(a->to, b->to) == 0;
}

/* Builds the new journal from the edit and from `old`, which may be NULL. */
static enum err journal_compose(struct verb *v, struct journal_editing *e, const Pb__Journal *old)
{
    const Pb__HostedDomain *domain;
    pb__journal__init(&e->journal);
    e->journal.junk = true; /* Users read, forward and answer mail that a filter has taken for junk. */
    if (old != NULL) {
        e->journal = *old;
    } else if (e->edit->to == NULL) {
        return verb_misuse(v, "to", CODED("journal.needs_target", "--to must be given for a new journal"));
    }
    TRY(verb_domain_owner(v, e->domain, &domain));
    e->journal.tenant = domain->tenant;
    e->journal.by_provider = !verb_is_scoped(v);
    if (e->edit->sets_junk) {
        e->journal.junk = e->edit->junk;
    }
    if (e->edit->to != NULL) {
        TRY(journal_target_set(v, e->edit->to, &e->journal));
    }
    if (old == NULL || !journal_has_same_target(old, &e->journal)) {
        e->journal.since_ms = clock_wall_ms(clock_system());
    }
    return OK;
}

/* Refuses a customer's change of the provider's journal. Returns ERR_EXISTS if the request repeats what the customer
 * has read. `old` has the hidden target, so guessing the real one gets the same refusal as any other address. */
static enum err journal_refuse_change(struct verb *v, const struct verb_journal_edit *edit, const Pb__Journal *old)
{
    if (!edit->remove && edit->to != NULL && strcmp(edit->to, old->to) == 0 &&
        (!edit->sets_junk || edit->junk == (old->junk != 0))) {
        return ERR_EXISTS;
    }
    return verb_fail(
        v, ERR_PERM, NULL,
        CODED("journal.providers", "your provider has set this journal, so only your provider can change it"));
}

/* Applies the change to the stored setting. Returns ERR_EXISTS if the setting stays the same. */
static enum err journal_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct journal_editing *e = user;
    const Pb__Journal *old = NULL;
    bool applies = false;
    if (op->setting->journal != NULL) {
        TRY(verb_journal_refresh(v, op->setting, &applies));
    }
    if (applies) {
        old = op->setting->journal;
    }
    if (old != NULL && verb_journal_is_hidden(v, old)) {
        return journal_refuse_change(v, e->edit, old);
    }
    if (e->edit->remove) {
        op->remove = true;
        if (op->setting->journal == NULL) {
            return ERR_EXISTS;
        }
        verb_audit(v, op->setting->name, journal_words(v, old), "");
        return OK;
    }
    TRY(journal_compose(v, e, old));
    if (old != NULL && journal_has_same_target(old, &e->journal) && old->junk == e->journal.junk &&
        old->by_provider == e->journal.by_provider) {
        return ERR_EXISTS;
    }
    TRY(health_require_processes(v, HEALTH_JOURNAL_ROLES, LEVEL_JOURNAL,
                                 PHRASE("older_frontend.journal", "would make no journal copies")));
    TRY(journal_target_mark(v, &e->journal));
    verb_audit(v, op->setting->name, journal_words(v, old), journal_words(v, &e->journal));
    op->setting->journal = &e->journal;
    return OK;
}

enum err verb_journal_change(struct verb *v, const struct verb_setting_owner *owner,
                             const struct verb_journal_edit *edit)
{
    struct journal_editing editing = {.edit = edit, .domain = owner->domain};
    const enum err e = verb_setting_change(v, VERB_JOURNAL_KIND, owner->name, journal_edit, &editing);
    if (e == ERR_EXISTS) {
        return OK;
    }
    return e;
}

/* --- removal of a journal's target --- */

static enum err journal_target_check(struct verb *v, const Pb__Setting *setting, void *user)
{
    const Pb__ResolvedTarget *target = user;
    const char *owner = "another user or domain";
    bool applies = false;
    bool visible;
    if (setting->journal->account == target->account && setting->journal->to_tenant == target->tenant &&
        strcmp(setting->name, target->name) != 0) {
        TRY(verb_journal_refresh(v, setting, &applies));
    }
    if (!applies) {
        return OK;
    }
    if (verb_journal_is_hidden(v, setting->journal)) {
        verb_code(v, "provider_rule");
        return verb_fail(v, ERR_PERM, NULL,
                         CODED("provider_rule.depends address",
                               "a rule of your provider depends on %s, so only your provider can remove this user"),
                         verb_safe(&v->arena, target->name));
    }
    TRY(verb_in_scope(v, setting->name, &visible));
    if (visible) {
        owner = verb_safe(&v->arena, setting->name);
    }
    return verb_fail(
        v, ERR_LOCKED, NULL,
        CODED("journal.is_target address owner", "%s gets the journal of %s; remove or change that journal first"),
        verb_safe(&v->arena, target->name), owner);
}

enum err verb_journal_was_target(struct verb *v, const char *user, bool *out)
{
    Pb__Setting *mark = NULL;
    const enum err e = verb_setting_get(v, JOURNAL_TARGET_KIND, user, &mark);
    if (e != ERR_UNSUPPORTED) { /* An older node has no settings. */
        TRY(e);
    }
    *out = mark != NULL;
    return OK;
}

enum err verb_journal_target_guard(struct verb *v, const Pb__ResolvedTarget *user)
{
    bool marked;
    TRY(verb_journal_was_target(v, user->name, &marked));
    if (!marked) {
        return OK;
    }
    return verb_setting_list(v, VERB_JOURNAL_KIND, journal_target_check, (void *)(uintptr_t)user);
}
