#include "deploy/admin/ctl/ctl_help.h"

#include <stdio.h>
#include <string.h>

#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/ctl/ctl_words.h"
#include "deploy/config/spelling.h"
#include "proto/base/piece.h"

/* The options that every command accepts. */
#define COMMON_OPTIONS "--data --node --config --set --help"

static const char usage_text[] =
    "usage: pillarbox ctl [--data DIR | --node URL] COMMAND ...\n\n"
    "  --data DIR   connect to the storage node of this data directory, through its socket (default: data_dir)\n"
    "  --node URL   connect to a storage node, such as tcp://127.0.0.1:2100; with a comma-separated list, to the first "
    "that answers\n"
    "  --json       print one JSON document, if the command lists --json\n"
    "  --table      for the same commands, print a table as on a terminal instead of lines for scripts\n\n";

/* This text must fit a terminal of 80 columns and 24 lines. */
static const char overview_text[] = "usage: pillarbox ctl [--data DIR | --node URL] COMMAND ...\n"
                                    "\n"
                                    "Common tasks:\n"
                                    "  domain add DOMAIN           accept mail for a domain\n"
                                    "  domain dns DOMAIN           print the DNS records that the domain needs\n"
                                    "  user add ADDRESS            create a user\n"
                                    "  user list                   list the users\n"
                                    "  user passwd ADDRESS         change a user's password\n"
                                    "  user quota ADDRESS BYTES    limit the size of a user's mail\n"
                                    "  alias add ADDRESS TARGET    deliver an address's mail to another address\n"
                                    "  account import FILE         create users and aliases from a file\n"
                                    "  queue list                  list the mail that waits for delivery\n"
                                    "  trace ADDRESS               show what happened to a user's mail\n"
                                    "  account undelete ADDRESS    recover a user's deleted mail\n"
                                    "  backup DIR                  back up all mail\n"
                                    "  health                      check the cluster, and list what needs attention\n"
                                    "  console link                print a sign-in link for the web console\n"
                                    "\n"
                                    "More help:\n"
                                    "  pillarbox ctl help COMMAND  describe a command and its arguments\n"
                                    "  pillarbox ctl help WORD     list the commands that mention a word\n"
                                    "  pillarbox ctl help          list all commands\n";

const char *const ctl_group_titles[GROUP_COUNT] = {
    [GROUP_START] = "Start",
    [GROUP_MOVING_IN] = "Move in from another server",
    [GROUP_RECEIVING] = "Receive mail",
    [GROUP_SENDING] = "Send mail",
    [GROUP_USERS] = "Serve users",
    [GROUP_CUSTOMERS] = "Serve customers",
    [GROUP_CLUSTER] = "Run a cluster",
    [GROUP_RUNNING] = "Keep it running",
};

/* Whether the words begin like the command's name: "user", "user add" and "user add ALICE" for "user add". */
static bool may_mean(const char *name, int argc, char **argv)
{
    for (int i = 0; i < argc; i++) {
        size_t n = strcspn(name, " ");
        if (n > 0 && (strlen(argv[i]) != n || memcmp(argv[i], name, n) != 0)) {
            return false;
        }
        name += n + (name[n] == ' ');
    }
    return true;
}

static void command_print(FILE *out, const struct verb_def *cmd)
{
    char room[CTL_USAGE_BYTES];
    const char *args = ctl_usage(cmd, room);
    fprintf(out, "  %s%s%s\n      %s\n", cmd->name, args[0] != '\0' ? " " : "", args, cmd->help);
}

/* The commands that the words may mean; false when there is none. */
static bool commands_list(FILE *out, const char *head, int argc, char **argv)
{
    bool any = false;
    for (const struct verb_def *p = ctl_command_next(NULL); p != NULL; p = ctl_command_next(p)) {
        if (may_mean(p->name, argc, argv)) {
            if (!any) {
                fputs(head, out);
            }
            command_print(out, p);
            any = true;
        }
    }
    return any;
}

