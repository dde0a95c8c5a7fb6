#include "deploy/admin/migration/job/run.h"

#include <inttypes.h>
#include <stdio.h>

#include "deploy/admin/migration/job/shared_names.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/parallel.h"
#include "proto/base/clock.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define WHY_BYTES_MAX 4096
#define ACCOUNT_COST_MESSAGES 20 /* an account takes about as long as so many messages */

const struct verb_cell run_finding_cells[] = {
    {"account", CELL_TEXT, "Address of the account."},
    {"message", CELL_TEXT, "Text of the problem or note."},
    {NULL},
};

struct run_finding {
    const char *account;
    enum reader_finding finding;
    const char *text;
};

/* --- sources --- */

const Pb__Source *run_source(const struct run *r, const char *name)
{
    const Pb__Setting *const *settings = (const void *)buf_slice(&r->settings).p;
    for (size_t i = 0; i < r->settings.len / sizeof(void *); i++) {
        if (strcmp(settings[i]->name, name) == 0) {
            return settings[i]->source;
        }
    }
    return NULL;
}

static enum err run_source_load(struct run *r, const char *name)
{
    Pb__Setting *setting;
    TRY(verb_setting_get(r->verb, PB__SETTING_KIND__SETTING_SOURCE, name, &setting));
    if (setting == NULL || setting->source == NULL) {
        return OK;
    }
    if (setting->source->connections_max != 0) {
        r->jobs = u32_min(r->jobs, setting->source->connections_max);
    }
    return buf_append(&r->settings, &setting, sizeof(void *));
}

/* The settings lie in the verb's arena, which nobody resets from here on. */
static enum err run_sources_load(struct run *r)
{
    const char *last = "";
    for (size_t i = 0; i < r->selection.n; i++) {
        const char *name = r->selection.accounts[i].state.source;
        if (name[0] != '\0' && strcmp(name, last) != 0 && run_source(r, name) == NULL) {
            TRY(run_source_load(r, name));
        }
        last = name;
    }
    r->shared_prefix = shared_names_prefix(r->verb, &r->arena);
    TRY_ALLOC(r->shared_prefix);
    return verb_sources_open(r->verb, &r->sources);
}

static enum err run_passwords_read(struct run *r)
{
    SCOPED_BUF(why, WHY_BYTES_MAX);
    if (!verb_given(r->verb, "passwords")) {
        return OK;
    }
    TRY(verb_fail_why(r->verb, verb_read(r->verb, "passwords", &r->passwords.text, &why), &why));
    return verb_fail_why(r->verb, passwords_parse(&r->passwords, &why), &why);
}

enum err run_open(struct verb *v, selection_filter filter, struct run *out)
{
    *out = (struct run){.verb = v, .jobs = (uint32_t)verb_number(v, "jobs"), .lock = PTHREAD_MUTEX_INITIALIZER};
    out->wait_ms = verb_number(v, "wait");
    out->passwords = passwords_make();
    buf_init(&out->settings, SIZE_MAX / 2);
    buf_init(&out->findings, SIZE_MAX / 2);
    arena_init(&out->arena, SIZE_MAX / 2);
    if (!selection_is_given(v)) {
        return verb_misuse(v, "who", "name a user or a domain, or give --all or --file");
    }
    TRY(run_passwords_read(out));
    TRY(selection_read(v, filter, &out->selection));
    return verb_report(v, run_sources_load(out), verb_subject(v));
}

void run_close(struct run *r)
{
    verb_sources_close(&r->sources);
    selection_fini(&r->selection);
    passwords_fini(&r->passwords);
    buf_fini(&r->settings);
    buf_fini(&r->findings);
    arena_fini(&r->arena);
}

/* --- threads --- */

struct run_steps {
    struct run *run;
    run_step step;
    void *user;
    size_t n;
    size_t next; /* atomic */
};

static void run_worker_fini(struct run_worker *w)
{
    pack_encoder_free(w->encoder);
    if (w->verb->backend != NULL) {
        backend_close(w->verb->backend);
    }
    w->verb->backend = w->run->verb->backend;
}

