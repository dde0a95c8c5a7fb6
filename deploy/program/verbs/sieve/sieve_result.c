#include <stdio.h>

#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/sieve/sieve_test.h"

#define TRACE_ROWS_MAX 50000
#define TRACE_TEXT_BYTES 1024
#define LABEL_BYTES (SIEVE_NAME_BYTES_MAX + 16)

/* "main", or "global/before". NULL for no script. */
static const char *script_label(const struct sieve_script *script, char room[LABEL_BYTES])
{
    if (script == NULL) {
        return NULL;
    }
    if (script->location == SIEVE_PERSONAL) {
        return script->name;
    }
    snprintf(room, LABEL_BYTES, "global/%s", script->name);
    return room;
}

void verb_sieve_trace_print(void *user, const struct sieve_script *script, uint32_t line, struct slice text)
{
    struct verb_sieve_trace *trace = ((struct script_host *)user)->user;
    char label[LABEL_BYTES];
    char shown[TRACE_TEXT_BYTES] = "(the trace is cut here)";
    if (++trace->rows > TRACE_ROWS_MAX) {
        return;
    }
    if (trace->rows < TRACE_ROWS_MAX) {
        snprintf(shown, sizeof(shown), "%.*s", (int)text.n, (const char *)text.p);
    }
    CTL_ROW(trace->verb, {CTL_TEXT("script", script_label(script, label))}, {CTL_NUMBER("line", line)},
            {CTL_TEXT("text", shown)});
}

/* --- actions --- */

/* An action in words. */
struct deed {
    const char *action;
    const char *target; /* a folder, addresses, or a reason */
    const char *flags;
    const char *note;
    const char *generated;
};

static enum err store_describe(const struct sieve_job *job, const struct sieve_copy *copy, struct deed *d)
{
    struct sieve_mailbox found;
    d->flags = copy->flags;
    if (copy->mailbox == NULL) {
        d->action = "keep";
        return OK;
    }
    d->action = "fileinto";
    d->target = copy->mailbox;
    enum err e = job->host->mailbox(job->host->user, SIEVE_BY_NAME, slice_str(copy->mailbox), &found);
    if (e == ERR_NOTFOUND) {
        d->note = "there is no such folder: the message is kept, and the user is told";
        if (copy->create) {
            d->note = "the folder is created";
        }
        return OK;
    }
    TRY(e);
    d->target = found.name;
    return OK;
}

static enum err generated_describe(struct verb *v, const struct sieve_job *job, const struct sieve_generated *generated,
                                   struct deed *d)
{
    static const char *const kinds[] = {[SIEVE_GENERATED_VACATION] = "vacation",
                                        [SIEVE_GENERATED_NOTIFY] = "notify",
                                        [SIEVE_GENERATED_REFUSAL] = "refusal",
                                        [SIEVE_GENERATED_PROBLEM] = "notice"};
    const char *between = "";
    d->action = kinds[generated->kind];
    d->generated = arena_slice_str(&v->arena, generated->text);
    d->target = "";
    for (uint32_t i = 0; i < generated->n_to && d->target != NULL; i++) {
        d->target = arena_printf(&v->arena, "%s%s%s", d->target, between, generated->to[i]);
        between = " ";
    }
    if (d->generated == NULL || d->target == NULL) {
        return ERR_NOMEM;
    }
    if (generated->once.seconds == 0) {
        return OK;
    }
    enum err e = job->host->dup_record(job->host->user, generated->once.key);
    if (e == OK) {
        d->note = "it is not sent: one has gone there already";
    }
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    return e;
}

static enum err action_describe(struct verb *v, const struct sieve_job *job, const struct sieve_action *a,
                                struct deed *d)
{
    switch (a->kind) {
    case SIEVE_ACTION_STORE:
        return store_describe(job, &a->copy, d);
    case SIEVE_ACTION_GENERATED:
        return generated_describe(v, job, &a->generated, d);
    case SIEVE_ACTION_REDIRECT:
        d->action = "redirect";
        d->target = a->to.address;
        return OK;
    case SIEVE_ACTION_REJECT:
        break;
    }
    d->action = "reject";
    d->target = arena_slice_str(&v->arena, slice_trim(a->reason));
    if (d->target == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static void deed_print(struct verb *v, const struct sieve_action *a, const struct deed *d, const char *header)
{
    char label[LABEL_BYTES];
    CTL_ROW(v, {CTL_TEXT("action", d->action), .before = "action\t"}, {CTL_TEXT("target", d->target)},
            {CTL_TEXT("flags", d->flags)}, {CTL_TEXT("script", script_label(a->script, label))},
            {CTL_NUMBER("line", a->line), .none = a->script == NULL}, {CTL_TEXT("note", d->note)},
            {CTL_TEXT("header", header), .only = CTL_JSON, .optional = true},
            {CTL_TEXT("letter", d->generated), .only = CTL_JSON, .optional = true});
}

static enum err action_print(struct verb *v, const struct sieve_job *job, const struct sieve_action *a)
{
    struct deed d = {.action = NULL};
    const char *header = NULL;
    TRY(action_describe(v, job, a, &d));
    bool passes_on = a->kind == SIEVE_ACTION_STORE || a->kind == SIEVE_ACTION_REDIRECT;
    if (passes_on && a->header.p != job->message->header.p) {
        header = arena_slice_str(&v->arena, a->header);
    }
    if (d.note == NULL && header != NULL) {
        d.note = "with a changed header";
    }
    if (d.note == NULL && a->script == NULL) {
        d.note = "the implicit keep";
    }
    deed_print(v, a, &d, header);
    return OK;
}

static void run_problem_print(struct verb *v, const struct sieve_result *result)
{
    char label[LABEL_BYTES];
    ctl_out_list(v, "problems");
    if (result->failed != NULL) {
        CTL_ROW(v, {CTL_TEXT("script", script_label(result->failed, label)), .before = "problem\t"},
                {CTL_NUMBER("line", result->problem.line)}, {CTL_TEXT("problem", result->problem.text)});
    }
    ctl_out_end(v);
}

enum err verb_sieve_result_print(struct verb *v, const struct sieve_job *job, const struct sieve_result *result)
{
    static const struct sieve_action of_no_script;
    bool discarded = true;
    ctl_out_list(v, "actions");
    for (uint32_t i = 0; i < result->n_actions; i++) {
        TRY(action_print(v, job, &result->actions[i]));
        discarded = discarded && result->actions[i].kind == SIEVE_ACTION_GENERATED;
    }
    if (discarded) {
        deed_print(v, &of_no_script, &(struct deed){.action = "discard", .note = "nothing keeps the message"}, NULL);
    }
    ctl_out_end(v);
    run_problem_print(v, result);
    return OK;
}