static bool is_about(const struct verb_def *cmd, const char *topic)
{
    return strcasestr(cmd->name, topic) != NULL || strcasestr(cmd->help, topic) != NULL ||
           strcasestr(ctl_group_titles[cmd->group], topic) != NULL;
}

/* The commands that mention the topic, by group; false when there is none. All mention the empty one. */
static bool groups_print(const char *topic)
{
    const char *last = NULL;
    for (enum verb_group group = GROUP_START; group < GROUP_COUNT; group++) {
        for (const struct verb_def *p = ctl_command_next(NULL); p != NULL; p = ctl_command_next(p)) {
            if (p->group != group || !is_about(p, topic)) {
                continue;
            }
            if (last != ctl_group_titles[group]) {
                printf("%s%s:\n", last == NULL ? usage_text : "\n", ctl_group_titles[group]);
                last = ctl_group_titles[group];
            }
            command_print(stdout, p);
        }
    }
    return last != NULL;
}

/* Tries the words as a phrase, such as a group's title, and then the first one alone. */
static bool topic_print(int argc, char **argv)
{
    char phrase[CTL_USAGE_BYTES];
    size_t n = (size_t)snprintf(phrase, sizeof(phrase), "%s", argv[0]);
    for (int i = 1; i < argc && n < sizeof(phrase); i++) {
        n += (size_t)snprintf(phrase + n, sizeof(phrase) - n, " %s", argv[i]);
    }
    return groups_print(phrase) || groups_print(argv[0]);
}

/* Names the commands that mention the word without beginning with it. */
static void related_print(char *word)
{
    bool any = false;
    for (const struct verb_def *p = ctl_command_next(NULL); p != NULL; p = ctl_command_next(p)) {
        if (!may_mean(p->name, 1, &word) && (strstr(p->name, word) != NULL || strstr(p->help, word) != NULL)) {
            printf("%s%s", any ? ", " : "\nSee also: ", p->name);
            any = true;
        }
    }
    if (any) {
        putchar('\n');
    }
}

static void params_print(const struct verb_def *cmd)
{
    char room[CTL_USAGE_BYTES];
    bool any = false;
    for (const struct verb_param *p = cmd->params; p != NULL && p->name != NULL; p++) {
        if (p->help == NULL || ctl_param_usage(p, room)[0] == '\0') {
            continue;
        }
        if (!any) {
            printf("\nArguments of %s:\n", cmd->name);
        }
        any = true;
        printf("    %-24s  %s", room, p->help);
        if (p->otherwise != NULL && p->otherwise[0] != '\0') {
            printf(" Default: `%s`.", p->otherwise);
        }
        putchar('\n');
    }
}

/* Returns ctl's word for a verb that other programs use, or else the verb itself. */
static const char *verb_usual(const char *typed)
{
    static const char *const synonyms[][2] = {{"create", "add"},  {"new", "add"},        {"delete", "remove"},
                                              {"del", "remove"},  {"rm", "remove"},      {"ls", "list"},
                                              {"flush", "retry"}, {"password", "passwd"}};
    for (size_t i = 0; i < sizeof(synonyms) / sizeof(synonyms[0]); i++) {
        if (strcmp(typed, synonyms[i][0]) == 0) {
            return synonyms[i][1];
        }
    }
    return typed;
}

/* Returns the command that is closest to the first two words, also in the other order, or else to the first word. */
static struct spelling command_closest(int argc, char **argv)
{
    char pair[SPELLING_BYTES_MAX + 2] = "";
    if (argc > 1) {
        snprintf(pair, sizeof(pair), "%s %s", argv[0], verb_usual(argv[1]));
    }
    struct spelling by_pair = {.typed = slice_str(pair)};
    struct spelling by_word = {.typed = slice_str(argv[0])};
    spelling_offer(&by_word, slice_str("help"));
    for (const struct verb_def *p = ctl_command_next(NULL); p != NULL; p = ctl_command_next(p)) {
        char swapped[SPELLING_BYTES_MAX + 2];
        struct slice rest = slice_str(p->name);
        const struct slice noun = piece_cut(&rest, ' ');
        spelling_offer(&by_word, noun);
        if (rest.n > 0) {
            snprintf(swapped, sizeof(swapped), "%.*s %.*s", (int)rest.n, (const char *)rest.p, (int)noun.n,
                     (const char *)noun.p);
            spelling_offer(&by_word, slice_str(p->name));
            spelling_offer(&by_pair, slice_str(p->name));
            spelling_offer_as(&by_pair, slice_str(swapped), slice_str(p->name));
        }
    }
    if (by_pair.name[0] == '\0') {
        return by_word;
    }
    by_pair.typed = by_word.typed; /* `pair` does not outlive this function. */
    return by_pair;
}

