/* `pillarbox ctl`: finds and loads the configuration, and leaves the rest to deploy/admin/ctl. */
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/ctl/ctl_words.h"
#include "deploy/config/installed.h"
#include "deploy/program/commands/commands.h"
#include "deploy/program/launch/launch.h"
#include "proto/base/scope.h"

/* ctl's commands have options of their own, so only --config and --set are removed. */
static void ctl_options_parse(int *argc, char **argv, struct config_options *o)
{
    const char *value;
    while ((value = ctl_option(argc, argv, "--config")) != NULL) {
        o->file = value;
    }
    while (o->n_sets < CONFIG_SETS_MAX && (value = ctl_option(argc, argv, "--set")) != NULL) {
        o->sets[o->n_sets++].assignment = value;
    }
}

/* Returns argc if the word is not there. */
static int word_index(int argc, char **argv, const char *word)
{
    int i = 0;
    while (i < argc && strcmp(argv[i], word) != 0) {
        i++;
    }
    return i;
}

static bool asks_for_help(int argc, char **argv)
{
    return argc == 0 || strcmp(argv[0], "help") == 0 || word_index(argc, argv, "--help") < argc ||
           word_index(argc, argv, "-h") < argc;
}

static bool needs_no_node(int argc, char **argv)
{
    return asks_for_help(argc, argv) || (argc > 1 && strcmp(argv[0], "backup") == 0 &&
                                         (strcmp(argv[1], "verify") == 0 || strcmp(argv[1], "receive") == 0));
}

/* The commands that only look at a backup need its key, but must also work for users who may not read the file. */
static bool reads_installed(int argc, char **argv)
{
    return !asks_for_help(argc, argv) && (!needs_no_node(argc, argv) || access(installed_path(), R_OK) == 0);
}

static int ctl_run_with(const struct config *c, const struct config_options *o, int argc, char **argv)
{
    char socket[PATH_MAX];
    const char *data_dir = c->data_dir;
    int data = word_index(argc, argv, "--data");
    if (data + 1 < argc) {
        data_dir = argv[data + 1];
    }
    snprintf(socket, sizeof(socket), "%s/ctl.sock", data_dir);
    bool by_socket = !needs_no_node(argc, argv) && word_index(argc, argv, "--node") == argc;
    if (by_socket && installed_denied("ctl", socket, R_OK | W_OK)) {
        return 1;
    }
    return ctl_main(c, o, argc, argv);
}

int ctl_command_run(const struct command *self, int argc, char **argv)
{
    struct config_options o = {0};
    struct config c;
    SCOPED_BUF(why, LAUNCH_REPORT_BYTES_MAX); /* ctl does not warn; the server does */
    (void)self;
    ctl_options_parse(&argc, argv, &o);
    const char *file = o.file;
    bool named = word_index(argc, argv, "--data") < argc || word_index(argc, argv, "--node") < argc;
    if (file == NULL && !named && reads_installed(argc, argv)) {
        file = o.installed = installed_find(&o);
    }
    if (file != NULL && installed_denied("ctl", file, R_OK)) {
        return 2;
    }
    if (!launch_load(file, &o, &c, &why)) {
        return 2;
    }
    int rc = ctl_run_with(&c, &o, argc, argv);
    config_fini(&c);
    return rc;
}
