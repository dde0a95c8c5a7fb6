/* Protects existing mailboxes from a staff list that is out of date, or that reuses an address for a new person. */
#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/import/import.h"

static enum err leaver_mark_visit(struct verb *v, const Pb__Setting *mark, void *user)
{
    struct verb_import *job = user;
    const char *address;
    TRY(import_address_fold(&v->arena, slice_str(mark->name), &address));
    const struct import_entry *e = import_entry_find(&job->set, address);
    if (e != NULL && !e->only_alias && !mark->leaver->returned) {
        job->found[e->index].has_left = true;
        job->found[e->index].changes |= CHANGE_HOLDER;
    }
    return OK;
}

/* An alias without another target is the leaver's own, and keeps its targets. */
static void leaver_targets_remove(const struct verb_import *job, struct import_entry *e)
{
    size_t kept = 0;
    for (size_t i = 0; i < e->n_targets; i++) {
        const struct import_entry *target = import_entry_find(&job->set, e->targets[i]);
        if (target == NULL || !job->found[target->index].has_left) {
            e->targets[kept++] = e->targets[i];
        }
    }
    if (kept > 0) {
        e->n_targets = kept;
    }
}

enum err verb_import_leavers_find(struct verb *v, struct verb_import *job)
{
    if (!job->set.options.staff) {
        return OK;
    }
    const enum err level = verb_require(v, FEATURE_LEAVER_FORWARD);
    if (level == ERR_UNSUPPORTED) {
        return OK;
    }
    TRY(level);
    TRY(verb_users_settings_visit(v, 0, PB__SETTING_KIND__SETTING_LEAVER, leaver_mark_visit, job));
    for (size_t i = 0; i < job->set.n_entries; i++) {
        leaver_targets_remove(job, import_entry_at(&job->set, i));
    }
    return OK;
}

static enum err other_person_find(struct verb *v, const struct import_entry *e, struct verb_import_found *found)
{
    const Pb__ReadAccountResult *account;
    Pb__Setting *stored;
    TRY(verb_account_read(v, found->shard, found->account, &account));
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_DISPLAY_NAME, account->name, &stored));
    if (stored != NULL && account->used_messages + account->kept_messages > 0 &&
        !slice_ieq_str(slice_str(stored->display_name->text), e->values[PROPERTY_NAME].texts[0])) {
        found->is_other_person = true;
        found->invited = false;
        found->changes |= CHANGE_HOLDER;
    }
    return OK;
}

enum err verb_import_person_check(struct verb *v, struct verb_import *job, const struct import_entry *e)
{
    struct verb_import_found *found = &job->found[e->index];
    if (!job->set.options.staff || !found->is_user) {
        return OK;
    }
    const bool opens = found->invited || (verb_import_changes(job, e->index) & (CHANGE_PASSWORD | CHANGE_HASH)) != 0;
    if (opens && (found->differ & PROPERTY_BIT(PROPERTY_NAME)) != 0) {
        TRY(other_person_find(v, e, found));
    }
    return OK;
}
