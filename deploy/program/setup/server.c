/* Gets the running processes to use what setup has written. */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "deploy/config/installed.h"
#include "deploy/program/service/control.h"
#include "deploy/program/setup/steps.h"
#include "proto/base/scope.h"

#define RESTART_POLL_MS 50
#define RESTART_S_MAX 600

static size_t processes_find(const struct setup *s, uint64_t pid, struct control_name out[CONTROL_FOUND_MAX])
{
    return control_find(&(struct control_name){.pid = pid, .file = control_file_hash(s->file)}, out);
}

/* sd_booted(3) */
bool setup_server_is_installed(const struct setup *s)
{
    return control_file_hash(s->file) == control_file_hash(INSTALLED_FOLDER "/" INSTALLED_NAME) &&
           access("/run/systemd/system", F_OK) == 0;
}

static enum err unit_start(struct setup *s)
{
    puts("starting " SETUP_UNIT);
    if (child_run((const char *[]){"systemctl", "start", SETUP_UNIT, NULL}, "", NULL) != OK) {
        (void)!child_run((const char *[]){"journalctl", "-q", "-u", SETUP_UNIT, "-p", "err", "-n", "3", "-o", "cat",
                                          "--no-pager", NULL},
                         "", NULL);
        return EXPLAIN(&s->why, ERR_UNAVAILABLE, SETUP_UNIT " does not start; fix the problem and run setup again");
    }
    if (child_run((const char *[]){"systemctl", "--quiet", "is-enabled", SETUP_UNIT, NULL}, "", NULL) != OK) {
        puts("It will not start at boot until you run: systemctl enable " SETUP_UNIT);
    }
    return OK;
}

enum err setup_server_find(struct setup *s)
{
    struct control_name found[CONTROL_FOUND_MAX];
    if (processes_find(s, 0, found) == 0 && setup_server_is_installed(s)) {
        TRY(unit_start(s));
    }
    if (processes_find(s, 0, found) == 0) {
        return EXPLAIN(&s->why, ERR_UNAVAILABLE,
                       "no server runs with this configuration file; start one: pillarbox all --config %s", s->file);
    }
    return OK;
}

/* --- reload and restart --- */

static enum err process_ask(struct setup *s, const struct control_name *name, enum control_request request,
                            struct buf *out_report)
{
    enum control_outcome outcome;
    enum err e = control_call(name, request, &outcome, out_report);
    if (e != OK) {
        return EXPLAIN(&s->why, e, "process %" PRIu64 " did not answer: %s", name->pid, err_text(e));
    }
    if (outcome == CONTROL_DENIED) {
        return EXPLAIN(&s->why, ERR_PERM,
                       "the server runs as a different Unix user than setup; run the command with sudo");
    }
    if (outcome == CONTROL_PARTLY) {
        printf("%.*s", (int)out_report->len, (const char *)buf_slice(out_report).p);
    }
    if (outcome == CONTROL_REFUSED) {
        return EXPLAIN(&s->why, ERR_INVAL, "%.*s", (int)slice_trim(buf_slice(out_report)).n,
                       (const char *)buf_slice(out_report).p);
    }
    return OK;
}

/* Other keys that wait are the operator's, who chooses the time for their restart. */
static bool own_keys_wait(struct slice report)
{
    static const char *const lines[] = {CONTROL_WAITS ": hostname\n",   CONTROL_WAITS ": tls.",
                                        CONTROL_WAITS ": acme.",        CONTROL_WAITS ": relay.smarthost\n",
                                        CONTROL_WAITS ": relay.user\n", CONTROL_WAITS ": relay.password_file\n"};
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]) && report.n > 0; i++) {
        if (memmem(report.p, report.n, lines[i], strlen(lines[i])) != NULL) {
            return true;
        }
    }
    return false;
}

/* A process that has ended has no program any more, even if its parent has not waited for it yet. */
static bool process_lives(uint64_t pid)
{
    char path[64];
    char program[1];
    snprintf(path, sizeof(path), "/proc/%" PRIu64 "/exe", pid);
    return readlink(path, program, sizeof(program)) >= 0 || errno != ENOENT;
}

static enum err restart_wait(struct setup *s, const struct control_name *old)
{
    struct control_name found[CONTROL_FOUND_MAX];
    for (unsigned i = 0; i < RESTART_S_MAX * 1000 / RESTART_POLL_MS && process_lives(old->pid); i++) {
        if (processes_find(s, old->pid, found) > 0 && found[0].run != old->run) {
            return OK;
        }
        (void)poll(NULL, 0, RESTART_POLL_MS);
    }
    return EXPLAIN(&s->why, ERR_UNAVAILABLE,
                   "the server did not start with the new settings; see its log for the reason (journalctl -p err). "
                   "Start it again, unless systemd restarts it.");
}

static enum err process_update(struct setup *s, const struct control_name *name)
{
    SCOPED_BUF(report, CONTROL_TEXT_BYTES_MAX);
    TRY(process_ask(s, name, CONTROL_RELOAD, &report));
    if (!s->password_changed && !own_keys_wait(buf_slice(&report))) {
        return OK;
    }
    printf("restarting the server (process %" PRIu64 ")\n", name->pid);
    TRY(process_ask(s, name, CONTROL_RESTART, &report));
    return restart_wait(s, name);
}

enum err setup_server_update(struct setup *s)
{
    struct control_name found[CONTROL_FOUND_MAX];
    size_t n = processes_find(s, 0, found);
    if (n == 0) {
        return EXPLAIN(&s->why, ERR_UNAVAILABLE, "the server stopped while setup was running");
    }
    for (size_t i = 0; i < n; i++) {
        TRY(process_update(s, &found[i]));
    }
    return OK;
}
