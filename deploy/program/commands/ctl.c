/* `pillarbox ctl` and `pillarbox upgrade-check`: they find and load the configuration, and leave the rest to
 * deploy/admin. */
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/ctl/ctl_words.h"
#include "deploy/admin/upgrade/check.h"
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

/* Returns false after printing why the configuration cannot be loaded. */
static bool ctl_config_load(const char *command, bool may_be_installed, struct config_options *o, struct config *out)
{
    SCOPED_BUF(why, LAUNCH_REPORT_BYTES_MAX); /* ctl does not warn; the server does */
    const char *file = o->file;
    if (file == NULL && may_be_installed) {
        file = o->installed = installed_find(o);
    }
    return (file == NULL || !installed_denied(command, file, R_OK)) && launch_load(file, o, out, &why);
}

static bool names_node(int argc, char **argv)
{
    return word_index(argc, argv, "--data") < argc || word_index(argc, argv, "--node") < argc;
}

int ctl_command_run(const struct command *self, int argc, char **argv)
{
    struct config_options o = {0};
    SCOPED(config_fini) struct config c = {0};
    ctl_options_parse(&argc, argv, &o);
    if (!ctl_config_load(self->name, !names_node(argc, argv) && reads_installed(argc, argv), &o, &c)) {
        return 2;
    }
    return ctl_run_with(&c, &o, argc, argv);
}

const char upgrade_check_more[] =
    "Run this command of the new program while the last release is still running. It changes nothing. Give it the "
    "server's configuration file, environment and --set options. It takes the remaining keys from running.yaml in the "
    "data directory, and reaches the cluster as `pillarbox ctl` does. In a cluster, run it once with each different "
    "configuration.\n"
    "The exit status is 0 if no step is required, and 1 if mail or backups would stop without a step. It is 2 if the "
    "options or the configuration are wrong, and 3 if the check is incomplete.\n";

int upgrade_check_command_run(const struct command *self, int argc, char **argv)
{
    struct config_options o = {0};
    SCOPED(config_fini) struct config c = {0};
    ctl_options_parse(&argc, argv, &o);
    if (!ctl_config_load(self->name, !names_node(argc, argv), &o, &c) || !config_command_accepts(&c)) {
        return 2;
    }
    const int rc = ctl_run_command(&c, &o, &upgrade_check, argc, argv);
    if (rc == 2) {
        fprintf(stderr, "usage: pillarbox %s %s\n", self->name, self->args);
    }
    return rc;
}
