/* The accessors by which a command reads its call. */
#include "frontend/sieve/engine/sieve_compiler.h"
#include "frontend/sieve/engine/sieve_machine.h"
#include "frontend/sieve/mail/mail.h"
#include "frontend/sieve/sieve_problem.h"
#include "proto/base/minmax.h"

struct sieve_command_state {
    struct sieve_command_state *next;
    const struct sieve_state_kind *kind;
    void *state;
};

static const struct sieve_command *command_in_table(const struct sieve_command *const *table, struct slice name)
{
    for (size_t i = 0; name.n > 0 && table[i] != NULL; i++) {
        if ((uint8_t)table[i]->name[0] == ascii_lower(name.p[0]) && slice_ieq_str(name, table[i]->name)) {
            return table[i];
        }
    }
    return NULL;
}

const struct sieve_command *sieve_command_find(const struct sieve_dialect *dialect, struct slice name)
{
    const struct sieve_command *command = command_in_table(sieve_command_table, name);
    if (command == NULL && dialect != NULL) {
        return command_in_table(dialect->commands, name);
    }
    return command;
}

enum sieve_extension sieve_dialect_extension(const struct sieve_dialect *dialect, struct slice name)
{
    if (dialect != NULL && slice_eq_str(name, dialect->extension)) {
        return SIEVE_EXT_DIALECT;
    }
    return sieve_extension_find(name);
}

const struct sieve_argument *sieve_tag(const struct sieve_call *call, const char *name)
{
    for (uint32_t i = 0; i < call->n_tags; i++) {
        struct slice given = call->tags[i].name;
        if (given.n > 0 && given.p[0] == (uint8_t)name[0] && slice_eq_str(given, name)) {
            return &call->tags[i].value;
        }
    }
    return NULL;
}

bool sieve_has_tag(const struct sieve_call *call, const char *name)
{
    return sieve_tag(call, name) != NULL;
}

bool sieve_is_constant(const struct sieve_argument *argument, uint32_t index)
{
    return argument->places == NULL || argument->places[index].constant;
}

bool sieve_has_extension(const struct sieve_call *call, enum sieve_extension extension)
{
    if (call->compiler != NULL) {
        return ((call->compiler->required | call->compiler->probed) & SIEVE_EXTENSION_BIT(extension)) != 0;
    }
    return (sieve_machine_of(call)->frame->extensions & SIEVE_EXTENSION_BIT(extension)) != 0;
}

static struct sieve_problem *problem_of_call(const struct sieve_call *call)
{
    if (call->compiler != NULL) {
        return call->compiler->problem;
    }
    return &sieve_machine_of(call)->problem;
}

enum err sieve_fail(const struct sieve_call *call, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    enum err err = sieve_problem_vset(problem_of_call(call), call->line, call->column, format, arguments);
    va_end(arguments);
    return err;
}

enum err sieve_fail_at(const struct sieve_call *call, const struct sieve_argument *argument, uint32_t index,
                       const char *format, ...)
{
    struct sieve_place place = {.line = call->line, .column = call->column};
    if (argument != NULL && argument->places != NULL) {
        place = argument->places[index];
    }
    va_list arguments;
    va_start(arguments, format);
    enum err err = sieve_problem_vset(problem_of_call(call), place.line, place.column, format, arguments);
    va_end(arguments);
    return err;
}

int sieve_shown_bytes(struct slice s)
{
    size_t n = size_min(s.n, SIEVE_SHOWN_BYTES_MAX);
    while (n > 0 && n < s.n && (s.p[n] & 0xc0) == 0x80) {
        n--;
    }
    return (int)n;
}

const char *sieve_shown_start(struct slice s)
{
    if (s.n == 0) {
        return "";
    }
    return (const char *)s.p;
}

enum err sieve_charge(struct sieve_call *call, uint64_t steps)
{
    if (call->eval == NULL) {
        return OK;
    }
    return sieve_budget_spend(&call->eval->budget, steps);
}

enum err sieve_text_keep(struct sieve_call *call, struct slice text, const char **out)
{
    const char *copy = arena_slice_str(call->eval->arena, text);
    TRY_ALLOC(copy);
    *out = copy;
    return OK;
}

void *sieve_state(struct sieve_call *call, const struct sieve_state_kind *kind)
{
    struct sieve_machine *machine = sieve_machine_of(call);
    for (const struct sieve_command_state *entry = machine->states; entry != NULL; entry = entry->next) {
        if (entry->kind == kind) {
            return entry->state;
        }
    }
    struct sieve_command_state *entry = arena_alloc(call->eval->arena, sizeof(*entry));
    void *state = arena_zalloc(call->eval->arena, kind->bytes);
    if (entry == NULL || state == NULL) {
        return NULL;
    }
    *entry = (struct sieve_command_state){.next = machine->states, .kind = kind, .state = state};
    machine->states = entry;
    return state;
}

enum err sieve_header_settle(struct sieve_eval *eval)
{
    if (eval->edited != NULL) {
        TRY(sieve_mail_header(eval->edited, &eval->header));
        eval->edited = NULL;
    }
    return OK;
}

void sieve_states_fini(struct sieve_machine *machine)
{
    for (const struct sieve_command_state *entry = machine->states; entry != NULL; entry = entry->next) {
        if (entry->kind->fini != NULL) {
            entry->kind->fini(entry->state);
        }
    }
    machine->states = NULL;
}
