#include "storage/apply/dir_op.h"

#include "storage/directory/renamed.h"
#include "storage/directory/settings.h"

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

enum err dir_op_check_shards(uint32_t shard, uint32_t shards)
{
    if (shards > DIR_SHARDS_MAX || shard > DIR_SHARDS_MAX) {
        return ERR_LIMIT;
    }
    if ((shard == 0 && shards == 0) || (shards != 0 && shard > shards)) {
        return ERR_INVAL;
    }
    return OK;
}

enum err dir_op_check_free(struct op_context *ox, const struct dir_name *n)
{
    struct dir_account taken;
    struct dir_targets targets;
    enum err e = dir_account_get(&ox->store, n, &taken);
    if (e == ERR_NOTFOUND) {
        e = dir_alias_get(&ox->store, n, ox->arena, &targets);
    }
    if (e != OK) {
        return store_optional(e);
    }
    return ERR_EXISTS;
}

enum err dir_op_name_del(struct op_context *ox, const struct dir_name *n, const struct dir_account *a,
                         struct dir_config *io_config)
{
    if (a->shard.v > io_config->shards || io_config->counts[a->shard.v] == 0) {
        return ERR_CORRUPT;
    }
    io_config->counts[a->shard.v]--;
    TRY(dir_alias_del(&ox->store, n)); /* its forward */
    TRY(dir_account_del(&ox->store, n));
    TRY(dir_renamed_del(&ox->store, a->account));
    return dir_settings_del_user(&ox->store, ox->arena, n);
}
