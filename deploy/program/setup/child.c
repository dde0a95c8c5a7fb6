/* Runs `pillarbox ctl` and systemctl. */
#include <spawn.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "deploy/program/setup/steps.h"
#include "proto/base/file.h"
#include "proto/base/scope.h"

static void descriptor_close(const int *fd)
{
    if (*fd >= 0) {
        (void)close(*fd);
    }
}

/* A descriptor of -1 leaves the child ours. */
static enum err child_spawn(const char *const *argv, int in, int out)
{
    posix_spawn_file_actions_t actions;
    pid_t pid;
    int status;
    if (posix_spawn_file_actions_init(&actions) != 0) {
        return ERR_NOMEM;
    }
    bool started = (in < 0 || posix_spawn_file_actions_adddup2(&actions, in, STDIN_FILENO) == 0) &&
                   (out < 0 || posix_spawn_file_actions_adddup2(&actions, out, STDOUT_FILENO) == 0) &&
                   posix_spawnp(&pid, argv[0], &actions, NULL, (char *const *)(uintptr_t)argv, environ) == 0;
    (void)posix_spawn_file_actions_destroy(&actions);
    if (!started || waitpid(pid, &status, 0) != pid || status != 0) {
        return ERR_HERE(ERR_IO);
    }
    return OK;
}

/* Input and output lie in files in memory, so that neither side waits for the other. */
enum err child_run(const char *const *argv, const char *input, struct buf *out)
{
    SCOPED(descriptor_close) int in_fd = -1;
    SCOPED(descriptor_close) int out_fd = -1;
    char path[64];
    if (input != NULL) {
        in_fd = memfd_create("input", MFD_CLOEXEC);
        if (in_fd < 0 || dprintf(in_fd, "%s\n", input) < 0 || lseek(in_fd, 0, SEEK_SET) != 0) {
            return ERR_HERE(ERR_IO);
        }
    }
    if (out == NULL) {
        return child_spawn(argv, in_fd, -1);
    }
    out_fd = memfd_create("output", MFD_CLOEXEC);
    if (out_fd < 0) {
        return ERR_HERE(ERR_IO);
    }
    TRY(child_spawn(argv, in_fd, out_fd));
    snprintf(path, sizeof(path), "/proc/self/fd/%d", out_fd);
    return file_read(path, out, NULL);
}

/* With --data, ctl takes the keys that the running server has noted. */
enum err child_ctl(const struct setup *s, const char *const words[4], const char *input, struct buf *out)
{
    const char *const argv[] = {"/proc/self/exe", "ctl",    "--data", s->config.data_dir, words[0], words[1],
                                words[2],         words[3], NULL};
    return child_run(argv, input, out);
}
