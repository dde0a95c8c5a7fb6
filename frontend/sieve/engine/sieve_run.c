/* The chain of scripts, and the implicit keep (RFC 5228, 2.10.2). */
#include "frontend/sieve/engine/sieve_flags.h"
#include "frontend/sieve/engine/sieve_machine.h"
#include "proto/base/scope.h"

#define EXPANDED_BYTES_MAX (2 * SIEVE_SCRIPT_BYTES_MAX)
#define HEADER_BYTES_PER_BUDGET (256 * 1024)

static void sieve_machine_fini(struct sieve_machine *machine)
{
    sieve_states_fini(machine);
    arena_fini(&machine->globals.arena);
    buf_fini(&machine->expanded);
    buf_fini(&machine->flags);
}

/* Turns an explicit keep back into the implicit one, on which the next script decides. */
static void keep_pass_on(struct sieve_decision *decision)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < decision->n_actions; i++) {
        const struct sieve_action *action = &decision->actions[i];
        if (action->kind == SIEVE_ACTION_STORE && action->copy.mailbox == NULL) {
            decision->keeps = true;
            decision->kept_flags = action->copy.flags;
        } else {
            decision->actions[n++] = *action;
        }
    }
    decision->n_actions = n;
}

static void effects_carry_over(struct sieve_machine *machine)
{
    const struct sieve_decision *decision = &machine->decision;
    bool delivers = false;
    for (uint32_t i = 0; i < decision->n_actions; i++) {
        delivers |= decision->actions[i].kind != SIEVE_ACTION_GENERATED;
    }
    if (!delivers) {
        machine->effects[SIEVE_DELIVERS] = NULL;
    }
    machine->answered_before = machine->answered_before || machine->effects[SIEVE_ANSWERS] != NULL;
}

static enum err chain_link_run(struct sieve_machine *machine, const struct sieve_script *script)
{
    machine->eval.script = script;
    machine->flow = SIEVE_GO_ON;
    machine->included = NULL;
    arena_fini(&machine->globals.arena);
    machine->globals = (struct sieve_scope){.arena = {.limit_bytes = SIEVE_SCOPE_BYTES_MAX}};
    effects_carry_over(machine);
    TRY(sieve_decision_fork(&machine->decision, machine->eval.arena));
    TRY(sieve_flags_begin(machine));
    TRY(sieve_eval_script(machine, script, NULL));
    TRY(sieve_header_settle(&machine->eval));
    return sieve_flags_now(machine, &machine->decision.kept_flags);
}

/* Later scripts go on as if the owner's vacation setting had not run, except that they send no second reply. */
static enum err vacation_link_run(struct sieve_machine *machine, const struct sieve_script *script)
{
    const struct sieve_decision before = machine->decision;
    const struct sieve_command *answered = machine->effects[SIEVE_ANSWERS];
    enum err err = chain_link_run(machine, script);
    TRY(machine->host_error);
    machine->effects[SIEVE_ANSWERS] = answered;
    machine->decision.kept_flags = before.kept_flags;
    machine->answered_before = machine->answered_before || err == OK;
    if (err != OK) {
        machine->decision = before;
        machine->failed = NULL;
        machine->problem = (struct sieve_problem){.line = 0};
    }
    return OK;
}

enum err sieve_owners_script_enter(struct sieve_eval *eval)
{
    if (!eval->in_owners_script && !eval->owner_added_fields) {
        TRY(sieve_header_settle(eval));
        eval->header_before_owner = eval->header;
    }
    eval->in_owners_script = true;
    return OK;
}

static enum err link_run(struct sieve_machine *machine, const struct sieve_script *script)
{
    machine->eval.in_owners_script = false;
    if (script->location == SIEVE_PERSONAL) {
        TRY(sieve_owners_script_enter(&machine->eval));
    }
    if (script->location == SIEVE_VACATION) {
        return vacation_link_run(machine, script);
    }
    return chain_link_run(machine, script);
}

