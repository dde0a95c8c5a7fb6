/* set [MODIFIER] <name> <value> (RFC 5229, 4) */
#include "frontend/sieve/engine/sieve_command.h"

static enum err set_run(struct sieve_call *call)
{
    return sieve_variable_set(call, call->positions[0].text, call->positions[1].text);
}

SIEVE_COMMAND(set) = {
    .name = "set",
    .extension = SIEVE_EXT_VARIABLES,
    .tags = {sieve_tags_modifiers},
    .positions = {{"name", SIEVE_VARIABLE}, {"value", SIEVE_STRING}},
    .run = set_run,
};
