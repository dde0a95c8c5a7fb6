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

static enum err name_is_own(struct ctl *c, const struct restoring *r, const char *name, bool *out)
{
    const Pb__ResolvedTarget *owner;
    enum err e = ctl_account_find(c, name, &owner);
    *out = e == OK && owner->account == r->found->account;
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    return e;
}

/* Takes the name away if it is this account's. */
static enum err name_drop(struct ctl *c, const struct restoring *r)
{
    bool own;
    Pb__OpDirAccountRemove op = PB__OP_DIR_ACCOUNT_REMOVE__INIT;
    TRY(name_is_own(c, r, r->name, &own));
    if (!own) {
        return OK;
    }
    op.name = r->name;
    return ctl_call(c, (struct shard_id){0}, (struct account_id){0}, METHOD_DIR_ACCOUNT_REMOVE, &op.base, NULL);
}

/* It replaces a name that was put before. */
static enum err name_put(struct ctl *c, const struct restoring *r, char *name)
{
    Pb__OpDirAccountRestore op = PB__OP_DIR_ACCOUNT_RESTORE__INIT;
    op.name = name;
    op.account = r->found->account;
    op.shard = r->shard.v;
    return ctl_call(c, (struct shard_id){0}, (struct account_id){0}, METHOD_DIR_ACCOUNT_RESTORE, &op.base, NULL);
}

/* A removal that was cut short has left the old name. It is replaced and not removed: another restore may be under way,
 * and the account must not come to life without any name. */
static enum err name_give(struct ctl *c, struct restoring *r)
{
    bool left;
    TRY(name_is_own(c, r, r->found->name, &left));
    if (left) {
        TRY(name_put(c, r, r->found->name));
    }
    TRY(name_put(c, r, r->name));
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

/* The account was erased meanwhile, or somebody else has brought it back. Then it gets the name that it has from
 * them, which ours may have replaced. */
static enum err revival_missed(struct ctl *c, struct restoring *r)
{
    const Pb__ReadAccountResult *row;
    enum err e = ctl_account_read(c, r->shard, (struct account_id){r->found->account}, &row);
    if (e == ERR_NOTFOUND) {
        TRY(name_drop(c, r));
    }
    TRY(e);
    bool same = ctl_name_same(c, row->name, r->name);
    r->name = row->name;
    TRY(name_give(c, r));
    return same ? OK : ERR_NOTFOUND;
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
    if (!ctl_address_check(VERB, argv[0], false) || (as != NULL && !ctl_new_address_check(VERB, as, false))) {
        return 1;
    }
    if (as == NULL) {
        as = argv[0];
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
