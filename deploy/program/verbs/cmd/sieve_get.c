#include <stdio.h>
#include <unistd.h>

#include "deploy/program/verbs/sieve/sieve.h"
#include "deploy/program/ctl/ctl_text.h"
#include "proto/base/scope.h"

#define WHAT "sieve get"

static enum err script_text_get(struct verb_sieve *s, const char *name, struct slice *out)
{
    if (s->global) {
        return verb_sieve_global_get(s, name, out);
    }
    return script_store_get(s->backend, &s->account, name, &s->verb->arena, out);
}

static int sieve_get_run(struct verb *v, int argc, char **argv)
{
    struct verb_scripts all;
    struct slice text;
    SCOPED(verb_sieve_close) struct verb_sieve s = {.backend = NULL};
    const char *name = ctl_option(&argc, argv, "--name");
    if (argc == 2 && name == NULL) {
        name = argv[--argc];
    }
    if (argc != 1) {
        return CTL_USAGE;
    }
    if (!verb_sieve_open(v, WHAT, argv[0], &s) || !verb_sieve_choose(&s, name, &all, &name)) {
        return 1;
    }
    enum err e = script_text_get(&s, name, &text);
    if (e != OK) {
        return verb_sieve_fail(&s, name, e);
    }
    if (isatty(STDOUT_FILENO)) {
        ctl_text_lines(stdout, text);
    } else if (text.n > 0) {
        fwrite(text.p, 1, text.n, stdout);
    }
    return 0;
}

VERB(sieve_get) = {
    .name = WHAT,
    .old_args = VERB_SIEVE_SUBJECT " [NAME | --name NAME]",
    .help = "print a Sieve script as it was put; without a name the active one, or the only one",
    .old_run = sieve_get_run,
};
