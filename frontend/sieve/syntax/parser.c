#include "frontend/sieve/sieve_problem.h"
#include "frontend/sieve/syntax/lexer.h"
#include "frontend/sieve/syntax/syntax.h"

static bool at_sign(const struct sieve_lexer *lexer, char sign)
{
    return lexer->token.kind == SIEVE_TOKEN_SIGN && lexer->token.text.p[0] == (uint8_t)sign;
}

static enum err expected_instead(const struct sieve_lexer *lexer, const char *wanted)
{
    static const char *const kinds[] = {[SIEVE_TOKEN_END] = "the end of the script",
                                        [SIEVE_TOKEN_TAG] = "a tag",
                                        [SIEVE_TOKEN_NUMBER] = "a number",
                                        [SIEVE_TOKEN_STRING] = "a string",
                                        [SIEVE_TOKEN_SIGN] = NULL};
    const struct sieve_token *token = &lexer->token;
    if (kinds[token->kind] != NULL) {
        return sieve_problem_set(lexer->problem, token->line, token->column, "expected %s, but found %s", wanted,
                                 kinds[token->kind]);
    }
    return sieve_problem_set(lexer->problem, token->line, token->column, "expected %s, but found \"%.*s\"", wanted,
                             (int)token->text.n, (const char *)token->text.p);
}

static enum err pass_sign(struct sieve_lexer *lexer, char sign, const char *wanted)
{
    if (!at_sign(lexer, sign)) {
        return expected_instead(lexer, wanted);
    }
    return sieve_lexer_next(lexer);
}

static enum err parse_literal(struct sieve_lexer *lexer, struct sieve_literal **out)
{
    const struct sieve_token *token = &lexer->token;
    if (token->kind != SIEVE_TOKEN_STRING) {
        return expected_instead(lexer, "a string");
    }
    struct sieve_literal literal = {.text = token->text, .line = token->line, .column = token->column};
    *out = arena_dup(lexer->arena, &literal, sizeof(literal));
    TRY_ALLOC(*out);
    return sieve_lexer_next(lexer);
}

/* string-list = "[" string *("," string) "]" */
static enum err parse_literal_list(struct sieve_lexer *lexer, struct sieve_word *word)
{
    struct sieve_literal **last = &word->strings;
    do {
        TRY(sieve_lexer_next(lexer));
        TRY(parse_literal(lexer, last));
        last = &(*last)->next;
        word->n_strings++;
    } while (at_sign(lexer, ','));
    return pass_sign(lexer, ']', "\",\" or \"]\"");
}

static bool at_word(const struct sieve_lexer *lexer)
{
    enum sieve_token_kind kind = lexer->token.kind;
    return kind == SIEVE_TOKEN_TAG || kind == SIEVE_TOKEN_NUMBER || kind == SIEVE_TOKEN_STRING || at_sign(lexer, '[');
}

/* argument = string-list / number / tag */
static enum err parse_word(struct sieve_lexer *lexer, struct sieve_word **out)
{
    const struct sieve_token *token = &lexer->token;
    struct sieve_word *word = arena_alloc(lexer->arena, sizeof(*word));
    TRY_ALLOC(word);
    *word = (struct sieve_word){.line = token->line, .column = token->column};
    *out = word;
    if (token->kind == SIEVE_TOKEN_STRING) {
        word->kind = SIEVE_WORD_STRING;
        word->n_strings = 1;
        return parse_literal(lexer, &word->strings);
    }
    if (token->kind == SIEVE_TOKEN_SIGN) {
        word->kind = SIEVE_WORD_LIST;
        return parse_literal_list(lexer, word);
    }
    if (token->kind == SIEVE_TOKEN_TAG) {
        word->kind = SIEVE_WORD_TAG;
        word->tag = token->text;
    } else {
        word->kind = SIEVE_WORD_NUMBER;
        word->number = token->number;
    }
    return sieve_lexer_next(lexer);
}

