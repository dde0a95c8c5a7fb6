/* `pillarbox openapi`: prints the description of the HTTP API. */
#include <stdio.h>

#include "deploy/admin/api/api.h"
#include "deploy/program/commands/commands.h"
#include "proto/base/scope.h"

#define TEXT_BYTES_MAX (16 * 1024 * 1024)

int openapi_command_run(const struct command *self, int argc, char **argv)
{
    SCOPED_BUF(document, TEXT_BYTES_MAX);
    SCOPED_BUF(why, 4096);
    (void)self;
    (void)argv;
    if (argc > 0) {
        return COMMAND_USAGE;
    }
    enum err e = api_describe(&document, &why);
    if (e != OK) {
        fprintf(stderr, "pillarbox openapi: %s: %.*s\n", err_text(e), (int)why.len, (const char *)buf_slice(&why).p);
        return 1;
    }
    return fwrite(buf_slice(&document).p, 1, document.len, stdout) != document.len || fflush(stdout) != 0;
}
