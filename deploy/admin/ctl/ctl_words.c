#include "deploy/admin/ctl/ctl_words.h"

#include <stdio.h>

#include "deploy/admin/verbs/context/param.h"
#include "proto/base/piece.h"
#include "proto/message/mail_address.h"

#define NAME_BYTES 64

/* The forms of output are ctl's own options. */
static const struct verb_param json_option = {"json", PARAM_FLAG, PARAM_OPTION};
static const struct verb_param table_option = {"table", PARAM_FLAG, PARAM_OPTION};

/* "to-shard" or "TO-SHARD" for to_shard. */
static const char *name_spell(const char *name, bool capitals, char out[NAME_BYTES])
{
    snprintf(out, NAME_BYTES, "%s", name);
    for (char *p = out; *p != '\0'; p++) {
        if (*p == '_') {
            *p = '-';
        } else if (capitals) {
            *p = (char)ascii_upper((uint8_t)*p);
        }
    }
    return out;
}

static bool has(const struct verb_param *p, unsigned use)
{
    return (p->use & use) != 0;
}

/* --- the usage line --- */

static void line_add(char line[CTL_USAGE_BYTES], const char *text)
{
    const size_t n = strlen(line);
    snprintf(line + n, CTL_USAGE_BYTES - n, "%s", text);
}

static void line_add_if(char line[CTL_USAGE_BYTES], bool wanted, const char *text)
{
    if (wanted) {
        line_add(line, text);
    }
}

static const char *value_label(const struct verb_param *p, char room[NAME_BYTES])
{
    if (p->label != NULL) {
        return p->label;
    }
    if (p->choices != NULL) {
        return p->choices;
    }
    if (p->type == PARAM_BOOL) {
        return "yes|no";
    }
    return name_spell(p->name, true, room);
}

/* "TARGET...", "--quota BYTES", "NAME | --name NAME" */
static void param_add(char line[CTL_USAGE_BYTES], const struct verb_param *p)
{
    char room[NAME_BYTES];
    if (has(p, PARAM_POSITION)) {
        line_add(line, value_label(p, room));
        line_add_if(line, has(p, PARAM_REPEATED), "...");
        line_add_if(line, has(p, PARAM_OPTION), " | ");
    }
    if (has(p, PARAM_OPTION)) {
        line_add(line, "--");
        line_add(line, name_spell(p->name, false, room));
    }
    if (has(p, PARAM_OPTION) && !verb_param_is_flag(p)) {
        line_add(line, has(p, PARAM_BARE) ? " [" : " ");
        line_add(line, value_label(p, room));
        line_add_if(line, has(p, PARAM_BARE), "]");
    }
}

/* Whether the parameter behind it is written as its alternative. */
static bool excludes_next(const struct verb_param *p)
{
    for (struct slice rest = slice_str(p->excludes); p[1].name != NULL && rest.n > 0;) {
        if (slice_eq_str(piece_cut(&rest, '|'), p[1].name)) {
            return true;
        }
    }
    return false;
}

static bool is_optional_position(const struct verb_param *p)
{
    return has(p, PARAM_POSITION) && !has(p, PARAM_REQUIRED);
}

/* Adds a parameter with its alternatives, "(ZONE | --unset)", or with the optional positions behind it, "[BYTES
 * [MESSAGES]]". Returns the next parameter. */
static const struct verb_param *group_add(char line[CTL_USAGE_BYTES], const struct verb_param *p)
{
    const bool optional = !has(p, PARAM_REQUIRED);
    const bool several = excludes_next(p) || (has(p, PARAM_POSITION) && has(p, PARAM_OPTION));
    const bool repeated_option = has(p, PARAM_OPTION) && has(p, PARAM_REPEATED);
    const char *const brackets[][2] = {{"", ""}, {"(", ")"}, {"[", "]"}};
    const char *const *around = brackets[optional ? 2 : several];
    line_add_if(line, line[0] != '\0', " ");
    line_add(line, around[0]);
    param_add(line, p);
    for (; excludes_next(p); p++) {
        line_add(line, " | ");
        param_add(line, p + 1);
    }
    const struct verb_param *next = p + 1;
    if (is_optional_position(p) && is_optional_position(next)) {
        next = group_add(line, next);
    }
    line_add(line, around[1]);
    line_add_if(line, repeated_option, "...");
    return next;
}

const char *ctl_param_usage(const struct verb_param *p, char room[CTL_USAGE_BYTES])
{
    room[0] = '\0';
    param_add(room, p);
    return room;
}

const char *ctl_usage(const struct verb_def *def, char room[CTL_USAGE_BYTES])
{
    if (def->usage != NULL) {
        return def->usage;
    }
    room[0] = '\0';
    for (const struct verb_param *p = def->params; p != NULL && p->name != NULL;) {
        if (p->type == PARAM_SECRET && !has(p, PARAM_OPTION)) {
            p++;
        } else {
            p = group_add(room, p);
        }
    }
    if ((def->forms & FORM_JSON) != 0) {
        line_add_if(room, room[0] != '\0', " ");
        line_add(room, "[--json]");
    }
    return room;
}

