#include "deploy/program/ctl/ctl_batch.h"

#include <inttypes.h>

#include "deploy/program/ctl/ctl_audit.h"
#include "frontend/session/auth.h"

void ctl_batch_audit(struct ctl *c, const Pb__OpAccountCreate *row)
{
    ctl_audit(c, row->name, "",
              arena_printf(&c->arena, "scheme=%s quota_bytes=%" PRIu64 " quota_messages=%" PRIu64 "%s",
                           credentials_scheme_of(row->credentials).name, row->quota_bytes, row->quota_messages,
                           row->credentials->disabled ? " disabled=yes" : ""));
}

/* Makes the accounts that were placed in one shard. */
static enum err shard_make(struct ctl *c, Pb__OpAccountCreate *rows, const Pb__OpDirAccountAddManyResult *placed,
                           uint32_t shard)
{
    Pb__OpAccountCreate *list[CTL_BATCH_MAX];
    Pb__OpAccountCreateMany op = PB__OP_ACCOUNT_CREATE_MANY__INIT;
    op.accounts = list;
    for (size_t i = 0; i < placed->n_accounts; i++) {
        if (placed->accounts[i]->shard == shard) {
            rows[i].account = placed->accounts[i]->account;
            list[op.n_accounts++] = &rows[i];
            ctl_batch_audit(c, &rows[i]);
        }
    }
    if (op.n_accounts == 0) {
        return OK;
    }
    return ctl_call(c, (struct shard_id){shard}, (struct account_id){0}, METHOD_ACCOUNT_CREATE_MANY, &op.base, NULL);
}

enum err ctl_batch_make(struct ctl *c, Pb__OpAccountCreate *rows, size_t n)
{
    char *names[CTL_BATCH_MAX];
    ProtobufCMessage *reply = NULL;
    Pb__OpDirAccountAddMany op = PB__OP_DIR_ACCOUNT_ADD_MANY__INIT;
    for (op.names = names; op.n_names < n; op.n_names++) {
        names[op.n_names] = rows[op.n_names].name;
    }
    TRY(ctl_shards(c, &op.shards));
    TRY(ctl_call(c, (struct shard_id){0}, (struct account_id){0}, METHOD_DIR_ACCOUNT_ADD_MANY, &op.base, &reply));
    const Pb__OpDirAccountAddManyResult *placed = (const Pb__OpDirAccountAddManyResult *)(const void *)reply;
    if (placed->n_accounts != n) {
        return ERR_CORRUPT;
    }
    for (uint32_t shard = 1; shard <= op.shards; shard++) {
        TRY(shard_make(c, rows, placed, shard));
    }
    return OK;
}
