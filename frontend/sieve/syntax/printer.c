#include "frontend/sieve/syntax/syntax.h"
#include "proto/base/quoted.h"

#define INDENT_COLUMNS 4

static enum err print_literal_list(const struct sieve_literal *strings, struct buf *out)
{
    const char *before = "[";
    for (const struct sieve_literal *literal = strings; literal != NULL; literal = literal->next) {
        TRY(buf_append_str(out, before));
        TRY(quoted_append(out, literal->text));
        before = ", ";
    }
    return buf_append_u8(out, ']');
}

static enum err print_quantity(uint64_t number, struct buf *out)
{
    static const char *const units[] = {"", "K", "M", "G"};
    size_t unit = 0;
    while (number != 0 && number % 1024 == 0 && unit + 1 < sizeof(units) / sizeof(units[0])) {
        number /= 1024;
        unit++;
    }
    TRY(buf_append_u64_dec(out, number));
    return buf_append_str(out, units[unit]);
}

static enum err print_word(const struct sieve_word *word, struct buf *out)
{
    switch (word->kind) {
    case SIEVE_WORD_TAG:
        TRY(buf_append_u8(out, ':'));
        return buf_append_slice(out, word->tag);
    case SIEVE_WORD_NUMBER:
        return print_quantity(word->number, out);
    case SIEVE_WORD_STRING:
        return quoted_append(out, word->strings->text);
    case SIEVE_WORD_LIST:
        break;
    }
    return print_literal_list(word->strings, out);
}

static enum err print_test_list(const struct sieve_node *tests, struct buf *out)
{
    const char *before = " (";
    for (const struct sieve_node *test = tests; test != NULL; test = test->next) {
        TRY(buf_append_str(out, before));
        TRY(sieve_print_call(test, out));
        before = ", ";
    }
    return buf_append_u8(out, ')');
}

enum err sieve_print_call(const struct sieve_node *node, struct buf *out)
{
    TRY(buf_append_slice(out, node->name));
    for (const struct sieve_word *word = node->words; word != NULL; word = word->next) {
        TRY(buf_append_u8(out, ' '));
        TRY(print_word(word, out));
    }
    if (node->has_test_list) {
        return print_test_list(node->tests, out);
    }
    if (node->tests == NULL) {
        return OK;
    }
    TRY(buf_append_u8(out, ' '));
    return sieve_print_call(node->tests, out);
}

static enum err print_commands(const struct sieve_node *commands, int indent, struct buf *out)
{
    for (const struct sieve_node *node = commands; node != NULL; node = node->next) {
        TRY(buf_printf(out, "%*s", indent, ""));
        TRY(sieve_print_call(node, out));
        if (!node->has_block) {
            TRY(buf_append_str(out, ";\r\n"));
            continue;
        }
        TRY(buf_append_str(out, " {\r\n"));
        TRY(print_commands(node->block, indent + INDENT_COLUMNS, out));
        TRY(buf_printf(out, "%*s}\r\n", indent, ""));
    }
    return OK;
}

enum err sieve_print(const struct sieve_node *commands, struct buf *out)
{
    return print_commands(commands, 0, out);
}
