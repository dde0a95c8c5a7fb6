/* break [:name <name>] (RFC 5703, 3) */
#include "frontend/sieve/engine/sieve_command.h"

static const struct sieve_tag break_tags[] = {
    {.name = "name", .type = SIEVE_CONSTANT},
    {.name = NULL},
};

static bool loop_is_meant(const struct sieve_call *loop, const struct sieve_argument *wanted)
{
    const struct sieve_argument *name = sieve_tag(loop, "name");
    return loop->command->block == SIEVE_LOOP &&
           (wanted == NULL || (name != NULL && slice_eq(name->text, wanted->text)));
}

/* Finds the loop, and in a run leaves it. */
static enum err break_loop(struct sieve_call *call)
{
    const struct sieve_argument *name = sieve_tag(call, "name");
    const struct sieve_call *loop = call->outer;
    while (loop != NULL && !loop_is_meant(loop, name)) {
        loop = loop->outer;
    }
    if (loop == NULL && name != NULL) {
        return sieve_fail_at(call, name, 0, "\"break\" is not inside a loop with the name \"%.*s\"",
                             SIEVE_SHOWN(name->text));
    }
    if (loop == NULL) {
        return sieve_fail(call, "\"break\" is not inside a loop");
    }
    if (call->eval != NULL) {
        sieve_block_leave(call, loop);
    }
    return OK;
}

SIEVE_COMMAND(break) = {
    .name = "break",
    .extension = SIEVE_EXT_FOREVERYPART,
    .tags = {break_tags},
    .check = break_loop,
    .run = break_loop,
};
