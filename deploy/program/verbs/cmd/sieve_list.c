#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/sieve/sieve.h"
#include "proto/base/scope.h"

#define WHAT "sieve list"

static int sieve_list_run(struct verb *v, int argc, char **argv)
{
    struct verb_scripts all;
    SCOPED(verb_sieve_close) struct verb_sieve s = {.backend = NULL};
    if (argc != 1) {
        return CTL_USAGE;
    }
    if (!verb_sieve_open(v, WHAT, argv[0], &s)) {
        return 1;
    }
    enum err e = verb_scripts_list(&s, &all);
    if (e != OK) {
        return old_fail(WHAT, s.owner, e);
    }
    ctl_out_list(v, NULL);
    for (size_t i = 0; i < all.n; i++) {
        static const char *const states[] = {"-", "active"};
        const struct script_info *script = &all.list[i];
        CTL_ROW(v, {CTL_TEXT("name", script->name)}, {CTL_BYTES("bytes", script->bytes)},
                {CTL_BOOL("active", script->active), .title = "state", .shown = states[script->active]});
    }
    ctl_out_end(v);
    return 0;
}

VERB(sieve_list) = {
    .name = WHAT,
    .old_args = VERB_SIEVE_SUBJECT " [--json]",
    .help = "list a user's Sieve scripts, or the global ones of a domain or of the cluster",
    .old_run = sieve_list_run,
};
