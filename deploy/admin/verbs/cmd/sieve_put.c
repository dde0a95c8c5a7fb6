#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/sieve/sieve.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/base/scope.h"

#define NAME_DEFAULT "main"

static const struct verb_param sieve_put_params[] = {
    VERB_SIEVE_OWNER_PARAM,
    {"file", PARAM_INPUT, PARAM_POSITION, "The Sieve script to store.", .otherwise = "-", .member = "text"},
    {"name", PARAM_TEXT, PARAM_OPTION | PARAM_UNSCOPED,
     "Name under which the script is stored. The default is taken from the file name. Without a file, it is the name "
     "of the active script, or `main` if none is active.",
     .summary = "Name of the Sieve script."},
    {"activate", PARAM_FLAG, PARAM_OPTION, "Activate the script, so that it filters the user's mail."},
    {"active", PARAM_BOOL, PARAM_OPTION,
     "Whether the script is active and filters the user's mail. If omitted, the script keeps its current state.",
     .excludes = "activate"},
    {"no_wait", PARAM_FLAG, PARAM_OPTION,
     "Return at once, without waiting until the change has reached all frontends."},
    {NULL},
};

static const struct verb_cell sieve_put_fields[] = {
    {"name", CELL_TEXT, "Name under which the script is stored."},
    {"text", CELL_TEXT, "Source text of the script, exactly as it was uploaded.", .optional = true},
    {"active", CELL_BOOL, "Whether the script is active, so that it runs at each delivery."},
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
    if (verb_given(s->verb, "active") || (verb_given(s->verb, "activate") && !runs)) {
        return verb_sieve_fail(
            s, ERR_INVAL,
            PHRASE("sieve.global_put_active",
                   "a global script cannot be activated; to run it at each delivery, store it with --name "
                   "before or --name after"));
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

/* The API writes only what differs. old may be NULL. */
static enum err text_store(struct verb_sieve *s, const struct script_info *old, const char *name,
                           const struct verb_script_file *file)
{
    struct slice stored;
    if (verb_sieve_by_api(s->verb)) {
        TRY(verb_script_precondition(s, old, &stored));
        if (old != NULL && slice_eq(stored, buf_slice(&file->text))) {
            return OK;
        }
    }
    if (old == NULL) {
        verb_created(s->verb);
    }
    s->before = verb_sieve_words(s, old);
    s->after = verb_sieve_words(s, &(struct script_info){.name = name, .bytes = (uint32_t)file->text.len});
    return script_store_put(s->backend, &s->account, name, buf_slice(&file->text), buf_slice(&file->program));
}

/* A request to the API does not wait for the frontends' caches. */
static enum err state_store(struct verb_sieve *s, const struct verb_scripts *all, const char *name, bool *io_active)
{
    const struct verb *v = s->verb;
    const bool wanted = verb_given(v, "activate") || verb_number(v, "active") != 0;
    const bool waits = !verb_given(v, "no_wait") && !verb_sieve_by_api(v);
    if (!verb_given(v, "activate") && (!verb_given(v, "active") || wanted == *io_active)) {
        return OK;
    }
    *io_active = wanted;
    if (!wanted) {
        name = "";
    }
    return verb_scripts_activate(s, all, name, waits);
}

static enum err personal_put(struct verb_sieve *s, const struct verb_scripts *all, const char *name,
                             const struct verb_script_file *file)
{
    const struct script_info *old = verb_scripts_named(all, name);
    const char *text = NULL;
    bool active = old != NULL && old->active;
    TRY(text_store(s, old, name, file));
    TRY(state_store(s, all, name, &active));
    if (verb_sieve_by_api(s->verb)) {
        text = arena_slice_str(&s->verb->arena, buf_slice(&file->text));
    }
    verb_version(s->verb, verb_script_version(buf_slice(&file->text), active));
    VERB_FIELDS(s->verb, {"name", .text = name}, {"text", .text = text}, {"active", .flag = active});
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
    TRY(verb_diversion_guard(v, "owner"));
    TRY(verb_sieve_open(v, verb_text(v, "owner"), &s));
    TRY(verb_script_file_read(v, "file", &file));
    TRY(verb_scripts_list(&s, &all));
    const char *name = name_choose(&s, &all);
    if (!script_name_is_valid(slice_str(name)) && verb_sieve_by_api(v)) {
        return verb_fail(
            v, ERR_INVAL, "name",
            CODED("sieve.bad_name", "a script name must be 1 to 512 bytes of UTF-8, without control characters"));
    }
    if (!script_name_is_valid(slice_str(name))) {
        return verb_sieve_fail(
            &s, ERR_INVAL,
            PHRASE("sieve.needs_name",
                   "the script needs a valid name: give the script a --name of up to 512 bytes of UTF-8, "
                   "without control characters"));
    }
    if (s.global) {
        return verb_sieve_report(&s, name, global_put(&s, name, buf_slice(&file.text)));
    }
    return verb_sieve_report(&s, name, personal_put(&s, &all, name, &file));
}

VERB(sieve_put) = {
    .name = "sieve put",
    .group = GROUP_USERS,
    .help = "check a Sieve script from FILE or stdin, and store it; the global scripts named `before` and `after` run "
            "at each delivery",
    .summary = "check a Sieve script, and store it",
    .params = sieve_put_params,
    .fields = sieve_put_fields,
    .run = sieve_put_run,
    .route = "PUT /v1/users/{address}/scripts/{name}",
    .role = ROLE_USER,
};
