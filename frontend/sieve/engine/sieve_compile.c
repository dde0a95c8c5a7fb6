/* From the tree of a script to its program. The controls require, if, elsif and else and the tests not, allof and anyof
 * are known here; they leave only jumps. Everything else is a call of a descriptor. */
#include <stdio.h>

#include "frontend/sieve/engine/sieve_compiler.h"
#include "frontend/sieve/engine/sieve_program.h"
#include "frontend/sieve/sieve_problem.h"
#include "proto/base/scope.h"

/* More than the tree of any script of SIEVE_SCRIPT_BYTES_MAX needs, and than the arguments of its calls do. */
#define TREE_BYTES_MAX (96 * (size_t)SIEVE_SCRIPT_BYTES_MAX)
#define LOOPS_MAX 8
#define DISTANCE_BYTES 4

#define REFUSE_NODE(compiler, node, ...)                                                                               \
    sieve_problem_set((compiler)->problem, (node)->line, (node)->column, __VA_ARGS__)

static enum err compile_commands(struct sieve_compiler *compiler, const struct sieve_node *commands,
                                 const struct sieve_call *outer);

/* --- jumps --- */

/* Distances that wait for their common end form a chain: each holds the place behind the one before, or 0. */
static enum err distance_open(struct sieve_compiler *compiler, uint32_t *io_chain)
{
    uint8_t link[DISTANCE_BYTES];
    put_le32(link, *io_chain);
    TRY(buf_append(compiler->code, link, sizeof(link)));
    *io_chain = (uint32_t)compiler->code->len;
    return OK;
}

static void distances_end_here(struct sieve_compiler *compiler, uint32_t chain)
{
    struct buf *code = compiler->code;
    while (chain != 0) {
        uint8_t *distance = code->base + code->off + chain - DISTANCE_BYTES;
        uint32_t before = get_le32(distance);
        put_le32(distance, (uint32_t)code->len - chain);
        chain = before;
    }
}

static enum err emit_jump(struct sieve_compiler *compiler, enum sieve_operation jump, uint32_t *io_chain)
{
    TRY(buf_append_u8(compiler->code, (uint8_t)jump));
    return distance_open(compiler, io_chain);
}

/* --- calls --- */

static enum err shape_check(struct sieve_compiler *compiler, const struct sieve_node *node, bool takes_block)
{
    if (node->has_test_list) {
        return REFUSE_NODE(compiler, node, "\"%.*s\" takes no tests in parentheses", SIEVE_SHOWN(node->name));
    }
    if (node->tests != NULL) {
        return REFUSE_NODE(compiler, node->tests,
                           "\"%.*s\" is not an argument of \"%.*s\": is a \";\", \",\" or a quote missing?",
                           SIEVE_SHOWN(node->tests->name), SIEVE_SHOWN(node->name));
    }
    if (node->has_block && !takes_block) {
        return REFUSE_NODE(compiler, node, "\"%.*s\" takes no block", SIEVE_SHOWN(node->name));
    }
    if (!node->has_block && takes_block) {
        return REFUSE_NODE(compiler, node, "\"%.*s\" needs a block", SIEVE_SHOWN(node->name));
    }
    return OK;
}

static enum err call_prepare(struct sieve_call *call, const struct sieve_node *node, enum sieve_operation operation)
{
    const struct sieve_command *command = call->command;
    const char *wanted = operation == SIEVE_OP_TEST ? "test" : "command";
    if (command == NULL) {
        return sieve_fail(call, "there is no %s \"%.*s\"", wanted, SIEVE_SHOWN(node->name));
    }
    if ((operation == SIEVE_OP_TEST) != (command->test != NULL)) {
        return sieve_fail(call, "\"%s\" is not a %s", command->name, wanted);
    }
    char what[SIEVE_IDENTIFIER_BYTES_MAX];
    (void)snprintf(what, sizeof(what), "\"%s\"", command->name);
    call->compiler->needs = 0;
    TRY(sieve_bind_extension(call, NULL, command->extension, what));
    TRY(shape_check(call->compiler, node, command->block != SIEVE_NO_BLOCK));
    call->tags = arena_alloc(call->scratch, SIEVE_TAGS_MAX * sizeof(*call->tags));
    TRY_ALLOC(call->tags);
    return sieve_bind(call, node->words);
}

/* Puts an `error` with the problem in the place of the call (RFC 5463, 4). */
static enum err problem_defer(struct sieve_compiler *compiler)
{
    struct slice text = slice_str(compiler->problem->text);
    struct sieve_call error = {.command = sieve_command_find(NULL, slice_str("error")),
                               .line = compiler->problem->line,
                               .column = compiler->problem->column,
                               .positions = {{.given = true, .strings = &text, .n_strings = 1}}};
    return sieve_program_write_call(compiler->code, SIEVE_OP_COMMAND, &error, 0);
}

