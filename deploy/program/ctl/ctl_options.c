#include "deploy/program/ctl/ctl_options.h"

#include <ctype.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/message/mail_address.h"

/* An address may begin with one dash, and a dash alone is stdin or stdout. */
static bool is_option(const char *word)
{
    return word[0] == '-' && word[1] != '\0' && (word[1] == '-' || !mail_address_has_at(slice_str(word)));
}

/* What follows the option in a usage text; NULL: it is not there. */
static const char *usage_find(const char *args, const char *option)
{
    size_t n = strlen(option);
    for (const char *p = strstr(args, option); p != NULL; p = strstr(p + 1, option)) {
        if ((p == args || strchr(" [(|", p[-1]) != NULL) && strchr(" ])|", p[n]) != NULL) {
            return p + n;
        }
    }
    return NULL;
}

static const char *option_find(const struct verb_def *cmd, const char *option)
{
    if (strcmp(option, "--table") == 0) {
        option = "--json";
    }
    return usage_find(cmd->old_args, option);
}

static bool takes_value(const char *rest)
{
    return rest[0] == ' ' && isalnum((unsigned char)rest[1]);
}

/* "[--mx HOST]..." */
static bool may_repeat(const char *rest)
{
    return strncmp(rest + strcspn(rest, "[]|"), "]...", 4) == 0;
}

static bool is_among(const char *word, int argc, char **argv)
{
    for (int i = 0; i < argc; i++) {
        if (strcmp(argv[i], word) == 0) {
            return true;
        }
    }
    return false;
}

/* What is wrong with the option argv[0]; NULL: nothing. */
static const char *option_problem(const struct verb_def *cmd, const char *rest, int argc, char **argv)
{
    if (rest == NULL) {
        return "unknown option";
    }
    if (takes_value(rest) && (argc == 1 || (is_option(argv[1]) && option_find(cmd, argv[1]) != NULL))) {
        return "the option's value is missing";
    }
    if (!may_repeat(rest) && is_among(argv[0], argc - 1, argv + 1)) {
        return "the option is given twice";
    }
    return NULL;
}

static bool options_known(const struct verb_def *cmd, int argc, char **argv)
{
    for (int i = 0; i < argc; i++) {
        if (!is_option(argv[i])) {
            continue;
        }
        const char *rest = option_find(cmd, argv[i]);
        const char *problem = option_problem(cmd, rest, argc - i, argv + i);
        if (problem != NULL) {
            fprintf(stderr, "pillarbox ctl: %s: %s: %s\n", cmd->name, argv[i], problem);
            return false;
        }
        i += takes_value(rest);
    }
    return true;
}

bool ctl_options_check(const struct verb_def *cmd, int *argc, char **argv, enum ctl_form *out_form)
{
    if (!options_known(cmd, *argc, argv)) {
        return false;
    }
    bool json = ctl_flag(argc, argv, "--json");
    bool table = ctl_flag(argc, argv, "--table");
    if (json && table) {
        fprintf(stderr, "pillarbox ctl: %s: either --json or --table\n", cmd->name);
        return false;
    }
    *out_form = CTL_LINES;
    if (json) {
        *out_form = CTL_JSON;
    } else if (table || (option_find(cmd, "--json") != NULL && isatty(STDOUT_FILENO))) {
        *out_form = CTL_TABLE;
    }
    return true;
}
