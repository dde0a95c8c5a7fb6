/* Checks that a script has required the extensions that it uses. */

#include "frontend/sieve/engine/sieve_compiler.h"

enum err sieve_bind_extension(const struct sieve_call *call, const struct sieve_argument *argument,
                              enum sieve_extension extension, const char *what)
{
    struct sieve_compiler *compiler = call->compiler;
    if (sieve_has_extension(call, extension)) {
        compiler->needs |= SIEVE_EXTENSION_BIT(extension) & ~compiler->required;
        return OK;
    }
    const char *name = sieve_extension_name(extension);
    if (extension == SIEVE_EXT_DIALECT) {
        name = compiler->dialect->extension;
    }
    return sieve_fail_at(call, argument, 0, "%s needs require \"%s\"", what, name);
}
