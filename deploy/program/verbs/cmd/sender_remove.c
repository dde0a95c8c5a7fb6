#include <stdio.h>

#include "deploy/program/verbs/directory/senders.h"

static enum err remove_edit(struct verb *v, const struct verb_senders *given, struct verb_senders *io)
{
    const struct verb_set *entries = &given->blocked;
    for (size_t i = 0; i < entries->n; i++) {
        if (!verb_set_has(&io->blocked, entries->list[i]) && !verb_set_has(&io->allowed, entries->list[i])) {
            fprintf(stderr, "pillarbox ctl: sender remove: %s is on neither list; nothing was changed\n",
                    entries->list[i]);
            return ERR_PERM;
        }
    }
    TRY(verb_set_remove(v, &io->blocked, entries));
    return verb_set_remove(v, &io->allowed, entries);
}

static int sender_remove_run(struct verb *v, int argc, char **argv)
{
    static const struct verb_senders_kind command = {.what = "sender remove", .edit = remove_edit, .removes = true};
    return verb_senders_run(v, &command, argc, argv);
}

VERB(sender_remove) = {
    .name = "sender remove",
    .old_args = VERB_SENDERS_ARGS,
    .help = "take senders off a user's lists of blocked and allowed ones",
    .old_run = sender_remove_run,
};
