/* ihave <extensions> (RFC 5463, 4) */
#include "frontend/sieve/engine/sieve_compiler.h"
#include "frontend/sieve/engine/sieve_machine.h"

#define STEPS_OF_A_NAME 300

/* The bits of the extensions, or 0 if one is not to be had. Those that change how strings are read never are. */
static uint64_t ihave_bits(const struct sieve_dialect *dialect, const struct sieve_argument *names)
{
    uint64_t bits = 0;
    for (uint32_t i = 0; i < names->n_strings; i++) {
        enum sieve_extension extension = sieve_dialect_extension(dialect, names->strings[i]);
        if (extension == SIEVE_EXT_NONE || extension == SIEVE_EXT_VARIABLES ||
            extension == SIEVE_EXT_ENCODED_CHARACTER) {
            return 0;
        }
        bits |= sieve_extension_bits(extension);
    }
    return bits;
}

static enum err ihave_check(struct sieve_call *call)
{
    TRY(sieve_bind_constants(call, &call->positions[0]));
    uint64_t bits = ihave_bits(call->compiler->dialect, &call->positions[0]);
    call->compiler->probed |= bits;
    call->compiler->doubtful |= bits == 0;
    return OK;
}

static enum err ihave_test(struct sieve_call *call, bool *out_result)
{
    struct sieve_machine *machine = sieve_machine_of(call);
    TRY(sieve_charge(call, (uint64_t)STEPS_OF_A_NAME * call->positions[0].n_strings));
    uint64_t bits = ihave_bits(machine->dialect, &call->positions[0]);
    if (call->eval->facts->occasion == SIEVE_AT_IMAP_EVENT && (bits & SIEVE_EXTENSIONS_THAT_ANSWER) != 0) {
        return OK;
    }
    machine->frame->extensions |= bits;
    *out_result = bits != 0;
    return OK;
}

SIEVE_COMMAND(ihave) = {
    .name = "ihave",
    .extension = SIEVE_EXT_IHAVE,
    .positions = {{"extensions", SIEVE_STRINGS}},
    .check = ihave_check,
    .test = ihave_test,
};
