/* OpDirAccountRename: a user's name, forward and settings move to a new name. The old name becomes an alias of it in
 * the same step, so no mail is refused meanwhile. The new name may be an alias that leads to the old one only, or
 * with `replaces_alias` any alias. ERR_NOTFOUND (the user, or the new domain), ERR_EXISTS, ERR_INVAL, ERR_QUOTA,
 * ERR_PERM, ERR_STALE. */
#include "storage/apply/context/webhook_event.h"
#include "storage/apply/directory/dir_op.h"
#include "storage/directory/alias_origin.h"
#include "storage/directory/departures.h"
#include "storage/directory/domain_rename.h"
#include "storage/directory/former_holders.h"
#include "storage/directory/renamed.h"
#include "storage/directory/settings.h"
#include "storage/directory/token_state.h"

struct dir_account_rename_plan {
    struct dir_name from;
    struct dir_name to;
    char *from_text;
    char *to_text;
    struct dir_account account;
    struct dir_targets forward;
    Pb__AliasOrigin forward_origin;
    struct dir_ledger ledger;
    uint64_t quota_bytes;
};

static enum err check_new_name(struct op_context *ox, const Pb__OpDirAccountRename *req,
                               struct dir_account_rename_plan *p)
{
    const bool replaces = req->replaces_alias && ox->head.level >= LEVEL_PRUNE;
    struct dir_account taken;
    struct dir_targets alias;
    enum err e = dir_account_get(&ox->store, &p->to, &taken);
    if (e == OK) {
        return ERR_EXISTS;
    }
    TRY(store_optional(e));
    e = dir_alias_get(&ox->store, &p->to, ox->arena, &alias);
    if (e == OK && !replaces && (alias.n != 1 || !slice_ieq_str(alias.list[0], p->from_text))) {
        return ERR_EXISTS;
    }
    if (e == OK) {
        return dir_ledger_sub(&p->ledger, p->to.domain, dir_usage_of_alias());
    }
    return store_optional(e);
}

/* The caller has looked at the domains' owners before, and they may have changed since. */
static enum err check_domains(struct op_context *ox, const Pb__OpDirAccountRename *req,
                              const struct dir_account_rename_plan *p)
{
    struct dir_domain from;
    struct dir_domain to;
    struct dir_domain_rename begun;
    if (req->same_owner && ox->head.level >= LEVEL_DOMAIN_MOVES) {
        TRY(store_required(dir_domain_get(&ox->store, p->from.domain, &from)));
        TRY(store_required(dir_domain_get(&ox->store, p->to.domain, &to)));
        if (from.tenant != to.tenant) {
            return ERR_PERM;
        }
    }
    if (req->with_domain && ox->head.level >= LEVEL_DOMAIN_RENAME) {
        TRY(dir_domain_rename_get(&ox->store, ox->arena, p->from.domain, &begun));
        if (!slice_eq(begun.other, p->to.domain)) {
            return ERR_STALE;
        }
    }
    return OK;
}

static enum err rename_count(struct op_context *ox, const Pb__OpDirAccountRename *req,
                             struct dir_account_rename_plan *p)
{
    p->quota_bytes = req->quota_bytes;
    p->ledger.waived = (unsigned)(req->alias_goes != 0) << DIR_ALIASES;
    TRY(store_optional(dir_quota_get(&ox->store, &p->from, &p->quota_bytes)));
    TRY(dir_ledger_sub_user(&p->ledger, &p->from));
    TRY(dir_ledger_add(&p->ledger, p->to.domain, dir_usage_of_user(p->quota_bytes)));
    TRY(dir_ledger_add(&p->ledger, p->from.domain, dir_usage_of_alias()));
    return dir_ledger_check(&p->ledger);
}

