/* The name, the settings and the forward come first, and the account last. So an account that lives has all of them,
 * and until then the command can be repeated. */
#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_names.h"
#include "deploy/program/ctl/ctl_removed.h"
#include "storage/directory/directory.h"

#define VERB "user restore"
#define LOCKED_TRIES 600
#define LOCKED_PAUSE_MS 100

struct restoring {
    uint64_t wanted; /* --account; 0: the one that was removed last */
    const Pb__RemovedAccount *found;
    struct shard_id shard;
    char *name;
    bool named; /* the directory has taken the name */
};

static enum err candidate_take(struct ctl *c, struct shard_id shard, const Pb__RemovedAccount *a, void *user)
{
    struct restoring *r = user;
    (void)c;
    bool later = r->found == NULL || a->removed_ms > r->found->removed_ms;
    if (r->wanted == a->account || (r->wanted == 0 && later)) {
        r->found = a;
        r->shard = shard;
    }
    return OK;
}

/* Takes a name away if it is this account's. */
static enum err name_drop(struct ctl *c, const struct restoring *r, char *name)
{
    const Pb__ResolvedTarget *owner;
    Pb__OpDirAccountRemove op = PB__OP_DIR_ACCOUNT_REMOVE__INIT;
    enum err e = ctl_account_find(c, name, &owner);
    if (e == ERR_NOTFOUND || (e == OK && owner->account != r->found->account)) {
        return OK;
    }
    TRY(e);
    op.name = owner->name;
    return ctl_call(c, (struct shard_id){0}, (struct account_id){0}, METHOD_DIR_ACCOUNT_REMOVE, &op.base, NULL);
}

static enum err name_give(struct ctl *c, struct restoring *r)
{
    Pb__OpDirAccountRestore op = PB__OP_DIR_ACCOUNT_RESTORE__INIT;
    op.name = r->name;
    op.account = r->found->account;
    op.shard = r->shard.v;
    if (!slice_ieq_str(slice_str(r->name), r->found->name)) { /* a removal that was cut short has left the old one */
        TRY(name_drop(c, r, r->found->name));
    }
    TRY(ctl_call(c, (struct shard_id){0}, (struct account_id){0}, METHOD_DIR_ACCOUNT_RESTORE, &op.base, NULL));
    r->named = true;
    return ctl_removed_directory_restore(c, r->name, r->found->name, r->found->directory);
}

/* For some seconds after the removal the shard is still dropping the account's queued mail. */
static enum err account_revive(struct ctl *c, const struct restoring *r)
{
    Pb__OpAccountRestore op = PB__OP_ACCOUNT_RESTORE__INIT;
    op.account = r->found->account;
    op.name = r->name;
    for (int i = 0; i < LOCKED_TRIES; i++) {
        ctl_audit(c, r->found->name, "", arena_printf(&c->arena, "name=%s account=%" PRIu64, r->name, op.account));
        enum err e = ctl_call(c, r->shard, (struct account_id){op.account}, METHOD_ACCOUNT_RESTORE, &op.base, NULL);
        if (e != ERR_LOCKED) {
            return e;
        }
        nanosleep(&(struct timespec){.tv_nsec = LOCKED_PAUSE_MS * 1000000L}, NULL);
    }
    return ERR_LOCKED;
}

/* The account was erased meanwhile, or somebody else has brought it back: under this name, or under another. */
static enum err revival_missed(struct ctl *c, const struct restoring *r)
{
    const Pb__ReadAccountResult *row;
    enum err e = ctl_account_read(c, r->shard, (struct account_id){r->found->account}, &row);
    if (e == OK && slice_ieq_str(slice_str(row->name), r->name)) {
        return OK;
    }
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    TRY(name_drop(c, r, r->name));
    return ERR_NOTFOUND;
}

static enum err user_restore(struct ctl *c, const char *address, const char *as, struct restoring *r)
{
    char *old_name;
    TRY(ctl_name(c, address, &old_name));
    TRY(ctl_name(c, as, &r->name));
    TRY(ctl_removed_list(c, old_name, candidate_take, r));
    if (r->found == NULL) {
        return ERR_NOTFOUND;
    }
    TRY(name_give(c, r));
    enum err e = account_revive(c, r);
    if (e == ERR_NOTFOUND) {
        return revival_missed(c, r);
    }
    return e;
}

static int user_restore_fail(const struct restoring *r, const char *address, const char *as, enum err e)
{
    if (e == ERR_EXISTS) {
        fprintf(stderr, "pillarbox ctl: " VERB ": %s is a user or an alias now; name another address with --as\n", as);
        return 1;
    }
    if (r->found != NULL && !r->named) {
        return ctl_missing(VERB, as, e, CTL_NO_DOMAIN);
    }
    return ctl_missing(VERB, address, e,
                       "no such account is kept (see `pillarbox ctl user removed`, and storage.undelete_retention)");
}

static int user_restore_run(struct ctl *c, int argc, char **argv)
{
    struct restoring r = {.wanted = 0};
    const char *as = ctl_option(&argc, argv, "--as");
    const char *id = ctl_option(&argc, argv, "--account");
    if (argc != 1 || (id != NULL && (slice_u64(slice_str(id), &r.wanted) != OK || r.wanted == 0))) {
        return CTL_USAGE;
    }
    if (as == NULL) {
        as = argv[0];
    }
    if (!ctl_address_check(VERB, argv[0], false) || !ctl_address_check(VERB, as, false)) {
        return 1;
    }
    enum err e = user_restore(c, argv[0], as, &r);
    if (e != OK) {
        return user_restore_fail(&r, argv[0], as, e);
    }
    printf("%s is back, with its password, its quota and %" PRIu64 " messages\n", as, r.found->used_messages);
    return 0;
}

CTL_CMD(user_restore) = {
    .name = VERB,
    .args = "ADDRESS [--as NEW-ADDRESS] [--account ID]",
    .help = "bring back the account of this address that was removed last, within storage.undelete_retention",
    .run = user_restore_run,
};
