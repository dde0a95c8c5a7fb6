#include "deploy/program/verbs/sieve/sieve.h"
#include "deploy/program/verbs/verb.h"
#include "proto/base/scope.h"

#define NAME_DEFAULT "main"

static const struct verb_param params[] = {
    VERB_SIEVE_OWNER_PARAM,
    {"file", PARAM_INPUT, PARAM_POSITION, "the script", .otherwise = "-"},
    {"name", PARAM_TEXT, PARAM_OPTION, "its name; without it the file's, else the active script's, else main"},
    {"activate", PARAM_FLAG, PARAM_OPTION, "let it run for the user's mail"},
    {"no_wait", PARAM_FLAG, PARAM_OPTION, "do not wait until all frontends have heard of it"},
    {NULL},
};

static const struct verb_cell fields[] = {
    {"name", CELL_TEXT, "under which it is stored"},
    {"active", CELL_BOOL, "whether it runs at each delivery"},
    {NULL},
};

/* NULL without memory. */
static const char *name_choose(struct verb_sieve *s, const struct verb_scripts *all)
{
    if (verb_given(s->verb, "name")) {
        return verb_text(s->verb, "name");
    }
    const char *name = verb_script_file_name(&s->verb->arena, verb_text(s->verb, "file"));
    if (name == NULL || name[0] != '\0' || s->global) {
        return name;
    }
    if (verb_scripts_active(all) != NULL) {
        return verb_scripts_active(all)->name;
    }
    return NAME_DEFAULT;
}

static enum err global_put(struct verb_sieve *s, const char *name, struct slice text)
{
    const bool runs = verb_sieve_global_runs(name);
    if (verb_given(s->verb, "activate") && !runs) {
        return verb_sieve_fail(s, ERR_INVAL,
                               "a global script runs by its name: give it --name before, or --name after");
    }
    TRY(verb_sieve_global_set(s, name, &text));
    if (!verb_given(s->verb, "no_wait")) {
        verb_sieve_global_await();
    }
    VERB_FIELDS(s->verb, {"name", .text = name}, {"active", .flag = runs});
    if (runs) {
        verb_say(s->verb, "\"%s\" is stored, and runs at each delivery", name);
    } else {
        verb_say(s->verb, "\"%s\" is stored for `include :global`; only \"before\" and \"after\" run by themselves",
                 name);
    }
    return OK;
}

static enum err personal_put(struct verb_sieve *s, const struct verb_scripts *all, const char *name,
                             const struct verb_script_file *file)
{
    const struct script_info *old = verb_scripts_named(all, name);
    const bool active = verb_given(s->verb, "activate") || (old != NULL && old->active);
    s->before = verb_sieve_words(s, old);
    s->after = verb_sieve_words(s, &(struct script_info){.name = name, .bytes = (uint32_t)file->text.len});
    TRY(script_store_put(s->backend, &s->account, name, buf_slice(&file->text), buf_slice(&file->program)));
    if (verb_given(s->verb, "activate")) {
        TRY(verb_scripts_activate(s, all, name, !verb_given(s->verb, "no_wait")));
    }
    VERB_FIELDS(s->verb, {"name", .text = name}, {"active", .flag = active});
    if (active) {
        verb_say(s->verb, "\"%s\" is stored, and active", name);
    } else {
        verb_say(s->verb, "\"%s\" is stored, and not active (see `pillarbox ctl sieve activate`)", name);
    }
    return OK;
}

static enum err sieve_put_run(struct verb *v)
{
    struct verb_scripts all;
    SCOPED(verb_sieve_close) struct verb_sieve s = {.backend = NULL};
    SCOPED(verb_script_file_fini) struct verb_script_file file = verb_script_file_make();
    TRY(verb_sieve_open(v, verb_text(v, "owner"), &s));
    TRY(verb_script_file_read(v, "file", &file));
    TRY(verb_scripts_list(&s, &all));
    const char *name = name_choose(&s, &all);
    if (!script_name_is_valid(slice_str(name))) {
        return verb_sieve_fail(&s, ERR_INVAL,
                               "give the script a --name: up to 512 bytes of UTF-8, without control characters");
    }
    if (s.global) {
        return verb_sieve_report(&s, name, global_put(&s, name, buf_slice(&file.text)));
    }
    return verb_sieve_report(&s, name, personal_put(&s, &all, name, &file));
}

VERB(sieve_put) = {
    .name = "sieve put",
    .help = "check a Sieve script from FILE or stdin, and store it; global scripts named before and after run at each "
            "delivery",
    .params = params,
    .fields = fields,
    .run = sieve_put_run,
};
