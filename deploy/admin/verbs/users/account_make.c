#include "deploy/admin/verbs/users/account_make.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/accounts/default_namespace.h"
#include "deploy/admin/verbs/aliases/shorter_name.h"
#include "deploy/admin/verbs/directory/limits.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/transition/transition.h"
#include "deploy/admin/verbs/accounts/uidvalidity_floor.h"
#include "deploy/admin/verbs/users/left_rights.h"
#include "proto/message/mail_address.h"

/* ERR_EXISTS: the name has an account, or what an interrupted removal has left of one. */
static enum err reservation_check(struct verb *v, const char *name, struct shard_id shard, struct account_id account,
                                  Pb__SettingKind expected)
{
    const Pb__ReadAccountResult *row;
    TRY(verb_transition_reservation_check(v, name, &expected, 1));
    const enum err e = verb_account_read(v, shard, account, &row);
    if (e != ERR_NOTFOUND) {
        return e == OK ? ERR_EXISTS : e;
    }
    return verb_left_rights_check(v, mail_address_domain(name), &account.v, 1);
}

/* Reserves the name and the quota. An attempt that died before the account was made, or one that runs beside this, may
 * have reserved both. Its quota counts then. */
static enum err name_reserve(struct verb *v, Pb__OpAccountCreate *io, Pb__SettingKind expected,
                             struct shard_id *out_shard)
{
    Pb__OpDirAccountAdd add = PB__OP_DIR_ACCOUNT_ADD__INIT;
    const Pb__OpDirAccountAddResult *r = NULL;
    struct account_id account;
    add.name = io->name;
    add.quota_bytes = io->quota_bytes;
    TRY(verb_shards(v, &add.shards));
    enum err e = verb_directory_call(v, rpc_dir_account_add(&add, &r));
    if (e == ERR_EXISTS && verb_account(v, io->name, out_shard, &account) == OK) {
        TRY(reservation_check(v, io->name, *out_shard, account, expected));
        io->account = account.v;
        return verb_quota_reserved(v, io->name, account, &io->quota_bytes);
    }
    TRY(verb_tenant_refusal(v, e, io->name, (struct verb_growth){.users = 1, .quota_bytes = &io->quota_bytes}));
    out_shard->v = r->shard;
    io->account = r->account;
    if (r->reserved) {
        io->quota_bytes = r->quota_bytes;
    }
    return OK;
}

static enum err account_create_with(struct verb *v, char *name, Pb__Credentials *cred, struct verb_quota quota,
                                    struct verb_first_setting first)
{
    struct shard_id shard;
    Pb__OpAccountCreate create = PB__OP_ACCOUNT_CREATE__INIT;
    create.name = name;
    create.credentials = cred;
    create.quota_bytes = quota.bytes;
    create.quota_messages = quota.messages;
    TRY(name_reserve(v, &create, first.kind, &shard));
    TRY(verb_transition_take_address(v, name, create.account));
    if (first.store != NULL) {
        TRY(first.store(v, name));
    }
    TRY(verb_namespace_inherit(v, NULL, &create));
    TRY(verb_uidvalidity_floor_get(v, name, (struct account_id){create.account}, &create.uidvalidity_floor));
    const char *words = verb_quota_words(v, create.quota_bytes, create.quota_messages);
    if (words != NULL && cred->disabled) {
        words = arena_printf(&v->arena, "%s disabled=yes", words);
    }
    verb_audit(v, name, "", words);
    TRY(verb_call(v, shard, (struct account_id){create.account}, rpc_account_create(&create)));
    verb_taken_address_warn(v, name);
    return OK;
}

enum err verb_account_create(struct verb *v, char *name, Pb__Credentials *cred, struct verb_quota quota)
{
    return account_create_with(v, name, cred, quota,
                               (struct verb_first_setting){.kind = PB__SETTING_KIND__SETTING_NONE});
}

enum err verb_account_make_with(struct verb *v, const char *address, Pb__Credentials *cred,
                                struct verb_first_setting first)
{
    struct verb_quota quota;
    char *name;
    TRY(verb_name(v, address, &name));
    TRY(verb_quota_default(v, mail_address_domain(name), &quota));
    return account_create_with(v, name, cred, quota, first);
}

enum err verb_account_make(struct verb *v, const char *address, Pb__Credentials *cred, const uint64_t *quota_bytes)
{
    struct verb_quota quota;
    char *name; /* the account's own row has the same name as the directory */
    TRY(verb_name(v, address, &name));
    TRY(verb_quota_default(v, mail_address_domain(name), &quota));
    if (quota_bytes != NULL) {
        quota.bytes = *quota_bytes;
    }
    return verb_account_create(v, name, cred, quota);
}
