#include "deploy/program/verbs/users/account.h"

#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/verbs/users/default_namespace.h"
#include "deploy/program/verbs/users/quota.h"
#include "proto/message/mail_address.h"

enum err verb_account(struct verb *v, const char *name, struct shard_id *out_shard, struct account_id *out_account)
{
    const Pb__ResolvedTarget *t;
    TRY(verb_account_find(v, name, &t));
    out_shard->v = t->shard;
    out_account->v = t->account;
    return OK;
}

enum err verb_account_read(struct verb *v, struct shard_id shard, struct account_id account,
                           const Pb__ReadAccountResult **out)
{
    Pb__ReadAccount req = PB__READ_ACCOUNT__INIT;
    ProtobufCMessage *reply = NULL;
    req.account = account.v;
    TRY(verb_call(v, shard, account, METHOD_ACCOUNT, &req.base, &reply));
    *out = (const Pb__ReadAccountResult *)(const void *)reply;
    return OK;
}

/* Reserves the name. It may have been reserved by an attempt that died before the account was made. */
static enum err name_reserve(struct verb *v, char *name, struct shard_id *out_shard, struct account_id *out_account)
{
    Pb__OpDirAccountAdd add = PB__OP_DIR_ACCOUNT_ADD__INIT;
    ProtobufCMessage *reply = NULL;
    add.name = name;
    TRY(verb_shards(v, &add.shards));
    enum err e = verb_call(v, (struct shard_id){0}, (struct account_id){0}, METHOD_DIR_ACCOUNT_ADD, &add.base, &reply);
    if (e == ERR_EXISTS) {
        if (verb_account(v, name, out_shard, out_account) != OK) {
            return e;
        }
        return OK;
    }
    if (e != OK) {
        return e;
    }
    const Pb__OpDirAccountAddResult *r = (const Pb__OpDirAccountAddResult *)(const void *)reply;
    out_shard->v = r->shard;
    out_account->v = r->account;
    return OK;
}

enum err verb_account_make(struct verb *v, const char *address, Pb__Credentials *cred, const uint64_t *quota_bytes)
{
    struct shard_id shard;
    struct account_id account;
    struct verb_quota quota;
    char *name; /* the account's own row has the same name as the directory */
    TRY(verb_name(v, address, &name));
    TRY(name_reserve(v, name, &shard, &account));
    TRY(verb_quota_default(v, mail_address_domain(name), &quota));
    if (quota_bytes != NULL) {
        quota.bytes = *quota_bytes;
    }
    Pb__OpAccountCreate create = PB__OP_ACCOUNT_CREATE__INIT;
    create.account = account.v;
    create.name = name;
    create.credentials = cred;
    create.quota_bytes = quota.bytes;
    create.quota_messages = quota.messages;
    TRY(verb_namespace_inherit(v, NULL, &create));
    verb_audit(v, name, "", verb_quota_words(v, quota.bytes, quota.messages));
    return verb_call(v, shard, account, METHOD_ACCOUNT_CREATE, &create.base, NULL);
}
