#include "frontend/sieve/engine/sieve_variables.h"

#include "frontend/sieve/engine/sieve_machine.h"
#include "frontend/sieve/engine/sieve_string.h"
#include "proto/base/minmax.h"

#define BUCKETS 64
#define STEPS_OF_A_LOOKUP 40
#define STEPS_OF_A_CANDIDATE 8

struct sieve_variable {
    struct sieve_variable *next; /* in its bucket */
    struct slice name;
    bool is_global; /* the value is that of the global variable with this name */
    uint8_t *value;
    size_t bytes;
    size_t room_bytes;
};

struct slice sieve_variable_cut(struct slice value)
{
    size_t n = size_min(value.n, SIEVE_VARIABLE_BYTES_MAX);
    for (int back = 0; back < 3 && n < value.n && (value.p[n] & 0xc0) == 0x80; back++) {
        n--;
    }
    return slice_sub(value, 0, n);
}

static size_t bucket_of_name(struct slice name)
{
    size_t hash = 0;
    for (size_t i = 0; i < name.n; i++) {
        hash = hash * 31 + ascii_lower(name.p[i]);
    }
    return hash % BUCKETS;
}

/* A script can choose names that share a bucket, so it pays for each candidate. The next charge notices the debt. */
static struct sieve_variable *scope_find(struct sieve_call *call, const struct sieve_scope *scope, struct slice name)
{
    if (scope->buckets == NULL) {
        return NULL;
    }
    struct sieve_budget *budget = &call->eval->budget;
    for (struct sieve_variable *v = scope->buckets[bucket_of_name(name)]; v != NULL; v = v->next) {
        budget->steps = u64_minus(budget->steps, STEPS_OF_A_CANDIDATE + name.n);
        if (slice_ieq(v->name, name)) {
            return v;
        }
    }
    return NULL;
}

static enum err scope_add(struct sieve_call *call, struct sieve_scope *scope, struct slice name,
                          struct sieve_variable **out)
{
    if (scope->n_variables == SIEVE_VARIABLES_MAX) {
        return sieve_fail(call, "a script may have %d variables at most", SIEVE_VARIABLES_MAX);
    }
    if (scope->buckets == NULL) {
        scope->buckets = arena_calloc(&scope->arena, BUCKETS, sizeof(struct sieve_variable *));
    }
    struct sieve_variable *variable = arena_zalloc(&scope->arena, sizeof(*variable));
    const char *copy = arena_slice_str(&scope->arena, name);
    if (scope->buckets == NULL || variable == NULL || copy == NULL) {
        return ERR_NOMEM;
    }
    struct sieve_variable **bucket = &scope->buckets[bucket_of_name(name)];
    variable->name = slice_make(copy, name.n);
    variable->next = *bucket;
    *bucket = variable;
    scope->n_variables++;
    *out = variable;
    return OK;
}

/* The variable, or NULL, and the scope that it belongs to. */
static struct sieve_variable *variable_find(struct sieve_call *call, const struct sieve_variable_name *name,
                                            struct sieve_scope **out_scope)
{
    struct sieve_machine *machine = sieve_machine_of(call);
    if (name->prefix.n == 0) {
        *out_scope = &machine->frame->variables;
        struct sieve_variable *local = scope_find(call, *out_scope, name->name);
        if (local == NULL || !local->is_global) {
            return local;
        }
    }
    *out_scope = &machine->globals;
    return scope_find(call, *out_scope, name->name);
}

/* The room doubles, so a variable that is set often takes no more than twice its longest value from the arena. */
static enum err variable_fill(struct sieve_call *call, struct sieve_scope *scope, struct sieve_variable *variable,
                              struct slice value)
{
    value = sieve_variable_cut(value);
    TRY(sieve_charge(call, STEPS_OF_A_LOOKUP + value.n));
    if (value.n > variable->room_bytes) {
        size_t room_bytes = size_min(size_max(value.n, 2 * variable->room_bytes), SIEVE_VARIABLE_BYTES_MAX);
        uint8_t *room = arena_alloc(&scope->arena, room_bytes);
        TRY_ALLOC(room);
        variable->value = room;
        variable->room_bytes = room_bytes;
    }
    if (value.n > 0) {
        memmove(variable->value, value.p, value.n);
    }
    variable->bytes = value.n;
    return OK;
}

