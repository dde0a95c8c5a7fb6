/* The arguments of a call, from the words of a script. */
#include <stdio.h>

#include "frontend/sieve/engine/sieve_compiler.h"
#include "frontend/sieve/engine/sieve_string.h"
#include "frontend/sieve/engine/sieve_variables.h"
#include "frontend/sieve/sieve_problem.h"

#define REFUSE_WORD(call, word, ...)                                                                                   \
    sieve_problem_set((call)->compiler->problem, (word)->line, (word)->column, __VA_ARGS__)

static const char *const type_words[] = {
    [SIEVE_NUMBER] = "a number",
    [SIEVE_STRING] = "a string",
    [SIEVE_STRINGS] = "a string or a list of strings",
    [SIEVE_KEYS] = "a string or a list of strings",
    [SIEVE_CONSTANT] = "a string",
    [SIEVE_VARIABLE] = "a string",
};

/* --- strings --- */

static bool is_dialect_prefix(const struct sieve_call *call, struct slice prefix)
{
    const struct sieve_dialect *dialect = call->compiler->dialect;
    return dialect != NULL && dialect->prefix != NULL && slice_ieq_str(prefix, dialect->prefix);
}

static enum err variable_name_check(const struct sieve_call *call, const struct sieve_argument *argument,
                                    uint32_t index, const struct sieve_variable_name *name)
{
    uint64_t number;
    if (name->name.n > SIEVE_VARIABLE_NAME_BYTES_MAX) {
        return sieve_fail_at(call, argument, index, "the name of a variable may have %d characters at most",
                             SIEVE_VARIABLE_NAME_BYTES_MAX);
    }
    if (slice_ieq_str(name->prefix, SIEVE_GLOBAL_PREFIX) && !name->is_number) {
        return sieve_bind_extension(call, argument, SIEVE_EXT_INCLUDE, "a global variable");
    }
    if (name->prefix.n > 0 && !is_dialect_prefix(call, name->prefix)) {
        return sieve_fail_at(call, argument, index, "the variable \"%.*s\" cannot be in the namespace \"%.*s\"",
                             SIEVE_SHOWN(name->name), SIEVE_SHOWN(name->prefix));
    }
    if (name->is_number && (slice_u64(name->name, &number) != OK || number >= SIEVE_CAPTURES_MAX)) {
        return sieve_fail_at(call, argument, index, "the highest match variable is ${%d}", SIEVE_CAPTURES_MAX - 1);
    }
    return OK;
}

enum err sieve_bind_variable_names(const struct sieve_call *call, const struct sieve_argument *argument)
{
    TRY(sieve_bind_extension(call, argument, SIEVE_EXT_VARIABLES, "the name of a variable"));
    for (uint32_t i = 0; i < argument->n_strings; i++) {
        struct sieve_variable_name name;
        if (!sieve_variable_name_parse(argument->strings[i], &name) || name.is_number ||
            is_dialect_prefix(call, name.prefix)) {
            return sieve_fail_at(call, argument, i, "\"%.*s\" is not a name that a script can give to a variable",
                                 SIEVE_SHOWN(argument->strings[i]));
        }
        TRY(variable_name_check(call, argument, i, &name));
    }
    return OK;
}

enum err sieve_bind_constants(const struct sieve_call *call, const struct sieve_argument *argument)
{
    for (uint32_t i = 0; i < argument->n_strings; i++) {
        if (!sieve_is_constant(argument, i)) {
            return sieve_fail_at(call, argument, i, "this string cannot have variables");
        }
    }
    return OK;
}

static enum err find_variables(const struct sieve_call *call, const struct sieve_argument *argument, uint32_t index,
                               struct sieve_place *place)
{
    struct slice rest = argument->strings[index];
    struct slice before;
    struct sieve_variable_name name;
    while (sieve_has_extension(call, SIEVE_EXT_VARIABLES) && sieve_string_next_variable(&rest, &before, &name)) {
        TRY(variable_name_check(call, argument, index, &name));
        place->constant = false;
    }
    return OK;
}

