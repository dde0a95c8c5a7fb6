#include "deploy/admin/verbs/users/vacation.h"

#include <inttypes.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "frontend/sieve_host/script_vacation.h"
#include "proto/base/clock.h"
#include "proto/base/hash.h"

const struct verb_cell verb_vacation_fields[] = {
    {"enabled", CELL_BOOL, "Whether automatic replies are sent during the period between `from` and `until`."},
    {"subject", CELL_TEXT,
     "Subject of the automatic reply. If it is empty, the reply uses `Auto:` followed by the subject of the original "
     "message."},
    {"text", CELL_TEXT, "Text of the automatic reply."},
    {"from", CELL_TIME, "Time at which automatic replies start. If it has no value, they start immediately."},
    {"until", CELL_TIME, "Time at which automatic replies stop. If it has no value, they never stop."},
    {"active", CELL_BOOL, "Whether automatic replies are being sent right now."},
    {NULL},
};

static const Pb__Vacation *vacation_or_empty(const Pb__Vacation *vacation)
{
    static const Pb__Vacation empty = PB__VACATION__INIT;
    if (vacation == NULL) {
        return &empty;
    }
    return vacation;
}

static uint64_t vacation_version(const Pb__Vacation *vacation)
{
    const Pb__Vacation *x = vacation_or_empty(vacation);
    const uint64_t parts[] = {x->enabled != 0, hash_stable(x->subject, strlen(x->subject)),
                              hash_stable(x->text, strlen(x->text)), (uint64_t)x->from_s, (uint64_t)x->until_s};
    return hash_stable(parts, sizeof(parts));
}

enum err verb_vacation_precondition(struct verb *v, const Pb__Vacation *old)
{
    return verb_precondition(v, true, vacation_version(old));
}

enum err verb_vacation_get(struct verb *v, const char *user, const Pb__Vacation **out)
{
    Pb__Setting *setting = NULL;
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_VACATION, user, &setting));
    *out = NULL;
    if (setting != NULL) {
        *out = setting->vacation;
    }
    return OK;
}

/* An account that cannot be read is taken for local. */
static bool account_is_remote(struct verb *v, const Pb__ResolvedTarget *account)
{
    const Pb__ReadAccountResult *row;
    return verb_account_read(v, (struct shard_id){account->shard}, (struct account_id){account->account}, &row) == OK &&
           row->remote != NULL && row->remote->remote;
}

void verb_vacation_give(struct verb *v, const Pb__ResolvedTarget *account, const Pb__Vacation *vacation)
{
    const Pb__Vacation *x = vacation_or_empty(vacation);
    const int64_t now_s = (int64_t)(clock_wall_ms(clock_system()) / 1000);
    const bool waits = x->enabled && account_is_remote(v, account);
    if (waits) {
        verb_warn(
            v, CODED("away.remote",
                     "automatic replies are not sent yet, because the account is still on its old server; they begin "
                     "when the account is switched"));
    }
    verb_version(v, vacation_version(x));
    VERB_FIELDS(v, {"enabled", .flag = x->enabled}, {"subject", .text = x->subject}, {"text", .text = x->text},
                {"from", .seconds = x->from_s, .none = x->from_s == 0},
                {"until", .seconds = x->until_s, .none = x->until_s == 0},
                {"active", .flag = !waits && script_vacation_is_active(x, now_s)});
}

/* --- changes --- */

struct vacation_change {
    verb_vacation_edit edit;
    void *user;
};

static bool vacation_same(const Pb__Vacation *a, const Pb__Vacation *b)
{
    a = vacation_or_empty(a);
    b = vacation_or_empty(b);
    return a->enabled == b->enabled && strcmp(a->subject, b->subject) == 0 && strcmp(a->text, b->text) == 0 &&
           a->from_s == b->from_s && a->until_s == b->until_s;
}

/* The audit log does not get what the user has written. */
static const char *vacation_words(struct verb *v, const Pb__Vacation *x)
{
    static const char *const states[] = {"no", "yes"};
    if (x == NULL) {
        return "";
    }
    return arena_printf(&v->arena, "enabled=%s from=%" PRId64 " until=%" PRId64 " bytes=%zu", states[x->enabled != 0],
                        x->from_s, x->until_s, strlen(x->subject) + strlen(x->text));
}

/* The reply counts as the user's own as long as it still has the user's text, or the user's non-empty subject. */
static bool vacation_is_by_user(struct verb *v, const char *user, const Pb__Vacation *old, const Pb__Vacation *made)
{
    const bool same_subject = strcmp(old->subject, made->subject) == 0;
    const bool same_text = strcmp(old->text, made->text) == 0;
    if (verb_bearer_is_user(v, user) && (!same_subject || !same_text)) {
        return true;
    }
    return old->by_user && (same_text || (same_subject && made->subject[0] != '\0'));
}

/* Returns ERR_EXISTS if nothing changes. */
static enum err vacation_setting_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    const struct vacation_change *ch = user;
    const Pb__Vacation *old = op->setting->vacation;
    const Pb__Vacation *made;
    TRY(ch->edit(v, old, ch->user, &made));
    if (vacation_same(old, made)) {
        return ERR_EXISTS;
    }
    op->remove = vacation_same(made, NULL);
    if (!op->remove) {
        op->setting->vacation = arena_dup(&v->arena, made, sizeof(*made));
        TRY_ALLOC(op->setting->vacation);
        op->setting->vacation->by_user = vacation_is_by_user(v, op->setting->name, vacation_or_empty(old), made);
    }
    verb_audit(v, op->setting->name, vacation_words(v, old), vacation_words(v, made));
    return OK;
}

enum err verb_vacation_change(struct verb *v, const char *name, verb_vacation_edit edit, void *user)
{
    struct vacation_change ch = {edit, user};
    enum err e = verb_setting_change(v, PB__SETTING_KIND__SETTING_VACATION, name, vacation_setting_edit, &ch);
    if (e == ERR_EXISTS) {
        return OK;
    }
    return e;
}

struct vacation_import {
    const Pb__Vacation *vacation;
    bool replace;
};

static enum err vacation_import_edit(struct verb *v, const Pb__Vacation *old, void *user, const Pb__Vacation **out)
{
    const struct vacation_import *given = user;
    (void)v;
    *out = old;
    if (old == NULL || given->replace) {
        *out = given->vacation;
    }
    return OK;
}

enum err verb_vacation_import(struct verb *v, const char *name, const Pb__Vacation *vacation, bool replace)
{
    return verb_vacation_change(v, name, vacation_import_edit, &(struct vacation_import){vacation, replace});
}