static enum err parse_node(struct sieve_lexer *lexer, unsigned depth, const char *wanted, struct sieve_node **out);

/* test-list = "(" test *("," test) ")" */
static enum err parse_test_list(struct sieve_lexer *lexer, unsigned depth, struct sieve_node *node)
{
    struct sieve_node **last = &node->tests;
    node->has_test_list = true;
    do {
        TRY(sieve_lexer_next(lexer));
        TRY(parse_node(lexer, depth, "a test", last));
        last = &(*last)->next;
    } while (at_sign(lexer, ','));
    return pass_sign(lexer, ')', "\",\" or \")\"");
}

/* identifier *argument [ test / test-list ] */
static enum err parse_node(struct sieve_lexer *lexer, unsigned depth, const char *wanted, struct sieve_node **out)
{
    const struct sieve_token *token = &lexer->token;
    if (token->kind != SIEVE_TOKEN_IDENTIFIER) {
        return expected_instead(lexer, wanted);
    }
    if (depth > SIEVE_NESTING_MAX) {
        return sieve_problem_set(lexer->problem, token->line, token->column,
                                 "blocks and tests are nested more than %d deep", SIEVE_NESTING_MAX);
    }
    struct sieve_node *node = arena_alloc(lexer->arena, sizeof(*node));
    TRY_ALLOC(node);
    *node = (struct sieve_node){.name = token->text, .line = token->line, .column = token->column};
    *out = node;
    TRY(sieve_lexer_next(lexer));
    for (struct sieve_word **last = &node->words; at_word(lexer); last = &(*last)->next) {
        TRY(parse_word(lexer, last));
    }
    if (at_sign(lexer, '(')) {
        return parse_test_list(lexer, depth + 1, node);
    }
    if (token->kind == SIEVE_TOKEN_IDENTIFIER) {
        return parse_node(lexer, depth + 1, "a test", &node->tests);
    }
    return OK;
}

static enum err parse_commands(struct sieve_lexer *lexer, unsigned depth, struct sieve_node **out);

/* ";" / "{" commands "}" */
static enum err parse_command_end(struct sieve_lexer *lexer, unsigned depth, struct sieve_node *node)
{
    if (!at_sign(lexer, '{')) {
        return pass_sign(lexer, ';', "\";\" or \"{\"");
    }
    uint32_t line = lexer->token.line;
    uint32_t column = lexer->token.column;
    node->has_block = true;
    TRY(sieve_lexer_next(lexer));
    TRY(parse_commands(lexer, depth + 1, &node->block));
    if (lexer->token.kind == SIEVE_TOKEN_END) {
        return sieve_problem_set(lexer->problem, line, column, "the block that begins here has no \"}\"");
    }
    return sieve_lexer_next(lexer);
}

/* Reads up to a "}" or the end of the script. */
static enum err parse_commands(struct sieve_lexer *lexer, unsigned depth, struct sieve_node **out)
{
    for (struct sieve_node **last = out; lexer->token.kind != SIEVE_TOKEN_END && !at_sign(lexer, '}');
         last = &(*last)->next) {
        TRY(parse_node(lexer, depth, "a command", last));
        TRY(parse_command_end(lexer, depth, *last));
    }
    return OK;
}

enum err sieve_parse(struct slice script, void (*pause)(void), struct arena *arena, struct sieve_node **out_commands,
                     struct sieve_problem *out_problem)
{
    struct sieve_lexer lexer;
    struct sieve_node *commands = NULL;
    sieve_lexer_init(&lexer, script, pause, arena, out_problem);
    TRY(sieve_lexer_next(&lexer));
    TRY(parse_commands(&lexer, 0, &commands));
    if (lexer.token.kind != SIEVE_TOKEN_END) {
        return expected_instead(&lexer, "a command");
    }
    *out_commands = commands;
    return OK;
}
