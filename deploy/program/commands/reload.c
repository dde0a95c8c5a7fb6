/* `pillarbox reload`: finds the running processes, has each read its configuration again, and prints its report. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "deploy/admin/ctl/ctl_words.h"
#include "deploy/config/config_load.h"
#include "deploy/config/installed.h"
#include "deploy/program/commands/commands.h"
#include "deploy/program/service/control.h"
#include "proto/base/scope.h"

const char reload_command_more[] =
    "The process rereads its certificates and the configuration file, environment and `--set` options that it was "
    "started with. The command prints which keys were applied, which need a restart, and what was refused. If the file "
    "contains an error, no key is changed. The exit status is 1 if anything was refused. Only root and the server's "
    "user may reload.\nThe processes to reload are selected by the first of the following that applies: `--pid`; "
    "`$MAINPID` in a unit's `ExecReload=`; `--config` (all processes that were started with this file); `--data` or "
    "`$PILLARBOX_DATA_DIR`; ./pillarbox-data if it exists; " INSTALLED_FOLDER "/" INSTALLED_NAME ".";

struct search {
    struct control_name wanted;
    const char *how; /* for a message: "... runs with this " */
    const char *what;
};

/* Other units' commands have a MAINPID too, so it counts only if that process is ours. */
static bool main_pid_search(struct search *out)
{
    struct control_name found[CONTROL_FOUND_MAX];
    *out = (struct search){.how = "id", .what = getenv("MAINPID")};
    return slice_u64(slice_str(out->what), &out->wanted.pid) == OK && out->wanted.pid != 0 &&
           control_find(&out->wanted, found) > 0;
}

static struct search path_search(const char *file, const char *data_dir)
{
    static const struct config_options none = {0};
    if (file == NULL && data_dir == NULL) {
        file = installed_find(&none);
        data_dir = getenv("PILLARBOX_DATA_DIR");
    }
    if (file != NULL) {
        return (struct search){{.file = control_file_hash(file)}, "configuration", file};
    }
    if (data_dir == NULL) {
        data_dir = config_key_find("data_dir")->fallback;
    }
    return (struct search){{.data_dir = control_folder_hash(data_dir)}, "data directory", data_dir};
}

static bool search_parse(int argc, char **argv, struct search *out)
{
    const char *pid = ctl_option(&argc, argv, "--pid");
    const char *file = ctl_option(&argc, argv, "--config");
    const char *data_dir = ctl_option(&argc, argv, "--data");
    if (argc > 0) {
        return false;
    }
    if (pid != NULL) {
        *out = (struct search){.how = "id", .what = pid};
        return slice_u64(slice_str(pid), &out->wanted.pid) == OK && out->wanted.pid != 0;
    }
    if (!main_pid_search(out)) {
        *out = path_search(file, data_dir);
    }
    return true;
}

static void none_found_say(const struct search *s)
{
    struct control_name others[CONTROL_FOUND_MAX];
    size_t n = control_find(&(struct control_name){0}, others);
    fprintf(stderr, "pillarbox reload: no running server uses the %s %s\n", s->how, s->what);
    if (n == 0) {
        return;
    }
    fputs("pillarbox reload: use --pid to select one of the running servers:", stderr);
    for (size_t i = 0; i < n; i++) {
        fprintf(stderr, " %" PRIu64, others[i].pid);
    }
    fputc('\n', stderr);
}

static bool process_reload(const struct control_name *name)
{
    enum control_outcome outcome;
    SCOPED_BUF(report, CONTROL_TEXT_BYTES_MAX);
    enum err e = control_call(name, CONTROL_RELOAD, &outcome, &report);
    if (e != OK) {
        fprintf(stderr, "pillarbox reload: process %" PRIu64 " did not answer: %s\n", name->pid, err_text(e));
        return false;
    }
    if (outcome == CONTROL_DENIED) {
        fprintf(stderr,
                "pillarbox reload: the server process %" PRIu64
                " belongs to another Unix user; run the command with sudo\n",
                name->pid);
        return false;
    }
    printf("%.*s", (int)report.len, (const char *)buf_slice(&report).p);
    return outcome == CONTROL_DONE;
}

int reload_command_run(const struct command *self, int argc, char **argv)
{
    struct control_name found[CONTROL_FOUND_MAX];
    struct search s;
    (void)self;
    if (!search_parse(argc, argv, &s)) {
        return COMMAND_USAGE;
    }
    size_t n = control_find(&s.wanted, found);
    if (n == 0) {
        none_found_say(&s);
        return 1;
    }
    bool good = true;
    for (size_t i = 0; i < n; i++) {
        good = process_reload(&found[i]) && good;
    }
    return !good;
}
