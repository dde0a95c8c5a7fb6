/* An owner's scripts: their list, the one that an operator means, and the active one. */
#include "deploy/admin/verbs/sieve/sieve.h"

#include "deploy/admin/verbs/context/resource.h"
#include "proto/base/hash.h"

enum err verb_scripts_list(struct verb_sieve *s, struct verb_scripts *out)
{
    if (s->global) {
        return verb_report(s->verb, verb_sieve_global_list(s, out), s->owner);
    }
    return verb_report(s->verb, script_store_list(s->backend, &s->account, &s->verb->arena, &out->list, &out->n),
                       s->owner);
}

const struct script_info *verb_scripts_named(const struct verb_scripts *all, const char *name)
{
    for (size_t i = 0; name != NULL && i < all->n; i++) {
        if (strcmp(all->list[i].name, name) == 0) {
            return &all->list[i];
        }
    }
    return NULL;
}

const struct script_info *verb_scripts_active(const struct verb_scripts *all)
{
    for (size_t i = 0; i < all->n; i++) {
        if (all->list[i].active) {
            return &all->list[i];
        }
    }
    return NULL;
}

enum err verb_sieve_active_name(struct verb *v, struct shard_id shard, struct account_id account, const char **out)
{
    struct account_ref ref = {.id = account, .shard = shard};
    struct backend *backend;
    struct verb_scripts all;
    TRY(verb_backend(v, &backend));
    TRY(script_store_list(backend, &ref, &v->arena, &all.list, &all.n));
    const struct script_info *active = verb_scripts_active(&all);
    *out = active != NULL ? active->name : NULL;
    return OK;
}

static const struct script_info *script_meant(struct verb_sieve *s, const struct verb_scripts *all, const char *word)
{
    if (verb_scripts_named(all, word) != NULL || verb_sieve_by_api(s->verb)) {
        return verb_scripts_named(all, word);
    }
    if (word != NULL) {
        return verb_scripts_named(all, verb_script_file_name(&s->verb->arena, word));
    }
    if (all->n == 1) {
        return &all->list[0];
    }
    if (s->global) {
        return NULL;
    }
    return verb_scripts_active(all);
}

enum err verb_sieve_choose(struct verb_sieve *s, const char *word, struct verb_scripts *out_all, const char **out)
{
    TRY(verb_scripts_list(s, out_all));
    const struct script_info *script = script_meant(s, out_all, word);
    if (script != NULL) {
        *out = script->name;
        return OK;
    }
    if (word != NULL) {
        return verb_sieve_report(s, word, ERR_NOTFOUND);
    }
    if (out_all->n == 0) {
        return verb_sieve_fail(s, ERR_NOTFOUND,
                               PHRASE("no_scripts", "there are no scripts (see `pillarbox ctl sieve put`)"));
    }
    return verb_sieve_fail(
        s, ERR_INVAL,
        PHRASE("sieve.several", "there are several scripts; name one of them (see `pillarbox ctl sieve list`)"));
}

uint64_t verb_script_version(struct slice text, bool active)
{
    return hash_stable(text.p, text.n) + active;
}

enum err verb_script_precondition(struct verb_sieve *s, const struct script_info *script, struct slice *out_text)
{
    *out_text = slice_str("");
    if (script == NULL) {
        return verb_precondition(s->verb, false, 0);
    }
    TRY(script_store_get(s->backend, &s->account, script->name, &s->verb->arena, out_text));
    return verb_precondition(s->verb, true, verb_script_version(*out_text, script->active));
}

enum err verb_scripts_activate(struct verb_sieve *s, const struct verb_scripts *all, const char *name, bool waits)
{
    const struct script_info *active = verb_scripts_active(all);
    s->before = "";
    s->after = "";
    if (active != NULL) {
        s->before = arena_printf(&s->verb->arena, "active=%s", active->name);
    }
    if (name[0] != '\0') {
        s->after = arena_printf(&s->verb->arena, "active=%s", name);
    }
    if (waits) {
        return script_store_activate(s->backend, &s->account, name);
    }
    return script_store_activate_soon(s->backend, &s->account, name);
}