enum err sieve_variable_store(struct sieve_call *call, struct slice name, struct slice value)
{
    struct sieve_variable_name parsed;
    if (name.n > 2 * SIEVE_VARIABLE_NAME_BYTES_MAX || !sieve_variable_name_parse(name, &parsed)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    struct sieve_scope *scope;
    struct sieve_variable *variable = variable_find(call, &parsed, &scope);
    if (variable == NULL) {
        TRY(scope_add(call, scope, parsed.name, &variable));
    }
    return variable_fill(call, scope, variable, value);
}

enum err sieve_variable_make_global(struct sieve_call *call, struct slice name)
{
    struct sieve_scope *scope = &sieve_machine_of(call)->frame->variables;
    TRY(sieve_charge(call, STEPS_OF_A_LOOKUP + name.n));
    struct sieve_variable *variable = scope_find(call, scope, name);
    if (variable == NULL) {
        TRY(scope_add(call, scope, name, &variable));
        variable->is_global = true;
    }
    if (!variable->is_global) {
        return sieve_fail(call, "the variable \"%.*s\" was set before it was declared global", SIEVE_SHOWN(name));
    }
    return OK;
}

enum err sieve_variables_capture(struct sieve_call *call, const struct sieve_captures *captures)
{
    struct sieve_scope *scope = &sieve_machine_of(call)->frame->variables;
    if (captures->n == 0) {
        return OK;
    }
    if (scope->matches == NULL) {
        scope->matches = arena_calloc(&scope->arena, SIEVE_CAPTURES_MAX, sizeof(*scope->matches));
    }
    TRY_ALLOC(scope->matches);
    for (uint32_t i = 0; i < captures->n; i++) {
        TRY(variable_fill(call, scope, &scope->matches[i], captures->at[i]));
    }
    scope->n_matches = captures->n;
    return OK;
}

static struct slice variable_value(struct sieve_call *call, const struct sieve_variable_name *name)
{
    struct sieve_machine *machine = sieve_machine_of(call);
    struct sieve_scope *scope = &machine->frame->variables;
    const struct sieve_dialect *dialect = machine->dialect;
    if (dialect != NULL && dialect->prefix != NULL && slice_ieq_str(name->prefix, dialect->prefix)) {
        return dialect->variable(call, name->name);
    }
    const struct sieve_variable *variable = NULL;
    uint64_t number;
    if (!name->is_number) {
        variable = variable_find(call, name, &scope);
    } else if (slice_u64(name->name, &number) == OK && number < scope->n_matches) {
        variable = &scope->matches[number];
    }
    if (variable == NULL || variable->bytes == 0) {
        return slice_str("");
    }
    return slice_make(variable->value, variable->bytes);
}

struct slice sieve_variable_get(struct sieve_call *call, struct slice name)
{
    struct sieve_variable_name parsed;
    if (!sieve_variable_name_parse(name, &parsed)) {
        return slice_str("");
    }
    return variable_value(call, &parsed);
}

static enum err expand_into(struct sieve_call *call, struct slice text, struct buf *out)
{
    struct slice before;
    struct sieve_variable_name name;
    TRY(sieve_charge(call, 2 * text.n));
    while (sieve_string_next_variable(&text, &before, &name)) {
        struct slice value = variable_value(call, &name);
        TRY(sieve_charge(call, STEPS_OF_A_LOOKUP + value.n));
        TRY(buf_append_slice(out, before));
        TRY(buf_append_slice(out, value));
    }
    return buf_append_slice(out, text);
}

enum err sieve_variables_expand(struct sieve_call *call, struct slice text, struct slice *out)
{
    struct buf *expanded = &sieve_machine_of(call)->expanded;
    buf_reset(expanded);
    TRY(expand_into(call, text, expanded));
    const char *copy = arena_slice_str(call->scratch, buf_slice(expanded));
    TRY_ALLOC(copy);
    *out = slice_make(copy, expanded->len);
    return OK;
}