static enum err literal_value(const struct sieve_call *call, const struct sieve_literal *literal, struct slice *out)
{
    if (!sieve_has_extension(call, SIEVE_EXT_ENCODED_CHARACTER)) {
        *out = literal->text;
        return OK;
    }
    enum err err = sieve_string_decode(literal->text, call->scratch, out);
    if (err == ERR_INVAL) {
        return REFUSE_WORD(call, literal, "${unicode:...} has a number that is not a Unicode character");
    }
    return err;
}

static enum err bind_strings(const struct sieve_call *call, const struct sieve_word *word, struct sieve_argument *out)
{
    struct slice *strings = arena_calloc(call->scratch, word->n_strings, sizeof(*strings));
    struct sieve_place *places = arena_calloc(call->scratch, word->n_strings, sizeof(*places));
    if (strings == NULL || places == NULL) {
        return ERR_NOMEM;
    }
    *out = (struct sieve_argument){.given = true, .strings = strings, .n_strings = word->n_strings, .places = places};
    uint32_t i = 0;
    for (const struct sieve_literal *literal = word->strings; literal != NULL; literal = literal->next, i++) {
        places[i] = (struct sieve_place){.line = literal->line, .column = literal->column, .constant = true};
        TRY(literal_value(call, literal, &strings[i]));
        TRY(find_variables(call, out, i, &places[i]));
    }
    out->text = strings[0];
    return OK;
}

/* --- one argument --- */

static bool word_has_type(const struct sieve_word *word, enum sieve_type type)
{
    if (type == SIEVE_NUMBER) {
        return word->kind == SIEVE_WORD_NUMBER;
    }
    bool takes_list = type == SIEVE_STRINGS || type == SIEVE_KEYS;
    return word->kind == SIEVE_WORD_STRING || (takes_list && word->kind == SIEVE_WORD_LIST);
}

static enum err bind_word(const struct sieve_call *call, const struct sieve_word *word, enum sieve_type type,
                          struct sieve_argument *out)
{
    if (word->n_strings == 0) {
        struct sieve_place place = {.line = word->line, .column = word->column, .constant = true};
        *out = (struct sieve_argument){.given = true, .number = word->number, .text = slice_str("")};
        out->places = arena_dup(call->scratch, &place, sizeof(place));
        return out->places == NULL ? ERR_NOMEM : OK;
    }
    TRY(bind_strings(call, word, out));
    if (type == SIEVE_CONSTANT) {
        return sieve_bind_constants(call, out);
    }
    if (type == SIEVE_VARIABLE) {
        return sieve_bind_variable_names(call, out);
    }
    return OK;
}

/* --- tags --- */

static const struct sieve_tag *tag_in_set(const struct sieve_tag *set, struct slice name)
{
    for (const struct sieve_tag *tag = set; tag->name != NULL; tag++) {
        if (slice_ieq_str(name, tag->name)) {
            return tag;
        }
    }
    return NULL;
}

static const struct sieve_tag *tag_of_command(const struct sieve_command *command, struct slice name)
{
    const struct sieve_tag *tag = NULL;
    for (size_t i = 0; tag == NULL && i < SIEVE_TAG_SETS_MAX && command->tags[i] != NULL; i++) {
        tag = tag_in_set(command->tags[i], name);
    }
    return tag;
}

static enum err tag_check_others(const struct sieve_call *call, const struct sieve_word *word,
                                 const struct sieve_tag *tag)
{
    for (uint32_t i = 0; i < call->n_tags; i++) {
        const struct sieve_tag *other = tag_of_command(call->command, call->tags[i].name);
        if (other == tag) {
            return REFUSE_WORD(call, word, "the tag :%s is given twice", tag->name);
        }
        if (tag->group != NULL && other->group != NULL && strcmp(tag->group, other->group) == 0) {
            return REFUSE_WORD(call, word, "only one %s can be given: :%s or :%s", tag->group, other->name, tag->name);
        }
    }
    if (call->n_tags == SIEVE_TAGS_MAX) {
        return REFUSE_WORD(call, word, "\"%s\" has too many tags", call->command->name);
    }
    return OK;
}