static enum err dir_account_rename_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpDirAccountRename *req = request;
    struct dir_account_rename_plan *p = plan;
    TRY(dir_op_name(ox, req->from, &p->from));
    TRY(dir_op_name(ox, req->to, &p->to));
    p->from_text = dir_name_text(ox->arena, &p->from);
    p->to_text = dir_name_text(ox->arena, &p->to);
    if (p->from_text == NULL || p->to_text == NULL) {
        return ERR_NOMEM;
    }
    if (strlen(p->to_text) > DIR_ADDRESS_BYTES_MAX) {
        return ERR_INVAL;
    }
    TRY(dir_account_get(&ox->store, &p->from, &p->account));
    if (p->account.account.v != req->account) {
        return ERR_NOTFOUND;
    }
    TRY(check_domains(ox, req, p));
    TRY(store_optional(dir_alias_get(&ox->store, &p->from, ox->arena, &p->forward)));
    TRY(dir_alias_origin_get(&ox->store, &p->from, &p->forward_origin));
    p->ledger = dir_op_ledger(ox);
    TRY(check_new_name(ox, req, p));
    return rename_count(ox, req, p);
}

static enum err move_settings(struct op_context *ox, const struct dir_account_rename_plan *p)
{
    SETTING_KINDS_FOREACH (k) {
        Pb__Setting *setting = NULL;
        if (k->user.removal == SETTING_REMOVAL_TO_ALIAS) { /* The alias that the new name replaces may have one. */
            TRY(dir_setting_del(&ox->store, k->id, slice_str(p->to_text)));
        }
        if (k->user.rename == SETTING_RENAME_FOLLOWS) {
            TRY(store_optional(dir_setting_get(&ox->store, k->id, p->from_text, ox->arena, &setting)));
        }
        if (setting != NULL) {
            setting->name = p->to_text;
            setting->version = ox->pos.index;
            TRY(dir_setting_put(&ox->store, setting));
        }
    }
    return dir_settings_del_user(&ox->store, ox->arena, &p->from);
}

static enum err dir_account_rename_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpDirAccountRename *req = request;
    const struct dir_account_rename_plan *p = plan;
    struct slice new_name = slice_str(p->to_text);
    struct dir_targets pointer = {.list = &new_name, .n = 1};
    (void)result;
    ox->changed = true;
    if (ox->head.level >= LEVEL_PRUNE) {
        TRY(dir_former_holder_put(&ox->store, p->from_text, p->account.account, DIR_USER_RENAMED, ox->pos.index));
    }
    TRY(webhook_event_user(ox, PB__WEBHOOK_EVENT__TYPE__USER_RENAMED, p->account.account, &p->to, &p->from));
    TRY(dir_account_del(&ox->store, &p->from));
    TRY(dir_account_put(&ox->store, &p->to, &p->account));
    TRY(dir_renamed_put(&ox->store, p->account.account, &p->to));
    TRY(dir_alias_del(&ox->store, &p->to));
    TRY(dir_alias_put(&ox->store, &p->to, &p->forward));
    TRY(dir_alias_origin_put(&ox->store, &p->to, p->forward_origin));
    TRY(dir_alias_del(&ox->store, &p->from));
    TRY(dir_alias_put(&ox->store, &p->from, &pointer));
    if (req->vacates && ox->head.level >= LEVEL_PRUNE) {
        TRY(dir_alias_origin_put(&ox->store, &p->from, PB__ALIAS_ORIGIN__ORIGIN_VACATED));
    }
    TRY(dir_ledger_store(&p->ledger));
    TRY(dir_quota_del(&ox->store, &p->from));
    TRY(dir_ledger_reserve(&p->ledger, &p->to, p->quota_bytes));
    TRY(dir_tokens_rename(&ox->store, ox->arena, p->from_text, p->to_text));
    if (ox->head.level >= LEVEL_TENANTS) {
        TRY(departures_add_user(&ox->store, p->from.domain, p->to.domain));
    }
    return move_settings(ox, p);
}

STORAGE_OP(dir_account_rename) = {
    .method = METHOD_DIR_ACCOUNT_RENAME,
    .grows = true,
    .level = LEVEL_ACCOUNTS,
    .plan_bytes = sizeof(struct dir_account_rename_plan),
    .prepare = dir_account_rename_prepare,
    .commit = dir_account_rename_commit,
};
