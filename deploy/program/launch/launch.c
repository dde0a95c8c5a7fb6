#include "deploy/program/launch/launch.h"

#include <errno.h>
#include <getopt.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "deploy/admin/ctl/ctl_words.h"
#include "deploy/config/installed.h"
#include "deploy/program/roles/roles.h"
#include "deploy/program/service/fallback.h"
#include "deploy/program/service/notify.h"
#include "proto/base/log.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define REPORT_BYTES_MAX (64 * 1024)

/* Reads the options that every role has. False: there are others, which was said. */
static bool options_parse(const struct command *self, int argc, char **argv, struct config_options *o)
{
    static const struct option longs[] = {
        {"config", required_argument, NULL, 'c'}, {"set", required_argument, NULL, 's'}, {NULL, 0, NULL, 0}};
    int got;
    while ((got = getopt_long(argc + 1, argv - 1, "+c:s:", longs, NULL)) != -1) { /* it wants the command's name */
        if (got == 'c') {
            o->file = optarg;
        } else if (got == 's' && o->n_sets < CONFIG_SETS_MAX) {
            o->sets[o->n_sets++].assignment = optarg;
        } else {
            return false;
        }
    }
    if (optind <= argc) {
        fprintf(stderr, "pillarbox %s: unexpected argument '%s'\n", self->name, argv[optind - 1]);
    }
    return optind > argc;
}

static void lines_print(const char *prefix, struct slice text)
{
    while (text.n > 0) {
        struct slice line = piece_cut(&text, '\n');
        fprintf(stderr, "%s%.*s\n", prefix, (int)line.n, (const char *)line.p);
    }
}

/* As config_load. It prints a refusal, and sets the level of the log. */
static bool launch_load(const char *file, const struct config_options *o, struct config *out, struct buf *why)
{
    if (config_load(out, file, o->sets, o->n_sets, why) != OK) {
        lines_print(log_priority(LOG_LEVEL_ERROR), slice_str("pillarbox: the configuration was refused"));
        lines_print(log_priority(LOG_LEVEL_ERROR), buf_slice(why));
        return false;
    }
    server_config_level_set(out);
    return true;
}

/* --- roles --- */

static int role_load_and_run(const struct command *self, struct service *s)
{
    const struct config_options *o = s->options;
    struct config c;
    SCOPED_BUF(why, REPORT_BYTES_MAX);
    if (!launch_load(o->file, o, &c, &why)) {
        notify_status("the configuration was refused", buf_slice(&why));
        fallback_failed(buf_slice(&why));
        return 2;
    }
    server_config_warn(buf_slice(&why));
    log_start();
    s->config = &c;
    int rc = self->role(s);
    s->config = NULL;
    log_stop();
    config_fini(&c);
    return rc;
}

int launch_role(const struct command *self, int argc, char **argv)
{
    struct config_options o = {0};
    if (!options_parse(self, argc, argv, &o)) {
        return COMMAND_USAGE;
    }
    struct service s = {.name = self->name, .options = &o};
    int rc = 1;
    if (self->role == role_storage) {
        o.file = fallback_begin(o.file);
    }
    enum err e = service_begin();
    if (e == OK) {
        rc = role_load_and_run(self, &s);
    } else {
        log_error("service.start", "the watchdog's thread could not be made", LOG_ERR(e));
    }
    service_end();
    fallback_end();
    if ((s.restart || fallback_is_due()) && !signals_stop_wait(0)) {
        execvp(argv[-2], argv - 2); /* the whole command line */
        log_error("service.restart", "the program could not be started again", LOG_STR("why", strerror(errno)));
        return 1;
    }
    return rc;
}

int launch_config_load(const struct command *self, int argc, char **argv, struct config *out)
{
    struct config_options o = {0};
    SCOPED_BUF(why, REPORT_BYTES_MAX);
    if (!options_parse(self, argc, argv, &o)) {
        return COMMAND_USAGE;
    }
    if (self->run != launch_config) {
        o.file = fallback_file_of_node(o.file);
    }
    if (!launch_load(o.file, &o, out, &why)) {
        return 2;
    }
    lines_print("pillarbox: warning: ", buf_slice(&why));
    return 0;
}

int launch_config(const struct command *self, int argc, char **argv)
{
    struct config c;
    int rc = launch_config_load(self, argc, argv, &c);
    if (rc != 0) {
        return rc;
    }
    rc = role_config(&c);
    config_fini(&c);
    return rc;
}

/* --- ctl --- */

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

/* Help, and the commands that only look at a backup, must work for users who may not read the installed file. */
static bool needs_no_node(int argc, char **argv)
{
    if (argc == 0 || strcmp(argv[0], "help") == 0 || word_index(argc, argv, "--help") < argc ||
        word_index(argc, argv, "-h") < argc) {
        return true;
    }
    return argc > 1 && strcmp(argv[0], "backup") == 0 &&
           (strcmp(argv[1], "verify") == 0 || strcmp(argv[1], "receive") == 0);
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

int launch_ctl(const struct command *self, int argc, char **argv)
{
    struct config_options o = {0};
    struct config c;
    SCOPED_BUF(why, REPORT_BYTES_MAX); /* ctl does not warn; the server does */
    (void)self;
    ctl_options_parse(&argc, argv, &o);
    const char *file = o.file;
    bool named = word_index(argc, argv, "--data") < argc || word_index(argc, argv, "--node") < argc;
    if (file == NULL && !named && !needs_no_node(argc, argv)) {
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
