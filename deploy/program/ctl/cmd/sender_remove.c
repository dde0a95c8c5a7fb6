#include <stdio.h>

#include "deploy/program/ctl/ctl_senders.h"

static enum err remove_edit(struct ctl *c, const struct ctl_senders *given, struct ctl_senders *io)
{
    const struct ctl_set *entries = &given->blocked;
    for (size_t i = 0; i < entries->n; i++) {
        if (!ctl_set_has(&io->blocked, entries->list[i]) && !ctl_set_has(&io->allowed, entries->list[i])) {
            fprintf(stderr, "pillarbox ctl: sender remove: %s is on neither list; nothing was changed\n",
                    entries->list[i]);
            return ERR_PERM;
        }
    }
    TRY(ctl_set_remove(c, &io->blocked, entries));
    return ctl_set_remove(c, &io->allowed, entries);
}

static int sender_remove_run(struct ctl *c, int argc, char **argv)
{
    static const struct ctl_senders_verb verb = {.what = "sender remove", .edit = remove_edit, .removes = true};
    return ctl_senders_verb_run(c, &verb, argc, argv);
}

CTL_CMD(sender_remove) = {
    .name = "sender remove",
    .args = CTL_SENDERS_ARGS,
    .help = "take senders off a user's lists of blocked and allowed ones",
    .run = sender_remove_run,
};
