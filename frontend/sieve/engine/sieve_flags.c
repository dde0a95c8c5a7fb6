#include "frontend/sieve/engine/sieve_flags.h"

#include "proto/base/scope.h"

#define KEYWORD_BYTES_MAX 255
#define STEPS_OF_A_BYTE 3
#define STEPS_OF_A_FLAG 50

bool sieve_flags_next(struct slice *io_rest, struct slice *out)
{
    while (io_rest->n > 0) {
        *out = slice_sub(*io_rest, 0, slice_find(*io_rest, ' '));
        *io_rest = slice_sub(*io_rest, out->n + 1, io_rest->n);
        if (out->n > 0) {
            return true;
        }
    }
    return false;
}

bool sieve_is_atom(struct slice text)
{
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] <= ' ' || text.p[i] >= 0x7f || strchr("(){%*\"\\]", text.p[i]) != NULL) {
            return false;
        }
    }
    return text.n > 0 && text.n <= KEYWORD_BYTES_MAX;
}

/* The flag as it is stored. Empty if a script cannot set it, as \Recent (RFC 5232, 2). */
static struct slice flag_spelling(struct slice flag)
{
    static const char *const system_flags[] = {"\\Answered", "\\Deleted", "\\Draft", "\\Flagged", "\\Seen"};
    for (size_t i = 0; i < sizeof(system_flags) / sizeof(system_flags[0]); i++) {
        if (slice_ieq_str(flag, system_flags[i])) {
            return slice_str(system_flags[i]);
        }
    }
    if (sieve_is_atom(flag)) {
        return flag;
    }
    return slice_str("");
}

static enum err flag_search(struct sieve_call *call, struct slice list, struct slice flag, bool *io_found)
{
    struct slice other;
    TRY(sieve_charge(call, STEPS_OF_A_FLAG + STEPS_OF_A_BYTE * list.n));
    while (!*io_found && sieve_flags_next(&list, &other)) {
        *io_found = slice_ieq(flag, other);
    }
    return OK;
}

static enum err flag_put(struct buf *list, struct slice flag)
{
    size_t spaces = list->len > 0;
    if (list->len + spaces + flag.n > list->limit_bytes) {
        return OK;
    }
    TRY(buf_append(list, " ", spaces));
    return buf_append_slice(list, flag);
}

enum err sieve_flags_add(struct sieve_call *call, struct buf *list, struct slice flags)
{
    struct slice word;
    TRY(sieve_charge(call, STEPS_OF_A_BYTE * flags.n));
    while (sieve_flags_next(&flags, &word)) {
        struct slice flag = flag_spelling(word);
        bool found = false;
        TRY(flag_search(call, buf_slice(list), flag, &found));
        if (flag.n > 0 && !found) {
            TRY(flag_put(list, flag));
        }
    }
    return OK;
}

static enum err flags_add_all(struct sieve_call *call, struct buf *list, const struct slice *flags, uint32_t n_flags)
{
    for (uint32_t i = 0; i < n_flags; i++) {
        TRY(sieve_flags_add(call, list, flags[i]));
    }
    return OK;
}

enum err sieve_flags_of_tag(struct sieve_call *call, const char **out)
{
    const struct sieve_argument *flags = sieve_tag(call, "flags");
    if (flags == NULL) {
        *out = NULL;
        return OK;
    }
    SCOPED_BUF(list, SIEVE_VARIABLE_BYTES_MAX);
    TRY(flags_add_all(call, &list, flags->strings, flags->n_strings));
    return sieve_text_keep(call, buf_slice(&list), out);
}

static enum err flags_remove_all(struct sieve_call *call, struct buf *list, const struct slice *flags, uint32_t n_flags)
{
    SCOPED_BUF(left, SIEVE_VARIABLE_BYTES_MAX);
    struct slice rest = buf_slice(list);
    struct slice flag;
    while (sieve_flags_next(&rest, &flag)) {
        bool found = false;
        for (uint32_t i = 0; i < n_flags; i++) {
            TRY(flag_search(call, flags[i], flag, &found));
        }
        if (!found) {
            TRY(flag_put(&left, flag));
        }
    }
    buf_reset(list);
    return buf_append_slice(list, buf_slice(&left));
}

static enum err list_change(struct sieve_call *call, struct buf *list, enum sieve_flags_change change,
                            const struct slice *flags, uint32_t n_flags)
{
    if (change == SIEVE_FLAGS_REMOVE) {
        return flags_remove_all(call, list, flags, n_flags);
    }
    if (change == SIEVE_FLAGS_SET) {
        buf_reset(list);
    }
    return flags_add_all(call, list, flags, n_flags);
}

enum err sieve_flags_change(struct sieve_call *call, enum sieve_flags_change change, const struct slice *flags,
                            uint32_t n_flags)
{
    struct sieve_machine *machine = sieve_machine_of(call);
    const struct sieve_argument *variable = &call->positions[0];
    if (!variable->given) {
        machine->flags_said = true;
        return list_change(call, &machine->flags, change, flags, n_flags);
    }
    SCOPED_BUF(list, SIEVE_VARIABLE_BYTES_MAX);
    TRY(sieve_flags_add(call, &list, sieve_variable_get(call, variable->text)));
    TRY(list_change(call, &list, change, flags, n_flags));
    return sieve_variable_store(call, variable->text, buf_slice(&list));
}

enum err sieve_flags_begin(struct sieve_machine *machine)
{
    const char *flags = machine->decision.kept_flags;
    machine->flags_said = flags != NULL;
    if (flags == NULL) {
        flags = machine->eval.facts->flags;
    }
    struct sieve_call call = {.eval = &machine->eval};
    buf_reset(&machine->flags);
    return sieve_flags_add(&call, &machine->flags, slice_str(flags));
}

enum err sieve_flags_now(struct sieve_machine *machine, const char **out)
{
    if (!machine->flags_said) {
        *out = NULL;
        return OK;
    }
    const char *copy = arena_slice_str(machine->eval.arena, buf_slice(&machine->flags));
    TRY_ALLOC(copy);
    *out = copy;
    return OK;
}
