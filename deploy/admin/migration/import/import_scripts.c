/* The Sieve scripts of an import. A script that does not compile is stored without a program, so that its owner can
 * repair it, and is never made active. */
#include "deploy/admin/migration/import/import.h"
#include "deploy/admin/readers/lists.h"
#include "frontend/sieve_host/script_store.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

/* A refusal of one script stops nothing else. */
static enum err script_fail(struct account_job *j, enum err e, const char *name, const char *what)
{
    if (e != OK) {
        job_problem(j, "the script '%s' cannot be %s: %s", name, what, err_text(e));
    }
    return job_error_is_of_item(e) ? OK : e;
}

static void script_problem_tell(struct account_job *j, const struct reader_script *s, const struct sieve_problem *p)
{
    if (s->active) {
        job_problem(j, "the active script '%s' does not compile: line %u: %s", s->name, p->line, p->text);
    } else {
        job_note(j, "the script '%s' does not compile: line %u: %s", s->name, p->line, p->text);
    }
}

/* Sets *io_active if the script is to be the active one. */
static enum err script_import(struct import *im, const struct reader_script *s, const char **io_active)
{
    struct account_job *j = im->job;
    const struct reader_script *copy = lists_script_find(&im->copy.account, s->name);
    struct sieve_problem problem;
    SCOPED_BUF(program, SIEVE_PROGRAM_BYTES_MAX);
    enum err e = sieve_compile(s->text, &program, &problem);
    if (e == ERR_INVAL) {
        script_problem_tell(j, s, &problem);
        buf_reset(&program);
    } else if (e != OK) {
        return script_fail(j, e, s->name, "compiled");
    }
    if (!j->run->dry_run && (copy == NULL || !slice_eq(copy->text, s->text))) {
        e = script_store_put(j->verb->backend, &j->ref, s->name, s->text, buf_slice(&program));
        if (e != OK) {
            return script_fail(j, e, s->name, "stored");
        }
        j->scripts_announced |= im->copy.account.n_scripts == 0;
    }
    if (s->active && program.len > 0) {
        *io_active = s->name;
    }
    return OK;
}

static const char *copy_active_name(const struct import *im)
{
    for (size_t i = 0; i < im->copy.account.n_scripts; i++) {
        if (im->copy.account.scripts[i].active) {
            return im->copy.account.scripts[i].name;
        }
    }
    return "";
}

static enum err scripts_remove(struct import *im)
{
    struct account_job *j = im->job;
    for (size_t i = 0; i < im->copy.account.n_scripts; i++) {
        const char *name = im->copy.account.scripts[i].name;
        if (lists_script_find(&j->at_source, name) == NULL) {
            TRY(script_fail(j, script_store_delete(j->verb->backend, &j->ref, name), name, "removed"));
        }
    }
    return OK;
}

static bool has_string_with_prefix(struct slice script, const char *prefix)
{
    for ((void)piece_cut(&script, '"'); script.n > 0; (void)piece_cut(&script, '"')) {
        if (slice_istarts_with(script, prefix)) {
            return true;
        }
    }
    return false;
}

/* Such a script's text is not changed. */
static void shared_names_in_scripts_tell(struct account_job *j)
{
    const struct reader_account *a = &j->at_source;
    for (size_t i = 0; a->shared_prefix != NULL && i < a->n_scripts; i++) {
        if (has_string_with_prefix(a->scripts[i].text, a->shared_prefix)) {
            job_note(j,
                     "the script '%s' seems to name a folder below '%s'; in this cluster, other users' folders are "
                     "named %s/ADDRESS/FOLDER",
                     a->scripts[i].name, a->shared_prefix, j->run->shared_prefix);
        }
    }
}

enum err import_scripts(struct import *im)
{
    struct account_job *j = im->job;
    const char *active = "";
    if (!j->at_source.has_scripts) {
        return OK;
    }
    shared_names_in_scripts_tell(j);
    for (size_t i = 0; i < j->at_source.n_scripts; i++) {
        TRY(script_import(im, &j->at_source.scripts[i], &active));
    }
    if (j->run->dry_run || (j->at_source.partial && active[0] == '\0')) {
        return OK;
    }
    if (strcmp(active, copy_active_name(im)) != 0) {
        TRY(script_fail(j, script_store_activate_soon(j->verb->backend, &j->ref, active), active, "made active"));
    }
    if (j->at_source.partial) {
        return OK;
    }
    return scripts_remove(im);
}
