#include "deploy/program/verbs/sieve/sieve.h"
#include "proto/base/scope.h"

#define WHAT "sieve delete"

static enum err named_script_delete(struct verb_sieve *s, const char *name)
{
    struct verb_scripts all;
    if (s->global) {
        return verb_sieve_global_set(s, name, NULL);
    }
    TRY(verb_scripts_list(s, &all));
    const struct script_info *script = verb_scripts_named(&all, name);
    if (script == NULL) {
        return ERR_NOTFOUND;
    }
    s->before = verb_sieve_words(s, script);
    s->after = "";
    return script_store_delete(s->backend, &s->account, name);
}

static int sieve_delete_run(struct verb *v, int argc, char **argv)
{
    SCOPED(verb_sieve_close) struct verb_sieve s = {.backend = NULL};
    const char *name = ctl_option(&argc, argv, "--name");
    bool waits = !ctl_flag(&argc, argv, "--no-wait");
    if (argc == 2 && name == NULL) {
        name = argv[--argc];
    }
    if (argc != 1 || name == NULL) {
        return CTL_USAGE;
    }
    if (!verb_sieve_open(v, WHAT, argv[0], &s)) {
        return 1;
    }
    enum err e = named_script_delete(&s, name);
    if (e != OK) {
        return verb_sieve_fail(&s, name, e);
    }
    if (s.global && waits) {
        verb_sieve_global_await();
    }
    return 0;
}

VERB(sieve_delete) = {
    .name = WHAT,
    .old_args = VERB_SIEVE_SUBJECT " (NAME | --name NAME) [--no-wait]",
    .help = "delete a Sieve script: a global one, or one of a user that is not active",
    .old_run = sieve_delete_run,
};
