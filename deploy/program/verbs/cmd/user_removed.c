#include "deploy/program/verbs/users/removed.h"
#include "deploy/program/verbs/verb.h"

static const struct verb_cell rows[] = {
    {"user", CELL_TEXT, "the address that it had"},
    {"account", CELL_NUMBER, "its id, for `user restore`"},
    {"removed", CELL_TIME, "when it was removed"},
    {"messages", CELL_NUMBER, "how many it has"},
    {"bytes", CELL_BYTES, "their size"},
    {NULL},
};

static enum err removed_row(struct verb *v, struct shard_id shard, const Pb__RemovedAccount *a, void *user)
{
    (void)shard;
    (void)user;
    VERB_ROW(v, {"user", .text = a->name}, {"account", .number = a->account},
             {"removed", .seconds = (int64_t)(a->removed_ms / 1000)}, {"messages", .number = a->used_messages},
             {"bytes", .number = a->used_bytes});
    return OK;
}

static enum err user_removed_run(struct verb *v)
{
    return verb_removed_list(v, "", removed_row, NULL);
}

VERB(user_removed) = {
    .name = "user removed",
    .help = "list the removed accounts that `user restore` can bring back",
    .rows = rows,
    .forms = FORMS_ALL,
    .run = user_removed_run,
};
