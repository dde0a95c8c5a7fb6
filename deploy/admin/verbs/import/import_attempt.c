/* Lets `account import --prune` go on past one address. */

#include "deploy/admin/verbs/import/import.h"

/* Errors that say something about the request. All others would meet the next address too. */
static bool is_conflict(enum err e)
{
    return e == ERR_EXISTS || e == ERR_NOTFOUND || e == ERR_INVAL || e == ERR_LIMIT || e == ERR_QUOTA ||
           e == ERR_PERM || e == ERR_LOCKED || e == ERR_STALE;
}

/* Keeps the first failure. The threads of a batch share the attempt. */
static void failure_keep(struct verb *v, const struct verb_note *note)
{
    struct verb_import_attempt *a = (struct verb_import_attempt *)(uintptr_t)v->caller;
    if (note->kind != NOTE_FAILURE) {
        a->outer->sink->note(v, note);
    } else if (!__atomic_exchange_n(&a->reported, true, __ATOMIC_RELAXED)) {
        a->param = note->param;
        phrase_format(&a->failure, "%p", NESTED(note->phrase));
    }
}

void verb_import_attempt_begin(struct verb *v, struct verb_import *job, struct verb_import_attempt *out)
{
    out->job = job;
    out->outer = v->caller;
    out->reported = false;
    if (job->prune) {
        out->caller = *v->caller;
        out->sink = *v->caller->sink;
        out->sink.note = failure_keep;
        out->caller.sink = &out->sink;
        v->caller = &out->caller;
    }
}

enum err verb_import_attempt_end(struct verb *v, struct verb_import_attempt *a, enum err e, uint32_t line,
                                 const char *address, bool *io_refused)
{
    v->caller = a->outer;
    if (e == OK || !a->job->prune) {
        return e;
    }
    if (!is_conflict(e)) {
        return a->reported ? verb_fail(v, e, a->param, "%p", NESTED(phrase_in(&a->failure))) : e;
    }
    v->reported = OK;
    verb_code(v, NULL);
    *io_refused = true;
    if (address == NULL) {
        return OK;
    }
    pthread_mutex_lock(&a->job->messages_lock);
    e = import_bad(&a->job->set, line,
                   CODED("import.not_changed address reason", "%s could not be changed to match the file: %p"), address,
                   NESTED(a->reported ? phrase_in(&a->failure) : phrase_of_error(e)));
    pthread_mutex_unlock(&a->job->messages_lock);
    return import_go_on(e);
}
