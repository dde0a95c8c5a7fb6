#include "deploy/program/service/main_pid.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/file.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define VARIABLE "PILLARBOX_MAIN_PID"
#define STATUS_BYTES_MAX (64 * 1024)

pid_t main_pid(void)
{
    uint64_t pid;
    if (slice_u64(slice_str(getenv(VARIABLE)), &pid) != OK) {
        return getpid();
    }
    return (pid_t)pid;
}

void main_pid_export(pid_t pid)
{
    char text[16];
    snprintf(text, sizeof(text), "%d", pid);
    (void)setenv(VARIABLE, text, 1);
}

/* 0: it is not known. */
static uint64_t process_parent(uint64_t pid)
{
    char path[64];
    uint64_t parent;
    SCOPED_BUF(status, STATUS_BYTES_MAX);
    snprintf(path, sizeof(path), "/proc/%" PRIu64 "/status", pid);
    (void)!file_read(path, &status, NULL);
    for (struct slice rest = buf_slice(&status); rest.n > 0;) {
        struct slice line = piece_cut(&rest, '\n');
        if (slice_eq_str(piece_cut(&line, ':'), "PPid") && slice_u64(slice_trim(line), &parent) == OK) {
            return parent;
        }
    }
    return 0;
}

bool main_pid_fits(uint64_t main_process, uint64_t role)
{
    if (main_process == role) {
        return true;
    }
    const uint64_t parent = process_parent(role);
    return main_process != 0 && (main_process == parent || main_process == process_parent(parent));
}
