#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "deploy/config/connections/cluster_tls.h"
#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/ctl/ctl_help.h"
#include "deploy/admin/ctl/ctl_out.h"
#include "deploy/admin/ctl/ctl_words.h"
#include "proto/base/scope.h"

#define EXIT_USAGE 2
#define PROBE_MS 3000 /* for a node that has another one behind it in --node */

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
        ctl_help_bad_option(v, cmd, words.option, words.problem);
    } else if (words.problem != NULL) {
        verb_warn(v, "%s", words.problem);
    }
    return EXIT_USAGE;
}

static int main_run(struct verb *v, struct ctl *c, int argc, char **argv)
{
    int words;
    const struct verb_def *cmd = ctl_command_find(argc, argv, &words);
    if (cmd == NULL) {
        ctl_help_unknown_command(argc, argv);
        return EXIT_USAGE;
    }
    int rc = command_run(v, c, cmd, argc - words, argv + words);
    if (rc == EXIT_USAGE) {
        ctl_help_usage(cmd);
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
        fprintf(stderr, "pillarbox ctl: no answer from %s; trying the next node\n", urls);
        memmove(urls, comma + 1, strlen(comma + 1) + 1);
    }
}

/* The values of --data and --node, or NULL. */
struct ctl_target {
    const char *data;
    const char *node;
};

static struct ctl_target target_take(int *argc, char **argv)
{
    const char *data = ctl_option(argc, argv, "--data");
    return (struct ctl_target){.data = data, .node = ctl_option(argc, argv, "--node")};
}

/* If cmd is NULL, the first words name the command. */
static int target_run(const struct config *config, const struct config_options *options, struct ctl_target target,
                      const struct verb_def *cmd, int argc, char **argv)
{
    char url[1200];
    struct ctl c = {.config = config,
                    .options = options,
                    .data_dir = target.data != NULL ? target.data : config->data_dir,
                    .by_data = target.data != NULL,
                    .by_url = target.node != NULL,
                    .default_shards = config->storage_shards,
                    .dedupe_ms = config->storage_dedupe_ms,
                    .map_bytes = config->storage_map_bytes};
    struct verb verb = {.url = url};
    ctl_caller_init(&c);
    snprintf(url, sizeof(url), "ipc://%s/ctl.sock", c.data_dir);
    if (target.node != NULL) {
        snprintf(url, sizeof(url), "%s", target.node);
        if (!tls_open(config, &verb)) {
            return cmd != NULL ? EXIT_USAGE : 1;
        }
        node_choose(&c, url, verb.tls);
    }
    int rc = cmd != NULL ? command_run(&verb, &c, cmd, argc, argv) : main_run(&verb, &c, argc, argv);
    if (rc == 1 && verb.unanswered) {
        fprintf(stderr, "pillarbox ctl: no answer from %s: is the node running?\n", url);
    }
    verb_close(&verb);
    return rc;
}

int ctl_run_command(const struct config *config, const struct config_options *options, const struct verb_def *cmd,
                    int argc, char **argv)
{
    signal(SIGPIPE, SIG_IGN);
    const struct ctl_target target = target_take(&argc, argv);
    return target_run(config, options, target, cmd, argc, argv);
}

int ctl_main(const struct config *config, const struct config_options *options, int argc, char **argv)
{
    signal(SIGPIPE, SIG_IGN); /* a closed pipe must not end a command between two of its writes */
    const struct ctl_target target = target_take(&argc, argv);
    bool asked = help_asked(&argc, argv);
    if (argc > 0 && strcmp(argv[0], "help") == 0) {
        return ctl_help(argc - 1, argv + 1);
    }
    if (asked) {
        return ctl_help(argc, argv);
    }
    if (argc == 0) {
        return ctl_help_overview();
    }
    return target_run(config, options, target, NULL, argc, argv);
}
