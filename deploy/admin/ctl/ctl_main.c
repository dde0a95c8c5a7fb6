#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "deploy/config/connections/cluster_tls.h"
#include "deploy/admin/ctl/ctl.h"
#include "proto/base/scope.h"
#include "deploy/admin/ctl/ctl_out.h"
#include "deploy/admin/ctl/ctl_words.h"

#define EXIT_USAGE 2
#define PROBE_MS 3000 /* for a node that has another one behind it in --node */

extern const struct verb_def *const ctl_table[];

static const char usage_text[] =
    "usage: pillarbox ctl [--data DIR | --node URL] COMMAND ...\n\n"
    "  --data DIR   talk to the storage node of this data directory, through its socket (default: data_dir)\n"
    "  --node URL   talk to a storage node, e.g. tcp://127.0.0.1:2100; of several, with commas, to the first that "
    "answers\n"
    "  --json       one JSON document, where a command names it\n"
    "  --table      there also: a table as on a terminal, instead of lines for scripts\n\n";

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

const struct verb_def *ctl_command_next(const struct verb_def *after)
{
    const struct verb_def *const *tables[] = {verbs_table, ctl_table};
    const struct verb_def *next = NULL;
    for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++) {
        for (const struct verb_def *const *p = tables[i]; *p != NULL; p++) {
            if ((after == NULL || strcmp((*p)->name, after->name) > 0) &&
                (next == NULL || strcmp((*p)->name, next->name) < 0)) {
                next = *p;
            }
        }
    }
    return next;
}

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
static bool main_list(FILE *out, const char *head, int argc, char **argv)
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
            printf(" (default: %s)", p->otherwise);
        }
        putchar('\n');
    }
}

static const struct verb_def *command_find(int argc, char **argv, int *out_words);

static int main_help(int argc, char **argv)
{
    int words;
    const struct verb_def *cmd = command_find(argc, argv, &words);
    if (argc == 0) {
        groups_print("");
    } else if (main_list(stdout, usage_text, argc, argv)) {
        if (cmd != NULL) {
            params_print(cmd);
        }
        if (argc == 1) {
            related_print(argv[0]);
        }
    } else if (!topic_print(argc, argv)) {
        fprintf(stderr, "pillarbox ctl: no command mentions '%s' (`pillarbox ctl help` lists them all)\n", argv[0]);
    }
    return fflush(stdout) != 0 || ferror(stdout);
}

/* Whether --help or -h is among the arguments. Removes them. */
static bool help_asked(int *argc, char **argv)
{
    int kept = 0;
    for (int i = 0; i < *argc; i++) {
        if (strcmp(argv[i], "--help") != 0 && strcmp(argv[i], "-h") != 0) {
            argv[kept++] = argv[i];
        }
    }
    bool asked = kept < *argc;
    *argc = kept;
    return asked;
}

/* How many words of argv name the command; 0 = not this one. */
static int words_match(const char *name, int argc, char **argv)
{
    int words = 0;
    while (*name != '\0') {
        size_t n = strcspn(name, " ");
        if (words == argc || strlen(argv[words]) != n || memcmp(argv[words], name, n) != 0) {
            return 0;
        }
        words++;
        name += n + (name[n] == ' ');
    }
    return words;
}

static void usage(const struct verb_def *cmd)
{
    char room[CTL_USAGE_BYTES];
    fprintf(stderr, "usage: pillarbox ctl [--data DIR | --node URL] %s %s\n%s\n", cmd->name, ctl_usage(cmd, room),
            cmd->help);
}

static int unknown(char **argv)
{
    if (main_list(stderr, "pillarbox ctl: unknown command; there are\n", 1, argv)) {
        return EXIT_USAGE;
    }
    if (argv[0][0] == '-') {
        fprintf(stderr, "pillarbox ctl: %s: unknown, or without its value (`pillarbox ctl help`)\n", argv[0]);
    } else {
        fprintf(stderr, "pillarbox ctl: unknown command '%s' (`pillarbox ctl help` lists them)\n", argv[0]);
    }
    return EXIT_USAGE;
}

/* Whatever the command says, it has failed if its output is lost. A reader that has gone (`| head`) knows that. */
static int output_close(struct ctl_out *out, int rc)
{
    int error = ctl_out_close(out);
    if (error != 0 && error != EPIPE) {
        fprintf(stderr, "pillarbox ctl: the output could not be written: %s\n", strerror(error));
    }
    if (rc == 0 && error != 0) {
        return 1;
    }
    return rc;
}

static enum verb_form form_choose(const struct verb_def *cmd, const struct ctl_words *words)
{
    if (words->json) {
        return FORM_JSON;
    }
    if (words->table || ((cmd->forms & FORM_JSON) != 0 && isatty(STDOUT_FILENO))) {
        return FORM_TABLE;
    }
    return FORM_LINES;
}

static int words_run(struct verb *v, const struct verb_def *cmd, const struct ctl_words *words)
{
    static const int statuses[] = {
        [VERB_DONE] = 0, [VERB_FAILED] = 1, [VERB_REFUSED] = EXIT_USAGE, [VERB_UNDECIDED] = 3, [VERB_WARNED] = 4};
    struct ctl *c = ctl_of(v);
    c->caller.form = form_choose(cmd, words);
    if (verb_report(v, ctl_out_new(c->caller.form, &c->out), NULL) != OK) {
        return 1;
    }
    const enum verb_outcome outcome = verb_run(v, cmd, words->args, words->n_args);
    ctl_document_fini(&c->document);
    return output_close(c->out, statuses[outcome]);
}

