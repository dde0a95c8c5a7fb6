/* Runs the operations of a program. Only loops and included scripts take frames of the C stack. */
#include "frontend/sieve/engine/sieve_compiler.h"
#include "frontend/sieve/engine/sieve_machine.h"
#include "frontend/sieve/engine/sieve_program.h"
#include "frontend/sieve/sieve_problem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define DEPTH_MAX 20
#define STEPS_OF_AN_OPERATION 10
#define STEPS_OF_A_CALL 100
#define STEPS_OF_A_TRACED_CALL 20000

static const char *error_in_words(const struct sieve_machine *machine, enum err err)
{
    if (err == ERR_LIMIT && machine->eval.budget.steps == 0) {
        return "the script takes too long for this message";
    }
    if (err == ERR_LIMIT && machine->asked_too_much) {
        return "the script looks up too many things for this message";
    }
    if (err == ERR_LIMIT || err == ERR_NOMEM) {
        return "the script needs too much memory for this message";
    }
    if (err == ERR_CORRUPT) {
        return "the compiled script is damaged: store the script again";
    }
    return err_text(err);
}

void sieve_eval_locate_error(struct sieve_machine *machine, uint32_t line, uint32_t column, enum err err)
{
    if (machine->failed != NULL) {
        return;
    }
    machine->failed = machine->eval.script;
    if (err != ERR_INVAL || machine->problem.text[0] == '\0') {
        enum err same = sieve_problem_set(&machine->problem, u32_max(line, 1), u32_max(column, 1), "%s",
                                          error_in_words(machine, err));
        (void)same;
    }
}

/* --- one call --- */

static const struct sieve_command *command_by_name(struct sieve_machine *machine, struct slice name)
{
    if (name.n == 0) {
        return NULL;
    }
    const struct sieve_command **known = &machine->known[(name.p[0] + 3 * name.n) % SIEVE_KNOWN_COMMANDS];
    if (*known == NULL || !slice_eq_str(name, (*known)->name)) {
        *known = sieve_command_find(machine->dialect, name);
    }
    return *known;
}

static enum sieve_operation operation_of(const struct sieve_command *command)
{
    if (command->test != NULL) {
        return SIEVE_OP_TEST;
    }
    if (command->block != SIEVE_NO_BLOCK) {
        return SIEVE_OP_BLOCK;
    }
    return SIEVE_OP_COMMAND;
}

