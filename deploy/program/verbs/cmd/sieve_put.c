#include <stdio.h>

#include "deploy/program/verbs/sieve/sieve.h"
#include "proto/base/scope.h"

#define WHAT "sieve put"
#define NAME_DEFAULT "main"

struct putting {
    const char *path;
    const char *name;
    bool activates;
    bool waits;
    struct verb_script_file file;
    struct verb_scripts all;
};

static void putting_fini(struct putting *p)
{
    verb_script_file_fini(&p->file);
}

static const char *put_name_default(struct verb_sieve *s, const struct putting *p)
{
    const char *name = verb_script_file_name(&s->verb->arena, p->path);
    if (name == NULL || name[0] != '\0' || s->global) {
        return name;
    }
    if (verb_scripts_active(&p->all) != NULL) {
        return verb_scripts_active(&p->all)->name;
    }
    return NAME_DEFAULT;
}

static enum err put_global(struct verb_sieve *s, const struct putting *p)
{
    struct slice text = buf_slice(&p->file.text);
    TRY(verb_sieve_global_set(s, p->name, &text));
    if (p->waits) {
        verb_sieve_global_await();
    }
    if (verb_sieve_global_runs(p->name)) {
        printf("\"%s\" is stored, and runs at each delivery\n", p->name);
    } else {
        printf("\"%s\" is stored for `include :global`; only \"before\" and \"after\" run by themselves\n", p->name);
    }
    return OK;
}

static enum err put_personal(struct verb_sieve *s, const struct putting *p)
{
    const struct script_info *old = verb_scripts_named(&p->all, p->name);
    s->before = verb_sieve_words(s, old);
    s->after = verb_sieve_words(s, &(struct script_info){.name = p->name, .bytes = (uint32_t)p->file.text.len});
    TRY(script_store_put(s->backend, &s->account, p->name, buf_slice(&p->file.text), buf_slice(&p->file.program)));
    if (p->activates && p->waits) {
        TRY(verb_scripts_activate(s, &p->all, p->name, script_store_activate));
    } else if (p->activates) {
        TRY(verb_scripts_activate(s, &p->all, p->name, script_store_activate_soon));
    }
    if (p->activates || (old != NULL && old->active)) {
        printf("\"%s\" is stored, and active\n", p->name);
    } else {
        printf("\"%s\" is stored, and not active (see `pillarbox ctl sieve activate`)\n", p->name);
    }
    return OK;
}

static int put_named(struct verb_sieve *s, const struct putting *p)
{
    if (!script_name_is_valid(slice_str(p->name))) {
        return verb_sieve_refuse(s, "give the script a --name: up to 512 bytes of UTF-8, without control characters");
    }
    if (s->global && p->activates && !verb_sieve_global_runs(p->name)) {
        return verb_sieve_refuse(s, "a global script runs by its name: give it --name before, or --name after");
    }
    enum err e = OK;
    if (s->global) {
        e = put_global(s, p);
    } else {
        e = put_personal(s, p);
    }
    if (e != OK) {
        return verb_sieve_fail(s, p->name, e);
    }
    return 0;
}

static int sieve_put_run(struct verb *v, int argc, char **argv)
{
    SCOPED(verb_sieve_close) struct verb_sieve s = {.backend = NULL};
    SCOPED(putting_fini) struct putting p = {.path = "-", .file = verb_script_file_make()};
    p.name = ctl_option(&argc, argv, "--name");
    p.activates = ctl_flag(&argc, argv, "--activate");
    p.waits = !ctl_flag(&argc, argv, "--no-wait");
    if (argc == 2) {
        p.path = argv[--argc];
    }
    if (argc != 1) {
        return CTL_USAGE;
    }
    if (!verb_sieve_open(v, WHAT, argv[0], &s) || !verb_script_file_read(WHAT, p.path, &p.file)) {
        return 1;
    }
    enum err e = verb_scripts_list(&s, &p.all);
    if (e != OK) {
        return old_fail(WHAT, s.owner, e);
    }
    if (p.name == NULL) {
        p.name = put_name_default(&s, &p);
    }
    return put_named(&s, &p);
}

VERB(sieve_put) = {
    .name = WHAT,
    .old_args = VERB_SIEVE_SUBJECT " [FILE] [--name NAME] [--activate] [--no-wait]",
    .help = "check a Sieve script from FILE or stdin, and store it; global scripts named before and after run at each "
            "delivery",
    .old_run = sieve_put_run,
};
