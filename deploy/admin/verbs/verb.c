#include "deploy/admin/verbs/verb.h"

#include "deploy/admin/verbs/access/audit.h"
#include "proto/base/scope.h"
#include "proto/rpc/tls/tls.h"

#define ARENA_BYTES (64 * 1024 * 1024)

enum err verb_open(struct verb *v, const struct verb_caller *caller, const char *name)
{
    v->caller = caller;
    v->name = name;
    arena_init(&v->arena, ARENA_BYTES);
    return verb_audit_new(v, &v->audit);
}

void verb_close(struct verb *v)
{
    if (v->backend != NULL) {
        backend_close(v->backend);
    }
    rpc_tls_close(v->tls);
    verb_audit_free(v->audit);
    arena_fini(&v->arena);
}

static enum err checked_run(struct verb *v)
{
    TRY(verb_access_check(v));
    TRY(verb_params_check(v));
    return v->def->run(v);
}

/* A failure's words may tell of what was read, too. */
static enum err confirmed_run(struct verb *v, struct arena *arena)
{
    TRY(verb_params_take(v, arena));
    const enum err e = checked_run(v);
    if (e != OK && v->unanswered) {
        return e;
    }
    const enum err confirmed = verb_scope_confirm(v);
    if (confirmed != OK) {
        verb_code(v, NULL);
        return confirmed;
    }
    TRY(e);
    verb_end(v);
    return OK;
}

enum verb_outcome verb_run(struct verb *v, const struct verb_def *def, const struct verb_arg *args, size_t n_args)
{
    struct verb_given given[VERB_PARAMS_MAX] = {0};
    SCOPED_ARENA(arena, ARENA_BYTES);
    v->def = def;
    v->args = args;
    v->n_args = n_args;
    v->given = given;
    enum err e = confirmed_run(v, &arena);
    verb_report(v, e, verb_subject(v));
    v->given = NULL;
    if (e == OK) {
        return VERB_DONE;
    }
    return v->outcome;
}
