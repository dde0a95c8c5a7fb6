#include "deploy/program/verbs/directory/alias_targets.h"

#include <stdio.h>

#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/names.h"
#include "frontend/smtp/smtp_path.h"
#include "proto/message/mail_address.h"
#include "storage/directory/directory.h"

struct change {
    const struct verb_alias_change_kind *command;
    char *address;
    struct verb_targets given;
    struct verb_targets old;
    bool may_forward; /* --forward: without it a user's name is taken, so that a slip diverts nobody's mail */
    uint64_t account; /* that has the alias's name, and forwards by it; 0: none */

    /* What would happen to mail for the alias. */
    bool anybody; /* gets it, here or elsewhere */
    bool loop;
    bool keeps; /* that account gets a copy */
};

static void change_say(const struct change *ch, const char *address, const char *what)
{
    fprintf(stderr, "pillarbox ctl: %s: %s %s\n", ch->command->what, address, what);
}

static bool names(struct verb *v, char **list, size_t n, const char *address)
{
    return verb_targets_find(v, &(struct verb_targets){list, n}, address) < n;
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

static enum err find_owner(struct verb *v, struct change *ch)
{
    const Pb__ResolvedTarget *owner;
    enum err e = verb_account_find(v, ch->address, &owner);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    TRY(e);
    ch->account = owner->account;
    return OK;
}

/* Why no mail can ever go to the target; NULL: it can. An alias reaches a user whatever that user's name is. */
static const char *target_problem(const char *target, const Pb__ReadResolveResult *r)
{
    struct smtp_path path;
    if (r->kind == PB__READ_RESOLVE_RESULT__KIND__LOCAL) {
        return NULL;
    }
    if (r->kind == PB__READ_RESOLVE_RESULT__KIND__NO_SUCH_USER) {
        return mail_address_problem(slice_str(target), MAIL_ADDRESS_HOSTED);
    }
    if (smtp_path_parse_remote(target, &path) == OK) { /* it may stand in angle brackets */
        target = path.mailbox;
    }
    return mail_address_problem(slice_str(target), MAIL_ADDRESS_REMOTE);
}

static enum err look_at(struct verb *v, struct change *ch, char *target)
{
    const Pb__ReadResolveResult *r;
    if (ch->account == 0 && names(v, &target, 1, ch->address)) {
        ch->loop = true;
        change_say(ch, target, "is the alias itself");
        return OK;
    }
    TRY(verb_resolve(v, target, &r));
    const char *problem = target_problem(target, r);
    if (problem != NULL && names(v, ch->given.list, ch->given.n, target)) {
        fprintf(stderr, "pillarbox ctl: %s: no mail can be sent to '%s': %s\n", ch->command->what, target, problem);
        return ERR_PERM;
    }
    bool loop = names(v, r->aliases, r->n_aliases, ch->address) || names(v, r->nobody, r->n_nobody, ch->address);
    ch->loop = ch->loop || loop;
    ch->anybody = ch->anybody || r->kind != PB__READ_RESOLVE_RESULT__KIND__NO_SUCH_USER;
    const Pb__ReadResolveResult *followed = r->forwarded != NULL ? r->forwarded : r;
    ch->keeps = ch->keeps || reaches(r, ch->account) || reaches(followed, ch->account);
    if (loop) {
        change_say(ch, target, "leads back to the alias: a loop, which mail does not follow");
    } else if (problem != NULL) { /* an earlier release has stored it */
        change_say(ch, target, "is no address to which mail can be sent: no copy goes there");
    } else if (r->kind == PB__READ_RESOLVE_RESULT__KIND__NO_SUCH_USER) {
        change_say(ch, target, "is nobody's address yet: no mail goes there until there is a user or an alias");
    }
    return OK;
}

static enum err change_edit(struct verb *v, const struct verb_targets *old, struct verb_targets *made, void *user)
{
    struct change *ch = user;
    ch->old = *old;
    ch->anybody = ch->loop = ch->keeps = false;
    if (verb_targets_domain(old) != NULL) {
        change_say(ch, ch->address, "is an alias domain, and has no catch-all of its own (see `domain alias --off`)");
        return ERR_PERM;
    }
    TRY(ch->command->edit(v, old, &ch->given, made));
    for (size_t i = 0; i < made->n; i++) {
        TRY(look_at(v, ch, made->list[i]));
    }
    if (ch->loop && !ch->anybody) {
        fprintf(stderr, "pillarbox ctl: %s %s: nobody would get its mail\n", ch->command->what, ch->address);
        return ERR_PERM;
    }
    return OK;
}

static enum err change_make(struct verb *v, const char *address, struct change *ch)
{
    TRY(verb_name(v, address, &ch->address));
    TRY(find_owner(v, ch));
    if (ch->account != 0 && !ch->may_forward) {
        change_say(ch, address, "already exists as a user; with --forward that user's mail goes to the targets");
        return ERR_PERM;
    }
    return verb_alias_change(v, ch->address, change_edit, ch);
}

static int change_fail(const struct change *ch, const char *address, enum err e)
{
    if (e == ERR_EXISTS) {
        change_say(ch, address, "is a user, and users can forward only when all storage nodes have been upgraded");
    } else if (e == ERR_LIMIT) {
        fprintf(stderr, "pillarbox ctl: %s %s: an alias has %d targets at most\n", ch->command->what, address,
                DIR_TARGETS_MAX);
    } else if (e != ERR_PERM) {
        return old_missing(ch->command->what, address, e, VERB_NO_DOMAIN);
    }
    return 1;
}

int verb_alias_targets_run(struct verb *v, const struct verb_alias_change_kind *command, int argc, char **argv)
{
    struct change ch = {.command = command, .may_forward = ctl_flag(&argc, argv, "--forward")};
    if (argc < 2) {
        return CTL_USAGE;
    }
    if (!old_new_address_check(command->what, argv[0], true)) {
        return 1;
    }
    for (int i = 1; i < argc; i++) {
        if (!old_address_check(command->what, argv[i], false)) {
            return 1;
        }
    }
    ch.given = (struct verb_targets){argv + 1, (size_t)argc - 1};
    enum err e = change_make(v, argv[0], &ch);
    if (e != OK) {
        return change_fail(&ch, argv[0], e);
    }
    if (ch.account != 0 && ch.anybody && !ch.keeps) {
        printf("%s: this user's mail is forwarded and no copy is kept; to keep one, name the user as a target\n",
               argv[0]);
    }
    if (command->done != NULL && ch.old.n > 0) {
        command->done(ch.address, &ch.old);
    }
    return 0;
}