static enum err run_worker_work(struct verb *v, size_t worker, void *user)
{
    struct run_steps *s = user;
    SCOPED(run_worker_fini) struct run_worker w = {.run = s->run, .verb = v};
    struct backend *own;
    (void)worker;
    v->backend = NULL;
    TRY(verb_backend(v, &own));
    TRY(pack_encoder_new(&w.encoder));
    for (size_t i; (i = __atomic_fetch_add(&s->next, 1, __ATOMIC_RELAXED)) < s->n; arena_reset(&v->arena)) {
        s->step(&w, i, s->user);
    }
    return OK;
}

enum err run_each(struct run *r, const char *what, size_t accounts, size_t n, run_step step, void *user)
{
    struct run_steps s = {.run = r, .step = step, .user = user, .n = n};
    const size_t workers = size_min(r->jobs, n);
    if (n == 0) {
        return OK;
    }
    r->pace = (struct run_pace){.added_before = r->counts.added};
    r->progress = verb_progress_begin(r->verb, what, accounts);
    const enum err e = verb_parallel(r->verb, (uint32_t)workers, workers, run_worker_work, &s);
    verb_progress_end(&r->progress);
    return e;
}

static double counter_now(const uint64_t *counter)
{
    return (double)__atomic_load_n(counter, __ATOMIC_RELAXED);
}

/* The accounts that have not been opened yet are taken to be like the others. */
void run_progress_show(struct run *r)
{
    char detail[64];
    const double accounts = (double)r->progress.total;
    const double done = counter_now(&r->pace.done);
    const double opened = counter_now(&r->pace.opened);
    const double added = counter_now(&r->counts.added) - (double)r->pace.added_before;
    double work = accounts * ACCOUNT_COST_MESSAGES;
    if (opened > 0) {
        work += counter_now(&r->pace.expected) * accounts / opened;
    }
    snprintf(detail, sizeof(detail), "%.0f messages copied", added);
    verb_progress_set(&r->progress, (size_t)done, detail, (done * ACCOUNT_COST_MESSAGES + added) / work);
}

void run_rate_wait(struct run *r, size_t bytes)
{
    if (r->bytes_per_s == 0) {
        return;
    }
    const uint64_t began_us = clock_perf_us();
    pthread_mutex_lock(&r->lock);
    /* The work since the last wait counts, up to a second of it. */
    r->rate_free_us =
        u64_max(r->rate_free_us, u64_minus(began_us, 1000000)) + bytes * UINT64_C(1000000) / r->bytes_per_s;
    const uint64_t wait_us = u64_minus(r->rate_free_us, began_us);
    pthread_mutex_unlock(&r->lock);
    backend_pause(wait_us / 1000);
}

/* --- findings --- */

void run_finding_add(struct run *r, const char *account, enum reader_finding finding, const char *text)
{
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    bool kept = false;
    if (verb_form(r->verb) == FORM_JSON) {
        pthread_mutex_lock(&r->lock);
        const struct run_finding f = {account, finding, arena_strdup(&r->arena, text)};
        kept = f.text != NULL && buf_append(&r->findings, &f, sizeof(f)) == OK;
        pthread_mutex_unlock(&r->lock);
    }
    if (!kept) {
        verb_warn_on(r->verb, verb_safe(&arena, account), "%s%s", finding == READER_NOTE ? "note: " : "",
                     verb_safe(&arena, text));
    }
}

static void run_findings_list(struct run *r, const char *name, enum reader_finding finding)
{
    const struct run_finding *all = (const void *)buf_slice(&r->findings).p;
    verb_list(r->verb, name);
    for (size_t i = 0; i < r->findings.len / sizeof(*all); i++) {
        if (all[i].finding == finding) {
            VERB_ROW(r->verb, {"account", .text = all[i].account}, {"message", .text = all[i].text});
        }
    }
}

/* --- the result --- */

void run_give_accounts(struct run *r)
{
    VERB_FIELDS(r->verb, {"accounts", .number = r->selection.n}, {"failed", .number = r->counts.failed});
}

void run_give_messages(struct run *r)
{
    VERB_FIELDS(r->verb, {"added", .number = r->counts.added}, {"updated", .number = r->counts.updated},
                {"removed", .number = r->counts.removed}, {"bytes", .number = r->counts.bytes});
}

enum err run_give_findings(struct run *r)
{
    run_findings_list(r, "problems", READER_PROBLEM);
    run_findings_list(r, "notes", READER_NOTE);
    verb_end(r->verb);
    if (r->counts.failed > 0) {
        return verb_fail_quietly(r->verb, ERR_UNAVAILABLE);
    }
    return OK;
}
