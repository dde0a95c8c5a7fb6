/* The one executable: picks the command and runs it. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "deploy/program/commands/commands.h"
#include "deploy/admin/ctl/ctl.h"
#include "deploy/config/spelling.h"
#include "deploy/program/launch/launch.h"
#include "deploy/program/manual/completion.h"
#include "deploy/program/manual/manual.h"
#include "deploy/program/manual/reference.h"
#include "deploy/program/roles/roles.h"
#include "deploy/program/scaling/prestop.h"
#include "deploy/program/setup/setup.h"
#include "proto/base/crash.h"
#include "proto/base/fault.h"
#include "proto/base/log.h"
#include "proto/base/version.h"

#define CONFIG_ARGS "[--config FILE] [--set KEY=VALUE]..."

static int version_run(const struct command *self, int argc, char **argv)
{
    (void)self;
    (void)argc;
    (void)argv;
    printf("pillarbox %s\n", PB_VERSION);
    return 0;
}

const struct command commands[] = {
    {"all", CONFIG_ARGS, "run a storage node and the frontends in one process", NULL, launch_role, role_all},
    {"storage", CONFIG_ARGS, "run a storage node", NULL, launch_storage, role_storage},
    {"frontend", CONFIG_ARGS, "run the SMTP, submission, LMTP, POP3, IMAP and ManageSieve frontends and the relay",
     NULL, launch_role, role_frontend},
    {"mx", CONFIG_ARGS, "run only SMTP for mail from other servers, with no access to stored mail", NULL, launch_role,
     role_mx},
    {"relay", CONFIG_ARGS, "run only the relay, which sends queued mail to other servers", NULL, launch_role,
     role_relay},
    {"api", CONFIG_ARGS, "run the HTTP API and the console", NULL, launch_role, role_api},
    {"setup", SETUP_ARGS, "set up a new server with a certificate, its first domain and users", setup_more, setup_run,
     NULL},
    {"ctl", CONFIG_ARGS " [--data DIR | --node URL] COMMAND ...",
     "run an administrative command; `pillarbox ctl help` lists the commands", NULL, ctl_command_run, NULL},
    {"reload", "[--config FILE | --data DIR | --pid PID]", "make a running server reload its configuration",
     reload_command_more, reload_command_run, NULL},
    {"upgrade-check", CONFIG_ARGS " [--data DIR | --node URL] [--json]",
     "name the steps that a running installation needs before an upgrade to this release", upgrade_check_more,
     upgrade_check_command_run, NULL},
    {"prestop", CONFIG_ARGS " [--patience TIME]",
     "in Kubernetes, drain a storage node whose pod is being removed by a scale-down", prestop_more, prestop_run, NULL},
    {"probe", "URL...", "test whether a server answers over SMTP, IMAP or POP3, with TLS", probe_command_more,
     probe_command_run, NULL},
    {"config", CONFIG_ARGS, "print the effective configuration with every key's documentation", NULL,
     config_command_run, NULL},
    {"openapi", "", "print the OpenAPI document of the HTTP API", NULL, openapi_command_run, NULL},
    {"metrics", "", "print the name, description and labels of every metric", NULL, reference_metrics_run, NULL},
    {"commands", "", "print all commands of pillarbox and ctl with their options, as JSON", NULL,
     reference_commands_run, NULL},
    {"manual", "pillarbox.8|pillarbox-ctl.8|pillarbox.yaml.5", "print a manual page in roff format", NULL, manual_run,
     NULL},
    {"completion", "bash|zsh|fish", "print a shell completion script", NULL, completion_run, NULL},
    {"version", "", "print the version", NULL, version_run, NULL},
    {NULL},
};

static const struct command *command_find(const char *name)
{
    for (const struct command *c = commands; c->name != NULL; c++) {
        if (strcmp(c->name, name) == 0) {
            return c;
        }
    }
    return NULL;
}

static void commands_print(FILE *out)
{
    fputs("usage: pillarbox COMMAND " CONFIG_ARGS " [arguments]\n\n", out);
    for (const struct command *c = commands; c->name != NULL; c++) {
        fprintf(out, "  %-13s %s\n", c->name, c->help);
    }
    fputs("\nRun `pillarbox COMMAND --help` for details.\n", out);
}

static bool is_help(const char *word)
{
    return strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0;
}

/* Suggests a correction for each word that is close to one of the command's options. */
static void options_suggest(const struct command *c, int argc, char **argv)
{
    for (int i = 0; i < argc; i++) {
        struct spelling closest = {.typed = slice_sub(slice_str(argv[i]), 0, strcspn(argv[i], "="))};
        spelling_offer_options(&closest, c->args);
        const char *hint = spelling_hint(&closest);
        if (argv[i][0] == '-' && hint[0] != '\0') {
            fprintf(stderr, "pillarbox %s: unknown option '%s'%s\n", c->name, argv[i], hint);
        }
    }
}

