/* `pillarbox config`: checks a configuration for all roles, and prints it. */
#include <stdio.h>
#include <stdlib.h>

#include "deploy/program/commands/commands.h"
#include "deploy/program/launch/launch.h"
#include "deploy/program/roles/config_check.h"
#include "proto/base/scope.h"

#define TEXT_BYTES_MAX (1024 * 1024)

static enum err keys_print(const struct config *c)
{
    SCOPED_BUF(out, TEXT_BYTES_MAX);
    TRY(config_print(c, &out));
    struct slice s = buf_slice(&out);
    if (fwrite(s.p, 1, s.n, stdout) == s.n && fflush(stdout) == 0) {
        return OK;
    }
    return ERR_HERE(ERR_IO);
}

bool config_command_accepts(const struct config *c)
{
    SCOPED_BUF(why, TEXT_BYTES_MAX);
    if (config_check_all(c, &why) != OK) {
        struct slice w = slice_trim(buf_slice(&why));
        fprintf(stderr, "pillarbox: the configuration was refused\n%.*s\n", (int)w.n, (const char *)w.p);
        return false;
    }
    return true;
}

int config_command_run(const struct command *self, int argc, char **argv)
{
    struct config_options o = {0};
    SCOPED(config_fini) struct config c = {0};
    if (!launch_options_parse(self, argc, argv, &o)) {
        return COMMAND_USAGE;
    }
    if (!launch_load_and_warn(&o, &c) || !config_command_accepts(&c)) {
        return 2;
    }
    return getenv("PILLARBOX_QUIET") == NULL && keys_print(&c) != OK;
}
