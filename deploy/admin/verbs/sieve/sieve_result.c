#include <stdio.h>

#include "deploy/admin/verbs/sieve/sieve_test.h"

#define TRACE_ROWS_MAX 50000
#define TRACE_TEXT_BYTES 1024
#define LABEL_BYTES (SIEVE_NAME_BYTES_MAX + 16)

static const struct verb_cell trace_cells[] = {
    {"script", CELL_TEXT, "Name of the Sieve script. The name of a global script begins with `global/`."},
    {"line", CELL_NUMBER, "Line number in the script."},
    {"text", CELL_TEXT, "Description of what the script did at this line."},
    {NULL},
};

static const struct verb_cell action_cells[] = {
    {"action", CELL_TEXT,
     "Type of the Sieve action: `keep`, `fileinto`, `redirect`, `reject` or `discard`. If the script generates a "
     "message, such as a vacation reply, this is the type of that message.",
     .before = "action\t"},
    {"target", CELL_TEXT, "Argument of the action: a folder, addresses, or a reason."},
    {"flags", CELL_TEXT, "IMAP flags with which the message would be stored."},
    {"script", CELL_TEXT, "Name of the script that requested the action."},
    {"line", CELL_NUMBER, "Number of the script line that requested the action."},
    {"note", CELL_TEXT, "Additional information about the action."},
    {"header", CELL_TEXT, "Header of the message, if a script has changed it.", .only = FORM_JSON, .optional = true},
    {"letter", CELL_TEXT, "Text of the message that the script generated.", .only = FORM_JSON, .optional = true},
    {NULL},
};

static const struct verb_cell problem_cells[] = {
    {"script", CELL_TEXT, "Name of the script that failed.", .before = "problem\t"},
    {"line", CELL_NUMBER, "Number of the script line at which the error occurred."},
    {"problem", CELL_TEXT, "Description of the error."},
    {NULL},
};

const struct verb_cell verb_sieve_test_fields[] = {
    {"from", CELL_TEXT, "Envelope sender that was used for the test."},
    {"to", CELL_TEXT, "Envelope recipient that was used for the test."},
    {"trace", CELL_LIST, "Steps that the scripts executed, in order.", trace_cells},
    {"actions", CELL_LIST, "Actions that a real delivery would perform.", action_cells},
    {"problems", CELL_LIST, "The error that stopped the Sieve test. The list is empty if there was no error.",
     problem_cells},
    {NULL},
};

/* "main", or "global/before". NULL for no script. */
static const char *script_label(const struct sieve_script *script, char room[LABEL_BYTES])
{
    if (script == NULL) {
        return NULL;
    }
    if (script->location == SIEVE_PERSONAL) {
        return script->name;
    }
    if (script->location == SIEVE_VACATION) {
        return "(vacation)";
    }
    snprintf(room, LABEL_BYTES, "global/%s", script->name);
    return room;
}

void verb_sieve_trace_row(void *user, const struct sieve_script *script, uint32_t line, struct slice text)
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
    VERB_ROW(trace->verb, {"script", .text = script_label(script, label)}, {"line", .number = line},
             {"text", .text = shown});
}

/* --- actions --- */

/* An action in words. */
struct description {
    const char *action;
    const char *target; /* a folder, addresses, or a reason */
    const char *flags;
    const char *note;
    const char *generated;
};

static enum err store_describe(const struct sieve_job *job, const struct sieve_copy *copy, struct description *d)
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
                                   struct description *d)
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
        d->note = "not sent, because such a message was already sent to this address";
    }
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    return e;
}

static enum err action_describe(struct verb *v, const struct sieve_job *job, const struct sieve_action *a,
                                struct description *d)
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
    TRY_ALLOC(d->target);
    return OK;
}

static void action_row(struct verb *v, const struct sieve_action *a, const struct description *d, const char *header)
{
    char label[LABEL_BYTES];
    VERB_ROW(v, {"action", .text = d->action}, {"target", .text = d->target}, {"flags", .text = d->flags},
             {"script", .text = script_label(a->script, label)}, {"line", .number = a->line, .none = a->script == NULL},
             {"note", .text = d->note}, {"header", .text = header}, {"letter", .text = d->generated});
}

static enum err action_give(struct verb *v, const struct sieve_job *job, const struct sieve_action *a)
{
    struct description d = {.action = NULL};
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
    action_row(v, a, &d, header);
    return OK;
}

enum err verb_sieve_result_give(struct verb *v, const struct sieve_job *job, const struct sieve_result *result)
{
    static const struct sieve_action of_no_script;
    char label[LABEL_BYTES];
    bool discarded = true;
    verb_list(v, "actions");
    for (uint32_t i = 0; i < result->n_actions; i++) {
        TRY(action_give(v, job, &result->actions[i]));
        discarded = discarded && result->actions[i].kind == SIEVE_ACTION_GENERATED;
    }
    if (discarded) {
        action_row(v, &of_no_script, &(struct description){.action = "discard", .note = "nothing keeps the message"},
                   NULL);
    }
    verb_list(v, "problems");
    if (result->failed != NULL) {
        VERB_ROW(v, {"script", .text = script_label(result->failed, label)}, {"line", .number = result->problem.line},
                 {"problem", .text = result->problem.text});
    }
    return OK;
}
