#include <stdio.h>

#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/verbs/cluster/nodes.h"
#include "deploy/program/verbs/directory/rename.h"

#define WHAT "user rename"

struct renaming {
    struct verb_rename names;
    struct shard_id shard;
    struct account_id account;
    bool found; /* the user, under the old name */
    bool begun; /* the directory has the new name */
};

/* The account learns its new name last. So one that still knows itself by the old name is that of an earlier run, and a
 * plain alias of a user is not taken for one. */
static enum err earlier_run_find(struct verb *v, struct renaming *r)
{
    const Pb__ReadAccountResult *row;
    TRY(verb_account(v, r->names.to, &r->shard, &r->account));
    TRY(verb_account_read(v, r->shard, r->account, &row));
    if (!verb_name_same(v, row->name, r->names.from)) {
        return ERR_NOTFOUND;
    }
    return OK;
}

static enum err directory_step(struct verb *v, struct renaming *r)
{
    const Pb__ResolvedTarget *user;
    enum err e = verb_account_find(v, r->names.from, &user);
    if (e == ERR_NOTFOUND) {
        return earlier_run_find(v, r);
    }
    TRY(e);
    r->found = true;
    r->shard.v = user->shard;
    r->account.v = user->account;
    TRY(verb_rename_init(v, user->name, r->names.to, &r->names));
    return verb_rename_in_directory(v, r->names.from, r->names.to, user->account);
}

static enum err user_rename(struct verb *v, char **argv, struct renaming *r)
{
    char *from;
    char *to;
    TRY(verb_name(v, argv[0], &from));
    TRY(verb_name(v, argv[1], &to));
    TRY(verb_rename_init(v, from, to, &r->names));
    TRY(directory_step(v, r));
    r->begun = true;
    TRY(verb_rename_references(v, &r->names));
    if (!r->names.keep_old) {
        TRY(verb_alias_replace(v, r->names.from, &(struct verb_targets){.n = 0}, NULL));
    }
    return verb_rename_in_shard(v, r->names.to, r->shard, r->account);
}

static int user_rename_fail(const struct renaming *r, char **argv, enum err e)
{
    if (r->begun) {
        old_fail(WHAT, argv[0], e);
        fprintf(stderr, "pillarbox ctl: no mail is lost meanwhile; the same command finishes the rename\n");
        return 1;
    }
    if (e == ERR_EXISTS) {
        fprintf(stderr, "pillarbox ctl: " WHAT ": %s is a user already, or an alias of others\n", argv[1]);
        return 1;
    }
    if (e == ERR_NOTFOUND) {
        return old_missing(WHAT, argv[r->found], e, r->found ? VERB_NO_DOMAIN : VERB_NO_USER);
    }
    return old_level_fail(WHAT, argv[0], e);
}

static int user_rename_run(struct verb *v, int argc, char **argv)
{
    struct renaming r = {.names.keep_old = !ctl_flag(&argc, argv, "--no-alias")};
    if (argc != 2) {
        return CTL_USAGE;
    }
    if (!old_address_check(WHAT, argv[0], false) || !old_new_address_check(WHAT, argv[1], false)) {
        return 1;
    }
    if (verb_name_same(v, argv[0], argv[1])) {
        fprintf(stderr, "pillarbox ctl: " WHAT ": %s and %s are the same address\n", argv[0], argv[1]);
        return 1;
    }
    enum err e = user_rename(v, argv, &r);
    if (e != OK) {
        return user_rename_fail(&r, argv, e);
    }
    printf("%s logs in as %s now; mail for the old address %s\n", r.names.from, r.names.to,
           r.names.keep_old ? "still arrives, by an alias" : "does not reach this user");
    return 0;
}

VERB(user_rename) = {
    .name = WHAT,
    .old_args = "ADDRESS NEW-ADDRESS [--no-alias]",
    .help = "give an account another address and login; the old address stays as an alias, unless --no-alias",
    .old_run = user_rename_run,
};
