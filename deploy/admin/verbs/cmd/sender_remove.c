#include "deploy/admin/verbs/users/senders.h"
#include "deploy/admin/verbs/verb.h"

static enum err remove_edit(struct verb *v, const struct verb_senders *given, struct verb_senders *io)
{
    const struct verb_set *entries = &given->blocked;
    for (size_t i = 0; i < entries->n; i++) {
        if (!verb_set_has(&io->blocked, entries->list[i]) && !verb_set_has(&io->allowed, entries->list[i])) {
            return verb_fail(v, ERR_NOTFOUND, "sender",
                             "%s is on neither list of senders (blocked or allowed); nothing was changed",
                             entries->list[i]);
        }
    }
    TRY(verb_set_remove(v, &io->blocked, entries));
    return verb_set_remove(v, &io->allowed, entries);
}

static enum err sender_remove_run(struct verb *v)
{
    return verb_senders_run(v, &(struct verb_senders_kind){.edit = remove_edit, .removes = true});
}

VERB(sender_remove) = {
    .name = "sender remove",
    .group = GROUP_RECEIVING,
    .help = "remove senders from a user's lists of blocked and allowed senders",
    .params = verb_senders_params,
    .missing = VERB_NO_USER,
    .errors = {VERB_SENDERS_TOO_LARGE},
    .run = sender_remove_run,
};
