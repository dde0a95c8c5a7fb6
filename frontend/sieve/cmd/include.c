/* include [:personal / :global] [:once] [:optional] <name> (RFC 6609, 3.2) */
#include "frontend/sieve/engine/sieve_machine.h"
#include "proto/message/utf8.h"

#define NESTED_SCRIPTS_MAX 10 /* with the one of the chain */
#define INCLUDED_SCRIPTS_MAX 255
#define STEPS_OF_A_NAME 20

static const struct sieve_tag include_tags[] = {
    {.name = "personal", .group = "location"},
    {.name = "global", .group = "location"},
    {.name = "once"},
    {.name = "optional"},
    {.name = NULL},
};

/* RFC 5804, 1.6: no control characters, and neither U+2028 nor U+2029. */
static bool is_name_of_script(struct slice name)
{
    enum utf8_stop stop;
    if (name.n == 0 || name.n > SIEVE_NAME_BYTES_MAX || utf8_valid_bytes(name, &stop) != name.n) {
        return false;
    }
    for (size_t i = 0; i < name.n; i++) {
        const uint8_t *c = name.p + i;
        if (c[0] < ' ' || c[0] == 0x7f || (c[0] == 0xc2 && c[1] < 0xa0) ||
            (c[0] == 0xe2 && c[1] == 0x80 && (c[2] | 1) == 0xa9)) {
            return false;
        }
    }
    return true;
}

static enum err include_check(struct sieve_call *call)
{
    const struct sieve_argument *name = &call->positions[0];
    if (!is_name_of_script(name->text)) {
        return sieve_fail_at(call, name, 0, "\"%.*s\" cannot be the name of a script", SIEVE_SHOWN(name->text));
    }
    return OK;
}

static enum sieve_location include_location(const struct sieve_call *call)
{
    if (sieve_has_tag(call, "global")) {
        return SIEVE_GLOBAL;
    }
    return SIEVE_PERSONAL;
}

static bool include_names(const struct sieve_call *call, const struct sieve_script *script)
{
    return script->location == include_location(call) && slice_eq_str(call->positions[0].text, script->name);
}

static bool include_is_running(const struct sieve_call *call, unsigned *out_depth)
{
    bool running = false;
    *out_depth = 0;
    for (const struct sieve_frame *frame = sieve_machine_of(call)->frame; frame != NULL; frame = frame->includer) {
        running |= include_names(call, frame->script);
        ++*out_depth;
    }
    return running;
}

/* The script if it was included before, or NULL. */
static const struct sieve_script *include_recall(const struct sieve_call *call, unsigned *out_passed)
{
    *out_passed = 0;
    for (const struct sieve_included *known = sieve_machine_of(call)->included; known != NULL; known = known->next) {
        if (include_names(call, &known->script)) {
            return &known->script;
        }
        ++*out_passed;
    }
    return NULL;
}

/* A personal script acts for its owner, also if a global script includes it. */
static enum err include_eval(struct sieve_call *call, const struct sieve_script *script)
{
    const bool in_owners_script = call->eval->in_owners_script;
    if (script->location == SIEVE_PERSONAL) {
        TRY(sieve_owners_script_enter(call->eval));
    }
    const enum err e = sieve_eval_script(sieve_machine_of(call), script, call);
    call->eval->in_owners_script = in_owners_script;
    return e;
}

static enum err include_fetched(struct sieve_call *call)
{
    struct sieve_machine *machine = sieve_machine_of(call);
    struct slice name = call->positions[0].text;
    struct sieve_included fetched = {.next = machine->included, .script = {.location = include_location(call)}};
    enum err err =
        call->eval->host->script(call->eval->host->user, fetched.script.location, name, &fetched.script.program);
    if (err == ERR_NOTFOUND && sieve_has_tag(call, "optional")) {
        sieve_trace(call, "there is no such script");
        return OK;
    }
    if (err == ERR_NOTFOUND) {
        return sieve_fail(call, "there is no script \"%.*s\" to include", SIEVE_SHOWN(name));
    }
    TRY(err);
    TRY(sieve_text_keep(call, name, &fetched.script.name));
    struct sieve_included *kept = arena_dup(call->eval->arena, &fetched, sizeof(fetched));
    TRY_ALLOC(kept);
    machine->included = kept;
    return include_eval(call, &kept->script);
}

static enum err include_run(struct sieve_call *call)
{
    struct slice name = call->positions[0].text;
    unsigned depth;
    unsigned n_others;
    TRY(include_check(call));
    bool running = include_is_running(call, &depth);
    const struct sieve_script *known = include_recall(call, &n_others);
    TRY(sieve_charge(call, (depth + n_others) * (STEPS_OF_A_NAME + name.n)));
    if ((running || known != NULL) && sieve_has_tag(call, "once")) {
        sieve_trace(call, "the script was included before");
        return OK;
    }
    if (running) {
        return sieve_fail(call, "the script \"%.*s\" includes itself", SIEVE_SHOWN(name));
    }
    if (depth >= NESTED_SCRIPTS_MAX) {
        return sieve_fail(call, "scripts include each other more than %d deep", NESTED_SCRIPTS_MAX);
    }
    if (known != NULL) {
        return include_eval(call, known);
    }
    if (n_others >= INCLUDED_SCRIPTS_MAX) {
        return sieve_fail(call, "more than %d scripts are included", INCLUDED_SCRIPTS_MAX);
    }
    return include_fetched(call);
}

SIEVE_COMMAND(include) = {
    .name = "include",
    .extension = SIEVE_EXT_INCLUDE,
    .tags = {include_tags},
    .positions = {{"name", SIEVE_CONSTANT}},
    .check = include_check,
    .run = include_run,
};
