/* The lines of a trace. A call is shown as a script would write it, with the values of its variables. */
#include <stdio.h>

#include "frontend/sieve/engine/sieve_machine.h"
#include "frontend/sieve/sieve_problem.h"
#include "frontend/sieve/syntax/syntax.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define CALL_BYTES_MAX 300
#define LINE_BYTES_MAX 512

void sieve_trace(const struct sieve_call *call, const char *format, ...)
{
    if (call->eval == NULL || call->eval->host->trace == NULL) {
        return;
    }
    char line[LINE_BYTES_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof(line), format, arguments);
    va_end(arguments);
    sieve_line_clean((uint8_t *)line, strlen(line));
    call->eval->host->trace(call->eval->host->user, call->eval->script, call->line, slice_str(line));
}

/* Builds the words of a call from the last one to the first. */
static enum err word_prepend(const struct sieve_call *call, struct sieve_word word, struct sieve_node *node)
{
    word.next = node->words;
    node->words = arena_dup(call->scratch, &word, sizeof(word));
    TRY_ALLOC(node->words);
    return OK;
}

static enum err argument_prepend(const struct sieve_call *call, const struct sieve_argument *argument,
                                 struct sieve_node *node)
{
    if (argument->n_strings == 0) {
        return word_prepend(call, (struct sieve_word){.kind = SIEVE_WORD_NUMBER, .number = argument->number}, node);
    }
    struct sieve_word word = {.kind = argument->n_strings == 1 ? SIEVE_WORD_STRING : SIEVE_WORD_LIST};
    /* More strings than these cannot fit into the line. */
    for (size_t i = size_min(argument->n_strings, CALL_BYTES_MAX / 3); i > 0; i--) {
        struct sieve_literal literal = {.next = word.strings, .text = argument->strings[i - 1]};
        word.strings = arena_dup(call->scratch, &literal, sizeof(literal));
        TRY_ALLOC(word.strings);
    }
    return word_prepend(call, word, node);
}

static bool tag_takes_number(const struct sieve_command *command, struct slice name)
{
    bool found = false;
    for (size_t i = 0; i < SIEVE_TAG_SETS_MAX && command->tags[i] != NULL; i++) {
        for (const struct sieve_tag *tag = command->tags[i]; tag->name != NULL; tag++) {
            found |= tag->type == SIEVE_NUMBER && slice_eq_str(name, tag->name);
        }
    }
    return found;
}

static enum err call_print(const struct sieve_call *call, struct buf *out)
{
    struct sieve_node node = {.name = slice_str(call->command->name)};
    for (size_t i = SIEVE_POSITIONS_MAX; i > 0; i--) {
        if (call->positions[i - 1].given) {
            TRY(argument_prepend(call, &call->positions[i - 1], &node));
        }
    }
    for (size_t i = call->n_tags; i > 0; i--) {
        const struct sieve_tagged *tagged = &call->tags[i - 1];
        if (tagged->value.n_strings > 0 || tag_takes_number(call->command, tagged->name)) {
            TRY(argument_prepend(call, &tagged->value, &node));
        }
        TRY(word_prepend(call, (struct sieve_word){.kind = SIEVE_WORD_TAG, .tag = tagged->name}, &node));
    }
    return sieve_print_call(&node, out);
}

static void trace_call_and(const struct sieve_call *call, const char *remark)
{
    SCOPED_BUF(text, CALL_BYTES_MAX);
    const char *cut = "";
    if (call_print(call, &text) != OK) {
        cut = "...";
    }
    if (text.len > 0) {
        sieve_line_clean(text.base, text.len);
    }
    sieve_trace(call, "%.*s%s%s", (int)text.len, sieve_shown_start(buf_slice(&text)), cut, remark);
}

void sieve_trace_command(const struct sieve_call *call)
{
    if (call->eval->host->trace != NULL) {
        trace_call_and(call, "");
    }
}

void sieve_trace_test(const struct sieve_call *call, bool result)
{
    static const char *const truth[] = {"false", "true"};
    if (call->eval->host->trace == NULL) {
        return;
    }
    const struct sieve_compare *compare = call->compare;
    char remark[2 * SIEVE_SHOWN_BYTES_MAX];
    if (compare->counting) {
        (void)snprintf(remark, sizeof(remark), " is %s: the count is %u", truth[result], compare->n_values);
    } else if (compare->has_shown && (result || compare->n_values == 1)) {
        (void)snprintf(remark, sizeof(remark), " is %s for \"%.*s\"", truth[result], compare->shown_bytes,
                       compare->shown);
    } else {
        (void)snprintf(remark, sizeof(remark), " is %s", truth[result]);
    }
    trace_call_and(call, remark);
}
