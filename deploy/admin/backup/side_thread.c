#include "deploy/admin/backup/side_thread.h"

#include "deploy/admin/verbs/access/audit.h"

enum err side_thread_start(struct side_thread *t, const struct place *p, const char *name, void (*run)(void *arg),
                           void *arg)
{
    t->verb = *p->verb;
    t->verb.audit = NULL;
    arena_init(&t->verb.arena, p->verb->arena.limit_bytes);
    t->place = *p;
    t->place.verb = &t->verb;
    t->place.shows_progress = false;
    TRY(verb_audit_new(&t->verb, &t->verb.audit));
    return job_start(&t->job, name, run, arg);
}

void side_thread_close(struct side_thread *t)
{
    job_stop(&t->job);
    if (t->place.verb != NULL) {
        verb_audit_free(t->verb.audit);
        arena_fini(&t->verb.arena);
        keyring_fini(&t->place.keys);
        t->place.verb = NULL;
    }
}