static void unknown_command_report(int argc, char **argv)
{
    int words;
    struct spelling closest = {.typed = slice_str(argv[0])};
    const struct verb_def *of_ctl = ctl_command_find(argc, argv, &words);
    if (of_ctl != NULL) {
        fprintf(stderr, "pillarbox: unknown command '%s'; did you mean 'pillarbox ctl %s'?\n\n", argv[0], of_ctl->name);
        return;
    }
    for (const struct command *c = commands; c->name != NULL; c++) {
        spelling_offer(&closest, slice_str(c->name));
    }
    fprintf(stderr, "pillarbox: unknown command '%s'%s (the commands for users, domains and the like follow `ctl`)\n\n",
            argv[0], spelling_hint(&closest));
}

static int command_run(const struct command *c, int argc, char **argv)
{
    /* ctl has help for each of its commands, and completion is given any words that were typed. */
    bool own_help = c->run == ctl_command_run || (c->run == completion_run && argc > 1);
    for (int i = 0; i < argc && !own_help; i++) {
        if (is_help(argv[i])) {
            manual_help_print(c);
            return 0;
        }
    }
    int rc = c->run(c, argc, argv);
    if (rc == COMMAND_USAGE) {
        options_suggest(c, argc, argv);
        fprintf(stderr, "usage: pillarbox %s %s\n", c->name, c->args);
        return 2;
    }
    return rc;
}

/* `help COMMAND WORD...` is `COMMAND --help WORD...`. */
static int help_run(int argc, char **argv)
{
    static char option[] = "--help";
    const struct command *c = argc > 0 ? command_find(argv[0]) : NULL;
    if (c == NULL) {
        commands_print(stdout);
        return 0;
    }
    argv[0] = option;
    return command_run(c, c->run == ctl_command_run ? argc : 1, argv);
}

/* Opens descriptors 0 to 2 if they are closed. Otherwise the next file that is opened, such as the store, would get the
 * log lines. */
static void standard_fds_open(void)
{
    int fd = 0;
    while (fd >= 0 && fd <= STDERR_FILENO) {
        fd = open("/dev/null", O_RDWR);
    }
    if (fd > STDERR_FILENO) {
        close(fd);
    }
}

/* For the crash tests only. A misspelt fault is an error: otherwise the test would believe that the program
 * survived it. */
static enum err faults_arm(void)
{
    const char *spec = getenv("PILLARBOX_FAULT");
    enum err e = fault_arm(spec);
    if (e != OK) {
        fprintf(stderr,
                "pillarbox: PILLARBOX_FAULT=%s: the value must be NAME:N[:kill|error]; see proto/base/fault.h\n", spec);
    } else if (spec != NULL) {
        log_warn("fault.armed", "fault injection is enabled, so this process will fail on purpose",
                 LOG_STR("fault", spec));
    }
    return e;
}

int main(int argc, char **argv)
{
    standard_fds_open();
    log_journal_detect();
    crash_handlers_install();
    signal(SIGXFSZ, SIG_IGN); /* so that a file at its size limit (ulimit -f) is handled like a full disk */
    if (faults_arm() != OK) {
        return 2;
    }
    if (argc < 2) {
        commands_print(stderr);
        return 2;
    }
    if (strcmp(argv[1], "help") == 0 || is_help(argv[1])) {
        return help_run(argc - 2, argv + 2);
    }
    if (strcmp(argv[1], "--version") == 0) {
        return version_run(NULL, 0, NULL);
    }
    const struct command *c = command_find(argv[1]);
    if (c == NULL) {
        unknown_command_report(argc - 1, argv + 1);
        commands_print(stderr);
        return 2;
    }
    return command_run(c, argc - 2, argv + 2);
}
