#include <stdio.h>

#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_names.h"
#include "deploy/program/ctl/ctl_nodes.h"
#include "deploy/program/ctl/ctl_rename.h"

#define VERB "user rename"

struct renaming {
    struct ctl_rename names;
    struct shard_id shard;
    struct account_id account;
    bool found; /* the user, under the old name */
    bool begun; /* the directory has the new name */
};

/* The account learns its new name last. So one that still knows itself by the old name is that of an earlier run, and a
 * plain alias of a user is not taken for one. */
static enum err earlier_run_find(struct ctl *c, struct renaming *r)
{
    const Pb__ReadAccountResult *row;
    TRY(ctl_account(c, r->names.to, &r->shard, &r->account));
    TRY(ctl_account_read(c, r->shard, r->account, &row));
    if (!ctl_name_same(c, row->name, r->names.from)) {
        return ERR_NOTFOUND;
    }
    return OK;
}

static enum err directory_step(struct ctl *c, struct renaming *r)
{
    const Pb__ResolvedTarget *user;
    enum err e = ctl_account_find(c, r->names.from, &user);
    if (e == ERR_NOTFOUND) {
        return earlier_run_find(c, r);
    }
    TRY(e);
    r->found = true;
    r->shard.v = user->shard;
    r->account.v = user->account;
    TRY(ctl_rename_init(c, user->name, r->names.to, &r->names));
    return ctl_rename_in_directory(c, r->names.from, r->names.to, user->account);
}

static enum err user_rename(struct ctl *c, char **argv, struct renaming *r)
{
    char *from;
    char *to;
    TRY(ctl_name(c, argv[0], &from));
    TRY(ctl_name(c, argv[1], &to));
    TRY(ctl_rename_init(c, from, to, &r->names));
    TRY(directory_step(c, r));
    r->begun = true;
    TRY(ctl_rename_references(c, &r->names));
    if (!r->names.keep_old) {
        TRY(ctl_alias_replace(c, r->names.from, &(struct ctl_targets){.n = 0}, NULL));
    }
    return ctl_rename_in_shard(c, r->names.to, r->shard, r->account);
}

static int user_rename_fail(const struct renaming *r, char **argv, enum err e)
{
    if (r->begun) {
        ctl_fail(VERB, argv[0], e);
        fprintf(stderr, "pillarbox ctl: no mail is lost meanwhile; the same command finishes the rename\n");
        return 1;
    }
    if (e == ERR_EXISTS) {
        fprintf(stderr, "pillarbox ctl: " VERB ": %s is a user already, or an alias of others\n", argv[1]);
        return 1;
    }
    if (e == ERR_NOTFOUND) {
        return ctl_missing(VERB, argv[r->found], e, r->found ? CTL_NO_DOMAIN : CTL_NO_USER);
    }
    return ctl_level_fail(VERB, argv[0], e);
}

static int user_rename_run(struct ctl *c, int argc, char **argv)
{
    struct renaming r = {.names.keep_old = !ctl_flag(&argc, argv, "--no-alias")};
    if (argc != 2) {
        return CTL_USAGE;
    }
    if (!ctl_address_check(VERB, argv[0], false) || !ctl_new_address_check(VERB, argv[1], false)) {
        return 1;
    }
    if (ctl_name_same(c, argv[0], argv[1])) {
        fprintf(stderr, "pillarbox ctl: " VERB ": %s and %s are the same address\n", argv[0], argv[1]);
        return 1;
    }
    enum err e = user_rename(c, argv, &r);
    if (e != OK) {
        return user_rename_fail(&r, argv, e);
    }
    printf("%s logs in as %s now; mail for the old address %s\n", r.names.from, r.names.to,
           r.names.keep_old ? "still arrives, by an alias" : "does not reach this user");
    return 0;
}

CTL_CMD(user_rename) = {
    .name = VERB,
    .args = "ADDRESS NEW-ADDRESS [--no-alias]",
    .help = "give an account another address and login; the old address stays as an alias, unless --no-alias",
    .run = user_rename_run,
};
