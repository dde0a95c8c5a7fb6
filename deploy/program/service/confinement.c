#include "deploy/program/service/confinement.h"

#include <errno.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "deploy/config/node_keys.h"
#include "deploy/program/confine/landlock.h"
#include "deploy/program/confine/syscalls.h"
#include "deploy/program/service/fallback.h"
#include "deploy/program/service/monitor.h"
#include "proto/base/file_open.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"

#define REFUSALS_LOGGED_MAX 16

METRIC_GAUGE(
    metric_confined, "pillarbox_confined",
    "1 if both Landlock and seccomp confine the process, and 0 if either of them is unavailable. The metric is absent "
    "if confine.enabled is false.");

/* Constant once threads run. */
static struct {
    struct paths paths;
    long landlock_abi_min;
    pid_t child;
    bool enabled;
    bool landlock;
    bool seccomp;
} confinement;

static int denied_open(const char *name)
{
    static uint64_t refusals;
    if (paths_allow(&confinement.paths, name)) {
        return monitor_open(name);
    }
    if (__atomic_fetch_add(&refusals, 1, __ATOMIC_RELAXED) < REFUSALS_LOGGED_MAX) {
        log_error("confine.refused", "the process's sandbox (confine.enabled) blocked access to a file",
                  LOG_STR("path", name),
                  LOG_STR("remedy",
                          "restart the process; if no configuration key names the file, add it to confine.read_paths"));
    }
    errno = EACCES;
    return -1;
}

static bool part_works(const char *part, int error)
{
    if (error != 0) {
        log_warn("confine.missing",
                 "a sandbox feature for confine.enabled is unavailable or forbidden in this kernel; the process runs "
                 "without that feature",
                 LOG_STR("part", part), LOG_STR("why", strerror(error)));
    }
    return error == 0;
}

/* A node that joins by itself moves its files to another folder when it has been removed (node_dir_set_aside). */
static long landlock_abi_needed(const struct config *c)
{
    if (confinement.paths.roles == CONFINE_STORAGE && cluster_starts_by_itself(c)) {
        return LANDLOCK_ABI_RENAME;
    }
    return 1;
}

static int landlock_apply(void)
{
    return landlock_enter(&confinement.paths, confinement.landlock_abi_min);
}

static int landlock_try(void)
{
    const int error = landlock_apply();
    if (error == 0 && paths_are_denied(&confinement.paths)) {
        return EOPNOTSUPP;
    }
    return error;
}

static int seccomp_apply(void)
{
    return syscalls_restrict(confinement.paths.roles, confinement.child);
}

/* Runs `trial` in a child process, and calls `apply` only if that succeeds, because a restriction cannot be undone. The
 * filter of a unit or a container may also kill a process that makes these calls. Returns 0 or an errno. */
static int apply_after_trial(int (*trial)(void), int (*apply)(void))
{
    int status;
    const pid_t child = fork();
    if (child == 0) {
        _exit(trial());
    }
    if (child < 0 || TEMP_FAILURE_RETRY(waitpid(child, &status, 0)) != child) {
        return errno;
    }
    if (!WIFEXITED(status)) {
        return EPERM;
    }
    if (WEXITSTATUS(status) != 0) {
        return WEXITSTATUS(status);
    }
    return apply();
}

enum err confinement_begin(const struct service *s, char **argv)
{
    struct paths *paths = &confinement.paths;
    if (!s->config->confine_enabled) {
        return OK;
    }
    confinement.enabled = true;
    (void)prctl(PR_SET_DUMPABLE, 0UL); /* a limit on the size would not stop a dump to a pipe */
    TRY(paths_init(paths, s->config, paths_roles_of(s->name)));
    TRY(paths_add(paths, slice_str(s->options->file), PATH_FILE));
    TRY(paths_add(paths, slice_str(fallback_folder()), PATH_WRITE));
    TRY(monitor_start(paths, argv, &confinement.child));
    (void)prctl(PR_SET_NO_NEW_PRIVS, 1UL, 0UL, 0UL, 0UL); /* if it fails, the next two say so */
    confinement.landlock_abi_min = landlock_abi_needed(s->config);
    landlock_prepare(paths);
    confinement.landlock = part_works("landlock", apply_after_trial(landlock_try, landlock_apply));
    confinement.seccomp = part_works("seccomp", apply_after_trial(seccomp_apply, seccomp_apply));
    file_open_fallback_set(denied_open);
    return OK;
}

void confinement_complete(void)
{
    if (!confinement.enabled) {
        return;
    }
    const bool complete = confinement.seccomp && part_works("seccomp", syscalls_forbid_rings()) && confinement.landlock;
    metric_set(&metric_confined, complete);
    if (complete) {
        log_info("confine.ready", "the process is confined");
    }
}

bool confinement_lacks_path(const struct config *fresh)
{
    return confinement.landlock && paths_lack(&confinement.paths, fresh);
}