static int command_run(struct verb *v, struct ctl *c, const struct verb_def *cmd, int argc, char **argv)
{
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    struct ctl_words words = {.args = arena_calloc(&arena, (size_t)argc + 1, sizeof(*words.args))};
    if (verb_open(v, &c->caller, cmd->name) != OK || words.args == NULL) {
        verb_report(v, ERR_NOMEM, NULL);
        return 1;
    }
    if (ctl_words_parse(cmd, argc, argv, &words)) {
        return words_run(v, cmd, &words);
    }
    if (words.option != NULL) {
        verb_warn(v, "%s: %s", words.option, words.problem);
    } else if (words.problem != NULL) {
        verb_warn(v, "%s", words.problem);
    }
    return EXIT_USAGE;
}

/* NULL if the words do not begin with the whole name of a command. */
static const struct verb_def *command_find(int argc, char **argv, int *out_words)
{
    const struct verb_def *cmd = NULL;
    int words = 0;
    for (const struct verb_def *p = ctl_command_next(NULL); p != NULL;
         p = ctl_command_next(p)) { /* "backup verify" is not "backup" */
        int n = words_match(p->name, argc, argv);
        if (n > words) {
            cmd = p;
            words = n;
        }
    }
    *out_words = words;
    return cmd;
}

static int main_run(struct verb *v, struct ctl *c, int argc, char **argv)
{
    int words;
    const struct verb_def *cmd = command_find(argc, argv, &words);
    if (cmd == NULL) {
        return unknown(argv);
    }
    int rc = command_run(v, c, cmd, argc - words, argv + words);
    if (rc == EXIT_USAGE) {
        usage(cmd);
    }
    return rc;
}

/* TLS for a node on another machine, as a frontend uses it. */
static bool tls_open(const struct config *config, struct verb *verb)
{
    SCOPED_BUF(why, 4096);
    if (cluster_tls_open(config, CLUSTER_SIDE_FRONTEND, &verb->tls, &why) != OK) {
        struct slice w = buf_slice(&why);
        fprintf(stderr, "pillarbox ctl: %.*s\n", (int)w.n, (const char *)w.p);
        return false;
    }
    return true;
}

static bool node_answers(const struct ctl *c, const char *url, struct rpc_tls *tls)
{
    Pb__ReadMap map = PB__READ_MAP__INIT;
    const struct verb_exchange x = {.call = rpc_map(&map, NULL), .timeout_ms = PROBE_MS};
    struct verb probe = {.url = url, .tls = tls};
    map.no_tables = true;
    bool answers = verb_open(&probe, &c->caller, "") == OK && verb_exchange(&probe, &x) == OK;
    probe.tls = NULL; /* the caller's */
    verb_close(&probe);
    return answers;
}

/* Of several addresses, leaves the first that answers, or else the last. */
static void node_choose(const struct ctl *c, char *urls, struct rpc_tls *tls)
{
    for (char *comma = strstr(urls, ",tcp://"); comma != NULL; comma = strstr(urls, ",tcp://")) {
        *comma = '\0';
        if (node_answers(c, urls, tls)) {
            return;
        }
        fprintf(stderr, "pillarbox ctl: no answer from %s; the next node is asked\n", urls);
        memmove(urls, comma + 1, strlen(comma + 1) + 1);
    }
}

int ctl_main(const struct config *config, const struct config_options *options, int argc, char **argv)
{
    char url[1200];
    signal(SIGPIPE, SIG_IGN); /* a closed pipe must not end a command between two of its writes */
    const char *data = ctl_option(&argc, argv, "--data");
    const char *node = ctl_option(&argc, argv, "--node");
    bool asked = help_asked(&argc, argv);
    if (argc > 0 && strcmp(argv[0], "help") == 0) {
        return main_help(argc - 1, argv + 1);
    }
    if (argc == 0 || asked) {
        return main_help(argc, argv);
    }
    struct ctl c = {.config = config,
                    .options = options,
                    .data_dir = data != NULL ? data : config->data_dir,
                    .by_data = data != NULL,
                    .by_url = node != NULL,
                    .default_shards = config->storage_shards,
                    .dedupe_ms = config->storage_dedupe_ms,
                    .map_bytes = config->storage_map_bytes};
    struct verb verb = {.url = url};
    ctl_caller_init(&c);
    snprintf(url, sizeof(url), "ipc://%s/ctl.sock", c.data_dir);
    if (node != NULL) {
        snprintf(url, sizeof(url), "%s", node);
        if (!tls_open(config, &verb)) {
            return 1;
        }
        node_choose(&c, url, verb.tls);
    }
    int rc = main_run(&verb, &c, argc, argv);
    if (rc == 1 && verb.unanswered) {
        fprintf(stderr, "pillarbox ctl: no answer from %s: is the node running?\n", url);
    }
    verb_close(&verb);
    return rc;
}