static enum err compile_block_call(struct sieve_call *call, const struct sieve_node *node)
{
    struct sieve_compiler *compiler = call->compiler;
    unsigned loops = 0;
    for (const struct sieve_call *around = call; around != NULL; around = around->outer) {
        loops++;
    }
    if (loops > LOOPS_MAX) {
        return sieve_fail(call, "loops are nested more than %d deep", LOOPS_MAX);
    }
    uint32_t end = 0;
    TRY(sieve_program_write_call(compiler->code, SIEVE_OP_BLOCK, call, compiler->needs));
    TRY(distance_open(compiler, &end));
    TRY(compile_commands(compiler, node->block, call));
    distances_end_here(compiler, end);
    return OK;
}

/* Not inlined, so that the frames of nested blocks stay small. */
__attribute__((noinline)) static enum err compile_call(struct sieve_compiler *compiler, const struct sieve_node *node,
                                                       enum sieve_operation operation, const struct sieve_call *outer)
{
    SCOPED_ARENA(scratch, TREE_BYTES_MAX);
    struct sieve_call call = {.command = sieve_command_find(compiler->dialect, node->name),
                              .compiler = compiler,
                              .outer = outer,
                              .scratch = &scratch,
                              .line = node->line,
                              .column = node->column};
    compiler->pause();
    enum err err = call_prepare(&call, node, operation);
    if (err == ERR_INVAL && compiler->doubtful) {
        return problem_defer(compiler);
    }
    TRY(err);
    if (node->has_block) {
        return compile_block_call(&call, node);
    }
    return sieve_program_write_call(compiler->code, operation, &call, compiler->needs);
}

/* --- tests --- */

static enum err compile_test(struct sieve_compiler *compiler, const struct sieve_node *test,
                             const struct sieve_call *outer);

static enum err compile_only_test(struct sieve_compiler *compiler, const struct sieve_node *node,
                                  const struct sieve_call *outer)
{
    if (node->words != NULL || node->tests == NULL) {
        return REFUSE_NODE(compiler, node, "a test must follow \"%.*s\"", SIEVE_SHOWN(node->name));
    }
    if (node->has_test_list) {
        return REFUSE_NODE(compiler, node, "\"%.*s\" takes one test without parentheses; allof and anyof join several",
                           SIEVE_SHOWN(node->name));
    }
    return compile_test(compiler, node->tests, outer);
}

/* The first test that takes the jump decides. */
static enum err compile_test_list(struct sieve_compiler *compiler, const struct sieve_node *node,
                                  enum sieve_operation jump, const struct sieve_call *outer)
{
    if (node->words != NULL || !node->has_test_list) {
        return REFUSE_NODE(compiler, node, "tests in parentheses must follow \"%.*s\"", SIEVE_SHOWN(node->name));
    }
    uint32_t decided = 0;
    for (const struct sieve_node *test = node->tests; test != NULL; test = test->next) {
        TRY(compile_test(compiler, test, outer));
        if (test->next != NULL) {
            TRY(emit_jump(compiler, jump, &decided));
        }
    }
    distances_end_here(compiler, decided);
    return OK;
}

static enum err compile_test(struct sieve_compiler *compiler, const struct sieve_node *test,
                             const struct sieve_call *outer)
{
    if (slice_ieq_str(test->name, "not")) {
        TRY(compile_only_test(compiler, test, outer));
        return buf_append_u8(compiler->code, SIEVE_OP_NOT);
    }
    if (slice_ieq_str(test->name, "allof")) {
        return compile_test_list(compiler, test, SIEVE_OP_JUMP_IF_FALSE, outer);
    }
    if (slice_ieq_str(test->name, "anyof")) {
        return compile_test_list(compiler, test, SIEVE_OP_JUMP_IF_TRUE, outer);
    }
    return compile_call(compiler, test, SIEVE_OP_TEST, outer);
}

/* --- commands --- */

static bool node_is(const struct sieve_node *node, const char *name)
{
    return node != NULL && slice_ieq_str(node->name, name);
}

static bool continues_if(const struct sieve_node *node)
{
    return node_is(node, "elsif") || node_is(node, "else");
}

/* Editors switch a rule off with `if false`. As in Dovecot, its calls may then be wrong. */
static enum err compile_branch_block(struct sieve_compiler *compiler, const struct sieve_node *node,
                                     const struct sieve_call *outer)
{
    if (!node_is(node->tests, "false") || compiler->doubtful) {
        return compile_commands(compiler, node->block, outer);
    }
    compiler->doubtful = true;
    enum err err = compile_commands(compiler, node->block, outer);
    compiler->doubtful = false;
    return err;
}

static enum err compile_branch(struct sieve_compiler *compiler, const struct sieve_node *node,
                               const struct sieve_call *outer, uint32_t *io_end)
{
    uint32_t otherwise = 0;
    TRY(compile_only_test(compiler, node, outer));
    if (!node->has_block) {
        return REFUSE_NODE(compiler, node, "\"%.*s\" needs a block", SIEVE_SHOWN(node->name));
    }
    TRY(emit_jump(compiler, SIEVE_OP_JUMP_IF_FALSE, &otherwise));
    TRY(compile_branch_block(compiler, node, outer));
    if (continues_if(node->next)) {
        TRY(emit_jump(compiler, SIEVE_OP_JUMP, io_end));
    }
    distances_end_here(compiler, otherwise);
    return OK;
}