static void chain_run(struct sieve_machine *machine)
{
    const struct sieve_job *job = machine->job;
    for (uint32_t i = 0; i < job->n_scripts && machine->decision.keeps; i++) {
        struct sieve_decision before = machine->decision;
        struct slice header = machine->eval.header;
        enum err err = link_run(machine, &job->scripts[i]);
        if (err != OK) {
            sieve_eval_locate_error(machine, 1, 1, err);
            machine->decision = before;
            machine->eval.header = header;
            return;
        }
        if (i + 1 < job->n_scripts) {
            keep_pass_on(&machine->decision);
        }
    }
}

static void result_of_decision(const struct sieve_machine *machine, const struct sieve_decision *decision,
                               struct sieve_result *out)
{
    *out = (struct sieve_result){.actions = decision->actions,
                                 .n_actions = decision->n_actions,
                                 .dup_records = decision->dup_records,
                                 .n_dup_records = decision->n_dup_records};
    if (!decision->keeps) {
        return;
    }
    struct sieve_action *keep = &out->actions[out->n_actions++];
    *keep = (struct sieve_action){.kind = SIEVE_ACTION_STORE,
                                  .header = machine->eval.header,
                                  .copy = {.special_use = "", .flags = decision->kept_flags}};
    if (machine->eval.facts->occasion == SIEVE_AT_IMAP_EVENT) {
        keep->header = machine->message.header; /* RFC 6785, 3.1 */
    }
}

/* The steps for the body are added as it is read (mail/mail_internal.h). */
static uint64_t steps_of(const struct sieve_job *job)
{
    return job->limits->steps * (1 + job->message->header.n / HEADER_BYTES_PER_BUDGET);
}

enum err sieve_dialect_run(const struct sieve_dialect *dialect, const struct sieve_job *job, struct arena *arena,
                           struct sieve_result *out)
{
    SCOPED(sieve_machine_fini)
    struct sieve_machine machine = {.eval = {.facts = job->facts,
                                             .limits = job->limits,
                                             .arena = arena,
                                             .budget = {.steps = steps_of(job), .pause = job->host->pause}},
                                    .job = job,
                                    .dialect = dialect};
    buf_init(&machine.expanded, EXPANDED_BYTES_MAX);
    buf_init(&machine.flags, SIEVE_VARIABLE_BYTES_MAX);
    sieve_host_wrap(&machine);
    TRY(sieve_decision_init(&machine.decision, arena));
    chain_run(&machine);
    TRY(machine.host_error);
    result_of_decision(&machine, &machine.decision, out);
    if (machine.failed != NULL) {
        out->failed = machine.failed;
        out->problem = machine.problem;
    }
    return OK;
}

enum err sieve_run(const struct sieve_job *job, struct arena *arena, struct sieve_result *out)
{
    return sieve_dialect_run(NULL, job, arena, out);
}

void *sieve_dialect_user(const struct sieve_call *call)
{
    return sieve_machine_of(call)->dialect->user;
}

enum err sieve_dialect_result(struct sieve_call *call, struct sieve_result *out)
{
    struct sieve_machine *machine = sieve_machine_of(call);
    struct sieve_decision so_far = machine->decision;
    TRY(sieve_header_settle(call->eval));
    TRY(sieve_decision_fork(&so_far, call->eval->arena));
    TRY(sieve_flags_now(machine, &so_far.kept_flags));
    result_of_decision(machine, &so_far, out);
    return OK;
}

void sieve_dialect_restart(struct sieve_call *call)
{
    struct sieve_machine *machine = sieve_machine_of(call);
    sieve_states_fini(machine);
    sieve_host_wrap(machine);
    memset(machine->effects, 0, sizeof(machine->effects));
    machine->answered_before = false;
    machine->decision.n_actions = 0;
    machine->decision.n_dup_records = 0;
    machine->decision.keeps = true;
}