static enum err call_load(struct reader *code, uint8_t operation, struct sieve_read_call *io)
{
    struct sieve_call *call = &io->call;
    struct sieve_machine *machine = sieve_machine_of(call);
    TRY(sieve_program_read_call(code, io));
    if (operation == SIEVE_OP_BLOCK) {
        call->block = reader_bytes(code, reader_le32(code));
    }
    call->command = command_by_name(machine, io->name);
    if (code->failed || call->command == NULL || operation_of(call->command) != operation ||
        io->needs >> SIEVE_EXT_COUNT != 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    uint64_t lacking = io->needs & ~machine->frame->extensions;
    if (lacking != 0) {
        return sieve_fail(call, "\"%s\" needs the extension \"%s\", which no ihave test has enabled yet",
                          call->command->name, sieve_extension_name((enum sieve_extension)__builtin_ctzll(lacking)));
    }
    if (call->command->delivery_only && call->eval->facts->occasion == SIEVE_AT_IMAP_EVENT) {
        return sieve_fail(call, "\"%s\" cannot be used at an IMAP event", call->command->name);
    }
    if (call->eval->host->trace != NULL) {
        TRY(sieve_charge(call, STEPS_OF_A_TRACED_CALL));
    }
    return sieve_charge(call, STEPS_OF_A_CALL);
}

/* Why a command that answers the sender is passed over, or NULL. */
static const char *reason_to_pass(const struct sieve_call *call)
{
    enum sieve_effect effect = call->command->effect;
    if ((effect == SIEVE_ANSWERS || effect == SIEVE_REFUSES) && call->eval->facts->occasion == SIEVE_AT_IMAP_FILTER) {
        return "the message was delivered earlier";
    }
    if (effect == SIEVE_ANSWERS && sieve_machine_of(call)->answered_before) {
        return "an earlier script has done the same";
    }
    return NULL;
}

static enum err call_perform(struct sieve_call *call, bool *io_truth)
{
    if (call->command->test != NULL) {
        *io_truth = false;
        TRY(call->command->test(call, io_truth));
        sieve_trace_test(call, *io_truth);
        return OK;
    }
    sieve_trace_command(call);
    const char *reason = reason_to_pass(call);
    if (reason != NULL) {
        sieve_trace(call, "this is skipped, since %s", reason);
        return OK;
    }
    TRY(sieve_effect_record(call));
    if (call->command->effect != SIEVE_NO_EFFECT || call->command->reads_header) {
        TRY(sieve_header_settle(call->eval));
    }
    return call->command->run(call);
}

static enum err eval_call(struct sieve_machine *machine, struct reader *code, uint8_t operation,
                          const struct sieve_call *outer, bool *io_truth)
{
    SCOPED_ARENA(scratch, SIEVE_ARENA_BYTES);
    struct sieve_compare compare = {.matcher = NULL};
    struct sieve_read_call read;
    read.call = (struct sieve_call){.eval = &machine->eval, .outer = outer, .scratch = &scratch, .compare = &compare};
    enum err err = call_load(code, operation, &read);
    if (err == OK) {
        err = call_perform(&read.call, io_truth);
    }
    sieve_matcher_free(&compare.matcher);
    if (err != OK) {
        sieve_eval_locate_error(machine, read.call.line, read.call.column, err);
        return err;
    }
    return machine->host_error;
}

/* --- blocks --- */

static enum err eval_operation(struct sieve_machine *machine, struct reader *code, const struct sieve_call *outer,
                               bool *io_truth)
{
    uint8_t operation = reader_u8(code);
    if (operation == SIEVE_OP_COMMAND || operation == SIEVE_OP_TEST || operation == SIEVE_OP_BLOCK) {
        return eval_call(machine, code, operation, outer, io_truth);
    }
    TRY(sieve_budget_spend(&machine->eval.budget, STEPS_OF_AN_OPERATION));
    if (operation == SIEVE_OP_NOT) {
        *io_truth = !*io_truth;
        return OK;
    }
    uint32_t distance = reader_le32(code);
    if (code->failed || operation < SIEVE_OP_JUMP || operation > SIEVE_OP_JUMP_IF_FALSE ||
        distance > reader_left(code)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (operation == SIEVE_OP_JUMP || *io_truth == (operation == SIEVE_OP_JUMP_IF_TRUE)) {
        code->p += distance;
    }
    return OK;
}

static enum err eval_operations(struct sieve_machine *machine, struct slice operations, const struct sieve_call *outer)
{
    struct reader code = reader_make(operations);
    bool truth = false;
    while (machine->flow == SIEVE_GO_ON && reader_left(&code) > 0) {
        TRY(eval_operation(machine, &code, outer, &truth));
    }
    return OK;
}

static enum err eval_nested(struct sieve_machine *machine, struct slice operations, const struct sieve_call *outer)
{
    TRY(sieve_budget_spend(&machine->eval.budget, STEPS_OF_A_CALL));
    machine->depth++;
    enum err err = eval_operations(machine, operations, outer);
    machine->depth--;
    return err;
}

static enum err depth_check(const struct sieve_call *call)
{
    if (call != NULL && sieve_machine_of(call)->depth >= DEPTH_MAX) {
        return sieve_fail(call, "loops and included scripts are nested more than %d deep", DEPTH_MAX);
    }
    return OK;
}

enum err sieve_block_run(struct sieve_call *call, bool *out_go_on)
{
    struct sieve_machine *machine = sieve_machine_of(call);
    TRY(depth_check(call));
    TRY(eval_nested(machine, call->block, call));
    *out_go_on = machine->flow == SIEVE_GO_ON;
    if (machine->flow == SIEVE_LEAVE && machine->leaving == call) {
        machine->flow = SIEVE_GO_ON;
    }
    return OK;
}

void sieve_block_leave(struct sieve_call *call, const struct sieve_call *outer)
{
    sieve_machine_of(call)->flow = SIEVE_LEAVE;
    sieve_machine_of(call)->leaving = outer;
}

/* --- scripts --- */

static enum err eval_frame(struct sieve_machine *machine, struct sieve_frame *frame, const struct sieve_call *include)
{
    struct slice program = frame->script->program;
    if (!sieve_program_is_current(program)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    frame->extensions = sieve_program_required(program);
    uint64_t forbidden = frame->extensions & SIEVE_EXTENSIONS_THAT_ANSWER;
    if (forbidden != 0 && machine->eval.facts->occasion == SIEVE_AT_IMAP_EVENT) {
        return sieve_problem_set(&machine->problem, 1, 1, "the extension \"%s\" cannot be used at an IMAP event",
                                 sieve_extension_name((enum sieve_extension)__builtin_ctzll(forbidden)));
    }
    return eval_nested(machine, slice_sub(program, SIEVE_PROGRAM_HEAD_BYTES, program.n), include);
}

enum err sieve_eval_script(struct sieve_machine *machine, const struct sieve_script *script,
                           const struct sieve_call *include)
{
    TRY(depth_check(include));
    struct sieve_frame *includer = machine->frame;
    struct sieve_frame frame = {.includer = includer, .script = script};
    size_t room_bytes = SIEVE_SCOPE_BYTES_MAX;
    if (includer != NULL) {
        room_bytes = includer->variables.arena.limit_bytes - includer->variables.arena.used_bytes;
    }
    arena_init(&frame.variables.arena, room_bytes);
    machine->frame = &frame;
    machine->eval.script = script;
    enum err err = eval_frame(machine, &frame, include);
    if (err != OK) {
        sieve_eval_locate_error(machine, 1, 1, err);
    }
    arena_fini(&frame.variables.arena);
    machine->frame = includer;
    if (includer != NULL) {
        machine->eval.script = includer->script;
    }
    if (machine->flow == SIEVE_RETURN) {
        machine->flow = SIEVE_GO_ON;
    }
    return err;
}