/* --- the parser --- */

/* An address may begin with one dash, and a dash alone is stdin or stdout. */
static bool is_option(const char *word)
{
    return word[0] == '-' && word[1] != '\0' && (word[1] == '-' || !mail_address_has_at(slice_str(word)));
}

static bool is_named(const struct verb_param *p, const char *word)
{
    char room[NAME_BYTES];
    return has(p, PARAM_OPTION) && strncmp(word, "--", 2) == 0 &&
           strcmp(word + 2, name_spell(p->name, false, room)) == 0;
}

/* NULL: the word is none of the verb's options. */
static const struct verb_param *option_find(const struct verb_def *def, const char *word)
{
    for (const struct verb_param *p = def->params; p != NULL && p->name != NULL; p++) {
        if (is_named(p, word)) {
            return p;
        }
    }
    if ((def->forms & FORM_JSON) != 0 && is_named(&json_option, word)) {
        return &json_option;
    }
    if ((def->forms & FORM_JSON) != 0 && is_named(&table_option, word)) {
        return &table_option;
    }
    return NULL;
}

/* The first position from p on; NULL: there is none. */
static const struct verb_param *position_find(const struct verb_param *p)
{
    for (; p != NULL && p->name != NULL; p++) {
        if (has(p, PARAM_POSITION)) {
            return p;
        }
    }
    return NULL;
}

/* What is wrong with the option argv[0], which is p; NULL: nothing. */
static const char *option_problem(const struct verb_def *def, const struct verb_param *p, int argc, char *const *argv)
{
    if (p == NULL) {
        return "unknown option";
    }
    if (!verb_param_is_flag(p) && !has(p, PARAM_BARE) && (argc == 1 || option_find(def, argv[1]) != NULL)) {
        return "the option's value is missing";
    }
    for (int i = 1; i < argc && !has(p, PARAM_REPEATED); i++) {
        if (strcmp(argv[i], argv[0]) == 0) {
            return "the option is given twice";
        }
    }
    return NULL;
}

static bool is_yes_or_no(const char *word)
{
    return strcmp(word, "yes") == 0 || strcmp(word, "no") == 0 || strcmp(word, "true") == 0 ||
           strcmp(word, "false") == 0;
}

/* Takes the option argv[0]. Returns the number of its words, or 0. */
static int option_take(const struct verb_def *def, int argc, char *const *argv, struct ctl_words *io)
{
    const struct verb_param *p = option_find(def, argv[0]);
    io->problem = option_problem(def, p, argc, argv);
    if (io->problem != NULL) {
        io->option = argv[0];
        return 0;
    }
    if (p == &json_option || p == &table_option) {
        io->json |= p == &json_option;
        io->table |= p == &table_option;
        return 1;
    }
    if (verb_param_is_flag(p)) {
        io->args[io->n_args++] = (struct verb_arg){p->name, NULL};
        return 1;
    }
    if (has(p, PARAM_BARE) && (argc == 1 || !is_yes_or_no(argv[1]))) {
        io->args[io->n_args++] = (struct verb_arg){p->name, "yes"};
        return 1;
    }
    io->args[io->n_args++] = (struct verb_arg){p->name, argv[1]};
    return 2;
}

bool ctl_words_parse(const struct verb_def *def, int argc, char *const *argv, struct ctl_words *io)
{
    const struct verb_param *position = position_find(def->params);
    bool too_many = false;
    for (int i = 0, taken = 1; i < argc; i += taken) {
        taken = 1;
        if (is_option(argv[i])) {
            taken = option_take(def, argc - i, argv + i, io);
        } else if (position == NULL) {
            too_many = true;
        } else {
            io->args[io->n_args++] = (struct verb_arg){position->name, argv[i]};
            position = position_find(position + !has(position, PARAM_REPEATED));
        }
        if (taken == 0) {
            return false;
        }
    }
    if (io->json && io->table) {
        io->problem = "use either --json or --table, not both";
    }
    return io->problem == NULL && !too_many;
}

/* --- other options --- */

bool ctl_flag(int *argc, char **argv, const char *name)
{
    for (int i = 0; i < *argc; i++) {
        if (strcmp(argv[i], name) == 0) {
            memmove(&argv[i], &argv[i + 1], (size_t)(*argc - i - 1) * sizeof(argv[0]));
            *argc -= 1;
            return true;
        }
    }
    return false;
}

const char *ctl_option(int *argc, char **argv, const char *name)
{
    for (int i = 0; i + 1 < *argc; i++) {
        if (strcmp(argv[i], name) == 0) {
            const char *value = argv[i + 1];
            memmove(&argv[i], &argv[i + 2], (size_t)(*argc - i - 2) * sizeof(argv[0]));
            *argc -= 2;
            return value;
        }
    }
    return NULL;
}