/* Takes the tag and its value from the words. */
static enum err bind_tag(struct sieve_call *call, const struct sieve_word **io_word)
{
    const struct sieve_word *word = *io_word;
    const struct sieve_tag *tag = tag_of_command(call->command, word->tag);
    if (tag == NULL) {
        return REFUSE_WORD(call, word, "\"%s\" has no tag :%.*s", call->command->name, SIEVE_SHOWN(word->tag));
    }
    TRY(tag_check_others(call, word, tag));
    struct sieve_tagged *tagged = &call->tags[call->n_tags++];
    char what[SIEVE_IDENTIFIER_BYTES_MAX];
    (void)snprintf(what, sizeof(what), "the tag :%s", tag->name);
    tagged->name = slice_str(tag->name);
    TRY(bind_word(call, word, SIEVE_NOTHING, &tagged->value));
    TRY(sieve_bind_extension(call, &tagged->value, tag->extension, what));
    *io_word = word->next;
    if (tag->type == SIEVE_NOTHING) {
        return OK;
    }
    if (word->next == NULL || !word_has_type(word->next, tag->type)) {
        return REFUSE_WORD(call, word, "%s must follow %s", type_words[tag->type], what);
    }
    *io_word = word->next->next;
    return bind_word(call, word->next, tag->type, &tagged->value);
}

static enum err tags_check_needs(const struct sieve_call *call)
{
    for (uint32_t i = 0; i < call->n_tags; i++) {
        const struct sieve_tag *tag = tag_of_command(call->command, call->tags[i].name);
        if (tag->needs != NULL && !sieve_has_tag(call, tag->needs)) {
            return sieve_fail_at(call, &call->tags[i].value, 0, "the tag :%s needs the tag :%s", tag->name, tag->needs);
        }
    }
    return OK;
}

/* --- positional arguments --- */

/* How many more words there are than the command must have. */
static enum err count_spare_words(const struct sieve_call *call, const struct sieve_word *words, int *out_spare)
{
    int spare = 0;
    for (const struct sieve_word *word = words; word != NULL; word = word->next) {
        if (word->kind == SIEVE_WORD_TAG) {
            return REFUSE_WORD(call, word, "the tag :%.*s must come before the other arguments of \"%s\"",
                               SIEVE_SHOWN(word->tag), call->command->name);
        }
        spare++;
    }
    for (size_t i = 0; i < SIEVE_POSITIONS_MAX; i++) {
        const struct sieve_position *position = &call->command->positions[i];
        spare -= position->name != NULL && !position->optional;
    }
    *out_spare = spare;
    return OK;
}

static enum err bind_positions(struct sieve_call *call, const struct sieve_word *word)
{
    const struct sieve_command *command = call->command;
    int spare = 0;
    TRY(count_spare_words(call, word, &spare));
    for (size_t i = 0; i < SIEVE_POSITIONS_MAX && command->positions[i].name != NULL; i++) {
        const struct sieve_position *position = &command->positions[i];
        if (position->optional && spare-- <= 0) {
            continue;
        }
        if (word == NULL) {
            return sieve_fail(call, "\"%s\" is missing its %s", command->name, position->name);
        }
        if (!word_has_type(word, position->type)) {
            return REFUSE_WORD(call, word, "the %s of \"%s\" must be %s", position->name, command->name,
                               type_words[position->type]);
        }
        TRY(bind_word(call, word, position->type, &call->positions[i]));
        word = word->next;
    }
    if (word != NULL) {
        return REFUSE_WORD(call, word, "\"%s\" has too many arguments", command->name);
    }
    return OK;
}

enum err sieve_bind(struct sieve_call *call, const struct sieve_word *words)
{
    while (words != NULL && words->kind == SIEVE_WORD_TAG) {
        TRY(bind_tag(call, &words));
    }
    TRY(tags_check_needs(call));
    TRY(bind_positions(call, words));
    for (size_t i = 0; i < SIEVE_TAG_SETS_MAX; i++) {
        if (call->command->tags[i] == sieve_tags_match) {
            TRY(sieve_compare_check(call));
        }
    }
    if (call->command->check == NULL) {
        return OK;
    }
    return call->command->check(call);
}