int ctl_help_overview(void)
{
    fputs(overview_text, stdout);
    return fflush(stdout) != 0 || ferror(stdout);
}

int ctl_help(int argc, char **argv)
{
    int words;
    const struct verb_def *cmd = ctl_command_find(argc, argv, &words);
    if (argc == 0) {
        groups_print("");
    } else if (commands_list(stdout, usage_text, argc, argv)) {
        if (cmd != NULL) {
            params_print(cmd);
        }
        if (argc == 1) {
            related_print(argv[0]);
        }
    } else if (!topic_print(argc, argv)) {
        struct spelling closest = command_closest(argc, argv);
        fprintf(stderr, "pillarbox ctl: no command mentions '%s'%s (`pillarbox ctl help` lists them all)\n", argv[0],
                spelling_hint(&closest));
    }
    return fflush(stdout) != 0 || ferror(stdout);
}

void ctl_help_usage(const struct verb_def *cmd)
{
    char room[CTL_USAGE_BYTES];
    fprintf(stderr, "usage: pillarbox ctl [--data DIR | --node URL] %s %s\n%s\n", cmd->name, ctl_usage(cmd, room),
            cmd->help);
}

void ctl_help_unknown_command(int argc, char **argv)
{
    char head[CTL_USAGE_BYTES];
    if (argv[0][0] == '-') {
        struct spelling option = {.typed = slice_str(argv[0])};
        spelling_offer_options(&option, COMMON_OPTIONS);
        fprintf(stderr, "pillarbox ctl: %s: the option is unknown, or lacks its value%s (see `pillarbox ctl help`)\n",
                argv[0], spelling_hint(&option));
        return;
    }
    struct spelling closest = command_closest(argc, argv);
    const char *hint = spelling_hint(&closest);
    if (hint[0] == '\0') {
        snprintf(head, sizeof(head), "pillarbox ctl: unknown command; these commands begin with '%s':\n", argv[0]);
        if (commands_list(stderr, head, 1, argv)) {
            return;
        }
    }
    const bool two_words = argc > 1 && strchr(closest.name, ' ') != NULL;
    snprintf(head, sizeof(head), "%s", argv[0]);
    if (two_words) {
        snprintf(head, sizeof(head), "%s %s", argv[0], argv[1]);
    }
    fprintf(stderr, "pillarbox ctl: unknown command '%s'%s (`pillarbox ctl help` lists them)\n", head, hint);
}

void ctl_help_bad_option(struct verb *v, const struct verb_def *cmd, const char *option, const char *problem)
{
    char room[CTL_USAGE_BYTES];
    struct spelling closest = {.typed = slice_sub(slice_str(option), 0, strcspn(option, "="))};
    for (const struct verb_param *p = cmd->params; p != NULL && p->name != NULL; p++) {
        spelling_offer_options(&closest, ctl_param_usage(p, room));
    }
    if ((cmd->forms & FORM_JSON) != 0) {
        spelling_offer_options(&closest, "--json --table");
    }
    spelling_offer_options(&closest, COMMON_OPTIONS);
    if (option[closest.typed.n] == '=' && slice_eq_str(closest.typed, closest.name)) {
        verb_warn(v, "%s: %s; separate %s from its value with a space", option, problem, closest.name);
    } else {
        verb_warn(v, "%s: %s%s", option, problem, spelling_hint(&closest));
    }
}
