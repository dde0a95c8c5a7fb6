#include "deploy/program/verbs/old.h"

#include <stdio.h>

#include "deploy/program/ctl/ctl_password.h"
#include "deploy/program/ctl/ctl_text.h"
#include "deploy/program/verbs/verb.h"

int old_fail(const char *what, const char *name, enum err e)
{
    fprintf(stderr, "pillarbox ctl: %s%s%s: %s\n", what, name[0] != '\0' ? " " : "", name, err_text(e));
    return 1;
}

int old_fail_why(const char *what, struct slice why, enum err e)
{
    if (why.n == 0) {
        why = slice_str(err_text(e));
    }
    fprintf(stderr, "pillarbox ctl: %s: ", what);
    ctl_text_lines(stderr, why);
    fputc('\n', stderr);
    return 1;
}

bool old_server_config(struct verb *v, struct config *out)
{
    return verb_config(v, out) == OK;
}

enum err old_password(struct verb *v, const char *what, struct slice *out)
{
    return ctl_password(&v->arena, what, out);
}

int old_level_fail(const char *what, const char *name, enum err e)
{
    if (e == ERR_UNSUPPORTED) {
        fprintf(stderr,
                "pillarbox ctl: %s: not yet: some node runs an older version (see `pillarbox ctl cluster status`)\n",
                what);
        return 1;
    }
    return old_fail(what, name, e);
}