static enum err compile_else(struct sieve_compiler *compiler, const struct sieve_node *node,
                             const struct sieve_call *outer)
{
    if (node->words != NULL || node->tests != NULL || !node->has_block) {
        return REFUSE_NODE(compiler, node, "a block must follow \"else\"; a further test needs \"elsif\"");
    }
    return compile_commands(compiler, node->block, outer);
}

/* Takes an `if` with its `elsif`s and its `else` from the commands. */
static enum err compile_if(struct sieve_compiler *compiler, const struct sieve_node **io_node,
                           const struct sieve_call *outer)
{
    const struct sieve_node *node = *io_node;
    uint32_t end = 0;
    do {
        TRY(compile_branch(compiler, node, outer, &end));
        node = node->next;
    } while (node_is(node, "elsif"));
    if (node_is(node, "else")) {
        TRY(compile_else(compiler, node, outer));
        node = node->next;
    }
    distances_end_here(compiler, end);
    *io_node = node;
    return OK;
}

static enum err compile_commands(struct sieve_compiler *compiler, const struct sieve_node *commands,
                                 const struct sieve_call *outer)
{
    const struct sieve_node *node = commands;
    while (node != NULL) {
        if (node_is(node, "require")) {
            return REFUSE_NODE(compiler, node, "\"require\" must come before all other commands");
        }
        if (continues_if(node)) {
            return REFUSE_NODE(compiler, node, "\"%.*s\" must follow \"if\" or \"elsif\"", SIEVE_SHOWN(node->name));
        }
        if (node_is(node, "if")) {
            TRY(compile_if(compiler, &node, outer));
        } else {
            TRY(compile_call(compiler, node, SIEVE_OP_COMMAND, outer));
            node = node->next;
        }
    }
    return OK;
}

static enum err compile_require(struct sieve_compiler *compiler, const struct sieve_node *node)
{
    TRY(shape_check(compiler, node, false));
    if (node->words == NULL || node->words->strings == NULL || node->words->next != NULL) {
        return REFUSE_NODE(compiler, node, "\"require\" takes one string or one list of strings");
    }
    for (const struct sieve_literal *name = node->words->strings; name != NULL; name = name->next) {
        enum sieve_extension extension = sieve_dialect_extension(compiler->dialect, name->text);
        if (extension == SIEVE_EXT_NONE) {
            return REFUSE_NODE(compiler, name, "the extension \"%.*s\" is not supported", SIEVE_SHOWN(name->text));
        }
        compiler->required |= sieve_extension_bits(extension);
    }
    return OK;
}

static enum err compile_script(struct sieve_compiler *compiler, struct slice script)
{
    SCOPED_ARENA(tree, TREE_BYTES_MAX);
    struct sieve_node *node = NULL;
    TRY(sieve_parse(script, compiler->pause, &tree, &node, compiler->problem));
    for (; node_is(node, "require"); node = node->next) {
        TRY(compile_require(compiler, node));
    }
    TRY(sieve_program_write_head(compiler->code, compiler->required));
    return compile_commands(compiler, node, NULL);
}

static enum err compile_text(const struct sieve_dialect *dialect, struct slice script, void (*pause)(void),
                             struct buf *out_program, struct sieve_problem *out_problem)
{
    if (script.n > SIEVE_SCRIPT_BYTES_MAX) {
        return sieve_problem_set(out_problem, 1, 1, "the script has more than %d bytes", SIEVE_SCRIPT_BYTES_MAX);
    }
    SCOPED_BUF(code, SIEVE_PROGRAM_BYTES_MAX);
    struct sieve_compiler compiler = {.dialect = dialect,
                                      .problem = out_problem,
                                      .code = &code,
                                      .pause = pause,
                                      .required = SIEVE_EXTENSION_BIT(SIEVE_EXT_NONE) |
                                                  SIEVE_EXTENSION_BIT(SIEVE_EXT_OCTET) |
                                                  SIEVE_EXTENSION_BIT(SIEVE_EXT_ASCII_CASEMAP)};
    enum err err = compile_script(&compiler, script);
    if (err == ERR_LIMIT) {
        return sieve_problem_set(out_problem, 1, 1, "the script is too large when it is compiled");
    }
    TRY(err);
    return buf_append_slice(out_program, buf_slice(&code));
}

static void never_pause(void)
{
}

enum err sieve_dialect_compile(const struct sieve_dialect *dialect, struct slice script, struct buf *out_program,
                               struct sieve_problem *out_problem)
{
    return compile_text(dialect, script, never_pause, out_program, out_problem);
}

enum err sieve_compile_pausing(struct slice script, void (*pause)(void), struct buf *out_program,
                               struct sieve_problem *out_problem)
{
    return compile_text(NULL, script, pause, out_program, out_problem);
}

enum err sieve_compile(struct slice script, struct buf *out_program, struct sieve_problem *out_problem)
{
    return sieve_dialect_compile(NULL, script, out_program, out_problem);
}
