/* OpDirAccountAddMany: up to 500 names; those that exist are reported as they are, aliases among them are refused
 * (ERR_EXISTS) unless they are to be replaced. ERR_QUOTA refuses them all, and so does ERR_LIMIT (an id). */
#include "storage/apply/directory/dir_op.h"
#include "storage/directory/personal_forward.h"
#include "storage/directory/settings.h"

#define NAMES_MAX 500
#define IMPORT_ID_BYTES_MAX 512

struct dir_account_add_many_plan {
    struct dir_name *names;
    struct dir_op_assigner assigner;
    struct dir_ledger ledger;
};

static uint64_t quota_asked(const Pb__OpDirAccountAddMany *req, size_t i)
{
    if (i >= req->n_quota_bytes) {
        return 0;
    }
    return req->quota_bytes[i];
}

static bool has_import_id(const struct op_context *ox, const Pb__OpDirAccountAddMany *req, size_t i)
{
    return ox->head.level >= LEVEL_PRUNE && i < req->n_import_ids && req->import_ids[i][0] != '\0';
}

static bool replaces_aliases(const struct op_context *ox, const Pb__OpDirAccountAddMany *req)
{
    return ox->head.level >= LEVEL_PRUNE && req->replaces_aliases;
}

static bool was_counted(const struct dir_account_add_many_plan *p, size_t i)
{
    const struct dir_name *n = &p->names[i];
    if (!dir_ledger_has(&p->ledger, n->domain)) {
        return false;
    }
    for (size_t k = 0; k < i; k++) {
        if (slice_eq(p->names[k].local, n->local) && slice_eq(p->names[k].domain, n->domain)) {
            return true;
        }
    }
    return false;
}

static enum err check_one(struct op_context *ox, const Pb__OpDirAccountAddMany *req, size_t i,
                          struct dir_account_add_many_plan *p)
{
    struct dir_account taken;
    bool replaced = false;
    if (has_import_id(ox, req, i) && strlen(req->import_ids[i]) > IMPORT_ID_BYTES_MAX) {
        return ERR_LIMIT;
    }
    TRY(dir_op_name(ox, req->names[i], &p->names[i]));
    enum err e = dir_account_get(&ox->store, &p->names[i], &taken);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    if (replaces_aliases(ox, req)) {
        TRY(dir_name_taken(&ox->store, &p->names[i], &replaced));
    }
    TRY(replaced ? dir_op_check_namesake(ox, &p->names[i]) : dir_op_check_free(ox, &p->names[i]));
    if (was_counted(p, i)) {
        return OK;
    }
    if (replaced) {
        TRY(dir_ledger_sub(&p->ledger, p->names[i].domain, dir_usage_of_alias()));
    }
    return dir_ledger_add(&p->ledger, p->names[i].domain, dir_usage_of_user(quota_asked(req, i)));
}

static enum err dir_account_add_many_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpDirAccountAddMany *req = request;
    if (req->n_names > NAMES_MAX) {
        return ERR_LIMIT;
    }
    struct dir_account_add_many_plan *p = plan;
    p->names = arena_calloc(ox->arena, req->n_names + 1, sizeof(*p->names));
    TRY_ALLOC(p->names);
    TRY(dir_op_assigner_init(ox, 0, req->shards, &p->assigner));
    p->ledger = dir_op_ledger(ox);
    for (size_t i = 0; i < req->n_names; i++) {
        TRY(check_one(ox, req, i, p));
    }
    return dir_ledger_check(&p->ledger);
}

/* If a name stands in the list twice, the second one finds the account of the first. */
static enum err add_one(struct op_context *ox, const Pb__OpDirAccountAddMany *req, size_t i,
                        struct dir_account_add_many_plan *p, struct dir_account *out)
{
    const struct dir_name *n = &p->names[i];
    enum err e = dir_account_get(&ox->store, n, out);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    if (replaces_aliases(ox, req)) {
        TRY(dir_alias_del(&ox->store, n));
        TRY(dir_personal_forward_update(&ox->store, n));
    }
    TRY(dir_op_assign(ox, &p->assigner, n, out));
    return dir_ledger_reserve(&p->ledger, n, quota_asked(req, i));
}

static enum err import_id_adopt(struct op_context *ox, const struct dir_name *n, char *text)
{
    Pb__ImportId id = PB__IMPORT_ID__INIT;
    Pb__Setting setting = PB__SETTING__INIT;
    bool has;
    id.text = text;
    setting.kind = PB__SETTING_KIND__SETTING_IMPORT_ID;
    setting.name = dir_name_text(ox->arena, n);
    setting.version = ox->pos.index;
    setting.import_id = &id;
    TRY_ALLOC(setting.name);
    TRY(dir_setting_exists(&ox->store, setting.kind, slice_str(setting.name), &has));
    if (has) {
        return OK;
    }
    ox->changed = true;
    return dir_setting_put(&ox->store, &setting);
}

static enum err dir_account_add_many_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpDirAccountAddMany *req = request;
    struct dir_account_add_many_plan *p = plan;
    Pb__OpDirAccountAddManyResult answer = PB__OP_DIR_ACCOUNT_ADD_MANY_RESULT__INIT;
    Pb__OpDirAccountAddResult *rows = arena_calloc(ox->arena, req->n_names + 1, sizeof(*rows));
    answer.accounts = arena_calloc(ox->arena, req->n_names + 1, sizeof(*answer.accounts));
    if (rows == NULL || answer.accounts == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < req->n_names; i++) {
        struct dir_account a;
        TRY(add_one(ox, req, i, p, &a));
        if (has_import_id(ox, req, i)) {
            TRY(import_id_adopt(ox, &p->names[i], req->import_ids[i]));
        }
        pb__op_dir_account_add_result__init(&rows[i]);
        TRY(dir_op_assigned(ox, &p->names[i], &a, &rows[i]));
        answer.accounts[i] = &rows[i];
    }
    answer.n_accounts = req->n_names;
    if (ox->changed) {
        TRY(dir_counts_put(&ox->store, &p->assigner.counts));
        TRY(dir_ledger_store(&p->ledger));
    }
    return pb_pack(&answer.base, result);
}

STORAGE_OP(dir_account_add_many) = {
    .method = METHOD_DIR_ACCOUNT_ADD_MANY,
    .grows = true,
    .plan_bytes = sizeof(struct dir_account_add_many_plan),
    .prepare = dir_account_add_many_prepare,
    .commit = dir_account_add_many_commit,
};
