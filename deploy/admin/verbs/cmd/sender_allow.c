#include "deploy/admin/verbs/users/senders.h"
#include "deploy/admin/verbs/verb.h"

static enum err sender_allow_run(struct verb *v)
{
    return verb_senders_run(v, &(struct verb_senders_kind){.edit = verb_senders_put, .allows = true});
}

VERB(sender_allow) = {
    .name = "sender allow",
    .group = GROUP_RECEIVING,
    .help = "keep these senders' authenticated mail out of a user's Junk; --file: those of a file (-: stdin)",
    .params = verb_senders_params,
    .missing = VERB_NO_USER,
    .errors = {VERB_SENDERS_TOO_LARGE},
    .run = sender_allow_run,
};
