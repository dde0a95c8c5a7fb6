#include "deploy/program/launch/launch.h"

#include <getopt.h>
#include <stdio.h>

#include "deploy/program/service/fallback.h"
#include "deploy/program/service/monitor.h"
#include "deploy/program/service/notify.h"
#include "deploy/program/service/signals.h"
#include "proto/base/log.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

bool launch_options_parse(const struct command *self, int argc, char **argv, struct config_options *o)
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

bool launch_load(const char *file, const struct config_options *o, struct config *out, struct buf *why)
{
    if (config_load(out, file, o->sets, o->n_sets, why) != OK) {
        lines_print(log_priority(LOG_LEVEL_ERROR), slice_str("pillarbox: the configuration was refused"));
        lines_print(log_priority(LOG_LEVEL_ERROR), buf_slice(why));
        return false;
    }
    server_config_level_set(out);
    return true;
}

bool launch_load_and_warn(const struct config_options *o, struct config *out)
{
    SCOPED_BUF(why, LAUNCH_REPORT_BYTES_MAX);
    if (!launch_load(o->file, o, out, &why)) {
        return false;
    }
    lines_print("pillarbox: warning: ", buf_slice(&why));
    return true;
}

/* --- roles --- */

static int role_prepare_and_run(const struct command *self, struct service *s, char **command_line)
{
    enum err e = service_prepare(s, command_line);
    if (e != OK) {
        log_error("service.start", "cannot start the monitor process or the watchdog thread", LOG_ERR(e));
        return 1;
    }
    return self->role(s);
}

static int role_load_and_run(const struct command *self, struct service *s, char **command_line)
{
    const struct config_options *o = s->options;
    struct config c;
    SCOPED_BUF(why, LAUNCH_REPORT_BYTES_MAX);
    if (!launch_load(o->file, o, &c, &why)) {
        notify_status("the configuration was refused", buf_slice(&why));
        fallback_failed(buf_slice(&why));
        return 2;
    }
    server_config_warn(buf_slice(&why));
    s->config = &c;
    int rc = role_prepare_and_run(self, s, command_line);
    s->config = NULL;
    log_stop();
    config_fini(&c);
    return rc;
}

static int role_serve(const struct command *self, const struct config_options *o, char **argv)
{
    struct service s = {.name = self->name, .options = o};
    char **command_line = argv - 2;
    service_begin();
    int rc = role_load_and_run(self, &s, command_line);
    service_end();
    fallback_end();
    if ((s.restart || fallback_is_due()) && !signals_stop_wait(0)) {
        monitor_restart(command_line);
        rc = 1;
    }
    monitor_stop();
    return rc;
}

int launch_role(const struct command *self, int argc, char **argv)
{
    struct config_options o = {0};
    if (!launch_options_parse(self, argc, argv, &o)) {
        return COMMAND_USAGE;
    }
    return role_serve(self, &o, argv);
}

int launch_storage(const struct command *self, int argc, char **argv)
{
    struct config_options o = {0};
    if (!launch_options_parse(self, argc, argv, &o)) {
        return COMMAND_USAGE;
    }
    o.file = fallback_begin(o.file);
    return role_serve(self, &o, argv);
}
