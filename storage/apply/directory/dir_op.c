#include "storage/apply/directory/dir_op.h"

#include "proto/base/minmax.h"
#include "storage/apply/context/webhook_event.h"
#include "storage/directory/domain_rename.h"
#include "storage/directory/former_holders.h"
#include "storage/directory/renamed.h"
#include "storage/directory/settings.h"
#include "storage/directory/tokens.h"

enum err dir_op_name(struct op_context *ox, const char *name, struct dir_name *out)
{
    bool exists = false;
    TRY(dir_name_parse(ox->arena, slice_str(name), out));
    TRY(dir_domain_exists(&ox->store, out->domain, &exists));
    if (!exists) {
        return ERR_NOTFOUND;
    }
    return OK;
}

struct dir_ledger dir_op_ledger(struct op_context *ox)
{
    const uint64_t record_ms = ox->head.level >= LEVEL_USAGE_RECORDS ? ox->head.entry_ms : 0;
    return (struct dir_ledger){.store = &ox->store, .arena = ox->arena, .record_ms = record_ms};
}

enum err dir_op_assigner_init(struct op_context *ox, uint32_t shard, uint32_t shards, struct dir_op_assigner *out)
{
    if (shards > op_shards_max(ox) || shard > op_shards_max(ox)) {
        return ERR_LIMIT;
    }
    if ((shard == 0 && shards == 0) || (shards != 0 && shard > shards)) {
        return ERR_INVAL;
    }
    TRY(dir_cluster_get(&ox->store, ox->arena, &out->cluster));
    if (out->cluster.shards != 0 && u32_max(shard, shards) > out->cluster.shards) {
        return ERR_INVAL;
    }
    out->shard = shard;
    out->shards = shards;
    return dir_counts_get(&ox->store, ox->head.level, &out->counts);
}

enum err dir_op_assign(struct op_context *ox, struct dir_op_assigner *by, const struct dir_name *n,
                       struct dir_account *out)
{
    *out = (struct dir_account){.account = {by->counts.next_account++}, .shard = {by->shard}};
    if (by->shard == 0) {
        TRY(dir_counts_fewest(&ox->store, &by->counts, by->shards, &by->cluster.growth, &out->shard));
    }
    ox->changed = true;
    TRY(dir_counts_inc(&ox->store, &by->counts, out->shard));
    TRY(webhook_event_user(ox, PB__WEBHOOK_EVENT__TYPE__USER_CREATED, out->account, n, NULL));
    return dir_account_put(&ox->store, n, out);
}

enum err dir_op_assigned(struct op_context *ox, const struct dir_name *n, const struct dir_account *a,
                         Pb__OpDirAccountAddResult *io)
{
    enum err e = dir_quota_get(&ox->store, n, &io->quota_bytes);
    io->account = a->account.v;
    io->shard = a->shard.v;
    io->reserved = e == OK;
    return store_optional(e);
}

enum err dir_op_check_namesake(struct op_context *ox, const struct dir_name *n)
{
    struct dir_domain_rename rename;
    struct dir_account namesake;
    TRY(dir_domain_rename_get(&ox->store, ox->arena, n->domain, &rename));
    if (!rename.whole) {
        return OK;
    }
    enum err e = dir_account_get(&ox->store, &(struct dir_name){.local = n->local, .domain = rename.other}, &namesake);
    if (e != OK) {
        return store_optional(e);
    }
    return ERR_EXISTS;
}

enum err dir_op_check_free(struct op_context *ox, const struct dir_name *n)
{
    bool taken;
    TRY(dir_name_taken(&ox->store, n, &taken));
    if (taken) {
        return ERR_EXISTS;
    }
    return dir_op_check_namesake(ox, n);
}

enum err dir_op_name_del(struct op_context *ox, const struct dir_name *n, const struct dir_account *a,
                         struct dir_counts *io_counts)
{
    const char *user = dir_name_text(ox->arena, n);
    TRY_ALLOC(user);
    if (ox->head.level >= LEVEL_PRUNE) {
        TRY(dir_former_holder_put(&ox->store, user, a->account, DIR_USER_REMOVED, ox->pos.index));
    }
    TRY(webhook_event_user(ox, PB__WEBHOOK_EVENT__TYPE__USER_REMOVED, a->account, n, NULL));
    TRY(dir_counts_dec(&ox->store, io_counts, a->shard));
    TRY(dir_alias_del(&ox->store, n)); /* its forward */
    TRY(dir_account_del(&ox->store, n));
    TRY(dir_tokens_del_user(&ox->store, ox->arena, n));
    TRY(dir_renamed_del(&ox->store, a->account));
    TRY(dir_quota_del(&ox->store, n));
    return dir_settings_del_user(&ox->store, ox->arena, n);
}
