#include <stdio.h>

#include "deploy/program/ctl_alias.h"
#include "deploy/program/ctl_input.h"
#include "deploy/program/ctl_names.h"
#include "frontend/smtp/smtp_path.h"
#include "proto/message/idn.h"

/* What would happen to mail for the alias. */
struct findings {
    bool anybody; /* gets it, here or elsewhere */
    bool loop;
    bool may_forward; /* --forward: without it a user's name is taken, so that a slip diverts nobody's mail */
    uint64_t account; /* that has the alias's name, and forwards by it; 0: none */
    bool keeps;       /* that account gets a copy */
};

static void alias_add_say(const char *target, const char *what)
{
    fprintf(stderr, "pillarbox ctl: alias add: %s %s\n", target, what);
}

static bool names(struct ctl *c, char *const *list, size_t n, const char *address)
{
    for (size_t i = 0; i < n; i++) {
        if (idn_address_same(&c->arena, slice_str(list[i]), slice_str(address))) {
            return true;
        }
    }
    return false;
}

static bool reaches(const Pb__ReadResolveResult *r, uint64_t account)
{
    for (size_t i = 0; i < r->n_targets; i++) {
        if (r->targets[i]->account == account) {
            return true;
        }
    }
    return false;
}

static enum err find_owner(struct ctl *c, const char *address, struct findings *f)
{
    const Pb__ResolvedTarget *owner;
    enum err e = ctl_account_find(c, address, &owner);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    TRY(e);
    if (!f->may_forward) {
        return ERR_EXISTS;
    }
    f->account = owner->account;
    return OK;
}

static enum err look_at(struct ctl *c, const char *address, char *target, struct findings *f)
{
    const Pb__ReadResolveResult *r;
    struct smtp_path path;
    if (f->account == 0 && names(c, &target, 1, address)) {
        f->loop = true;
        alias_add_say(target, "is the alias itself");
        return OK;
    }
    TRY(ctl_resolve(c, target, &r));
    bool loop = names(c, r->aliases, r->n_aliases, address) || names(c, r->nobody, r->n_nobody, address);
    f->loop = f->loop || loop;
    f->anybody = f->anybody || r->kind != PB__READ_RESOLVE_RESULT__KIND__NO_SUCH_USER;
    const Pb__ReadResolveResult *followed = r->forwarded != NULL ? r->forwarded : r;
    f->keeps = f->keeps || reaches(r, f->account) || reaches(followed, f->account);
    if (loop) {
        alias_add_say(target, "leads back to the alias: a loop, which mail does not follow");
    } else if (r->kind == PB__READ_RESOLVE_RESULT__KIND__NO_SUCH_USER) {
        alias_add_say(target, "is nobody's address yet: no mail goes there until there is a user or an alias");
    } else if (r->kind == PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL && smtp_path_parse_remote(target, &path) != OK) {
        alias_add_say(target, "is no address to which mail can be sent: no copy goes there");
    }
    return OK;
}

static void print_replaced(const Pb__DirectoryItem *old)
{
    printf("%s: these targets were replaced:", old->name);
    for (size_t i = 0; i < old->n_targets; i++) {
        printf(" %s", old->targets[i]);
    }
    putchar('\n');
}

/* Looks at the targets, and then sets them. *out_old: what the alias was, or NULL. */
static enum err alias_add(struct ctl *c, char **argv, int argc, struct findings *f, const Pb__DirectoryItem **out_old)
{
    Pb__OpAliasSet op = PB__OP_ALIAS_SET__INIT;
    op.targets = argv + 1;
    op.n_targets = (size_t)argc - 1;
    TRY(ctl_name(c, argv[0], &op.address));
    TRY(find_owner(c, op.address, f));
    for (int i = 1; i < argc; i++) {
        TRY(look_at(c, op.address, argv[i], f));
    }
    if (f->loop && !f->anybody) {
        return OK;
    }
    enum err e = ctl_alias_get(c, op.address, out_old);
    if (e != OK && e != ERR_NOTFOUND) {
        return e;
    }
    return ctl_call(c, (struct shard_id){0}, (struct account_id){0}, METHOD_ALIAS_SET, &op.base, NULL);
}

static int alias_add_run(struct ctl *c, int argc, char **argv)
{
    struct findings f = {.may_forward = ctl_flag(&argc, argv, "--forward")};
    const Pb__DirectoryItem *old = NULL;
    if (argc < 2) {
        return CTL_USAGE;
    }
    for (int i = 0; i < argc; i++) {
        if (!ctl_address_check("alias add", argv[i], i == 0)) {
            return 1;
        }
    }
    enum err e = alias_add(c, argv, argc, &f, &old);
    if (e == ERR_EXISTS && !f.may_forward) {
        alias_add_say(argv[0], "already exists as a user; with --forward that user's mail goes to the targets");
        return 1;
    }
    if (e == ERR_EXISTS) {
        alias_add_say(argv[0], "is a user, and users can forward only when all storage nodes have been upgraded");
        return 1;
    }
    if (e != OK) {
        return ctl_missing("alias add", argv[0], e, CTL_NO_DOMAIN);
    }
    if (f.loop && !f.anybody) {
        fprintf(stderr, "pillarbox ctl: alias add %s: nobody would get its mail\n", argv[0]);
        return 1;
    }
    if (f.account != 0 && f.anybody && !f.keeps) {
        printf("%s: this user's mail is forwarded and no copy is kept; to keep one, name the user as a target\n",
               argv[0]);
    }
    if (old != NULL) {
        print_replaced(old);
    }
    return 0;
}

CTL_CMD(alias_add) = {
    .name = "alias add",
    .args = "ADDRESS TARGET... [--forward]",
    .help = "pass mail for an address on to others (replaces its targets); --forward: also if it is a user's",
    .run = alias_add_run,
};
