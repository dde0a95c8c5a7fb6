#include <inttypes.h>
#include <stdio.h>

#include "deploy/program/ctl_input.h"
#include "deploy/program/ctl_queue.h"
#include "deploy/program/ctl_names.h"

static enum err mail_remove(struct ctl *c, const Pb__ResolvedTarget *t)
{
    Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
    struct shard_id shard = {t->shard};
    struct account_id account = {t->account};
    struct ctl_queue_counts queued = {.oldest_ms = 0};
    enum err e = ctl_queue_count(c, shard, account, &queued);
    if (e != ERR_UNSUPPORTED) { /* an older node has no queue */
        TRY(e);
    }
    op.account = t->account;
    TRY(ctl_call(c, shard, account, METHOD_ACCOUNT_REMOVE, &op.base, NULL));
    uint64_t recipients = queued.recipients[PB__QUEUE_ITEM__STATE__ANY];
    if (recipients > 0) {
        printf("queued recipients dropped with the account: %" PRIu64 "\n", recipients);
    }
    return OK;
}

/* The account with its mail goes first, then the name. If the second step fails, the name refuses mail, and the command
 * can be repeated. */
static enum err user_remove(struct ctl *c, char *name)
{
    const Pb__ResolvedTarget *t = NULL;
    enum err e = ctl_account_find(c, name, &t);
    if (e == OK) {
        e = mail_remove(c, t);
    }
    if (e != OK && e != ERR_NOTFOUND) {
        return e;
    }
    Pb__OpDirAccountRemove op = PB__OP_DIR_ACCOUNT_REMOVE__INIT;
    op.name = t != NULL ? t->name : name;
    return ctl_call(c, (struct shard_id){0}, (struct account_id){0}, METHOD_DIR_ACCOUNT_REMOVE, &op.base, NULL);
}

static int user_remove_run(struct ctl *c, int argc, char **argv)
{
    if (argc != 1) {
        return CTL_USAGE;
    }
    enum err e = user_remove(c, argv[0]);
    if (e != OK) {
        return ctl_missing("user remove", argv[0], e, CTL_NO_USER);
    }
    return 0;
}

CTL_CMD(user_remove) = {
    .name = "user remove",
    .args = "ADDRESS",
    .help = "delete an account and all its mail, also what has not left yet",
    .run = user_remove_run,
};
