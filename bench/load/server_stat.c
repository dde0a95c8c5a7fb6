#include "bench/load/server_stat.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

enum { PIDS_MAX = 65536, SECTOR_BYTES = 512 };

struct process {
    int pid;
    int parent;
    uint64_t ticks; /* its own and its waited-for children's */
};

struct tree {
    size_t n;
    struct process all[PIDS_MAX];
};

static struct tree tree; /* too large for the stack; one thread */

bool server_stat_known(const struct server_stat *s)
{
    return s->cgroup != NULL || s->pid > 0;
}

static bool read_file(char *out, size_t cap, const char *path)
{
    FILE *f = fopen(path, "re");
    if (f == NULL) {
        return false;
    }
    size_t n = fread(out, 1, cap - 1, f);
    out[n] = '\0';
    (void)fclose(f);
    return n > 0;
}

static bool read_process(int pid, struct process *out)
{
    char path[64];
    char text[1024];
    (void)snprintf(path, sizeof(path), "/proc/%d/stat", pid);
    if (!read_file(text, sizeof(text), path)) {
        return false;
    }
    /* The name in brackets may hold anything, brackets too. */
    const char *p = strrchr(text, ')');
    unsigned long long utime;
    unsigned long long stime;
    long long cutime;
    long long cstime;
    if (p == NULL || sscanf(p + 2, "%*c %d %*d %*d %*d %*d %*u %*u %*u %*u %*u %llu %llu %lld %lld", &out->parent,
                            &utime, &stime, &cutime, &cstime) != 5) {
        return false;
    }
    out->pid = pid;
    out->ticks = utime + stime + (uint64_t)cutime + (uint64_t)cstime;
    return true;
}

static void read_all(void)
{
    DIR *d = opendir("/proc");
    tree.n = 0;
    if (d == NULL) {
        return;
    }
    for (struct dirent *e = readdir(d); e != NULL && tree.n < PIDS_MAX; e = readdir(d)) {
        int pid = (int)strtol(e->d_name, NULL, 10);
        if (pid > 0 && read_process(pid, &tree.all[tree.n])) {
            tree.n++;
        }
    }
    (void)closedir(d);
}

/* Moves the descendants of root to the front, parents before children; how many they are. */
static size_t select_tree(int root)
{
    size_t kept = 0;
    read_all();
    for (size_t i = 0; i < tree.n; i++) {
        if (tree.all[i].pid == root) {
            struct process p = tree.all[0];
            tree.all[0] = tree.all[i];
            tree.all[i] = p;
            kept = 1;
        }
    }
    for (size_t parent = 0; parent < kept; parent++) {
        for (size_t i = kept; i < tree.n; i++) {
            if (tree.all[i].parent == tree.all[parent].pid) {
                struct process p = tree.all[kept];
                tree.all[kept] = tree.all[i];
                tree.all[i] = p;
                kept++;
            }
        }
    }
    return kept;
}

/* The number behind `key` at the start of a line; with "" that of the first line. 0 if there is none. */
static uint64_t file_number(const char *folder, const char *name, const char *key)
{
    char path[512];
    char text[4096] = "\n";
    char line_start[64];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    (void)snprintf(line_start, sizeof(line_start), "\n%s", key);
    const char *p = read_file(text + 1, sizeof(text) - 1, path) ? strstr(text, line_start) : NULL;
    return p == NULL ? 0 : strtoull(p + strlen(line_start), NULL, 10);
}

static uint64_t cgroup_cpu_us(const char *cgroup)
{
    uint64_t ns = file_number(cgroup, "cpuacct.usage", "");
    return ns > 0 ? ns / 1000 : file_number(cgroup, "cpu.stat", "usage_usec ");
}

uint64_t server_stat_cpu_us(const struct server_stat *s)
{
    uint64_t ticks = 0;
    if (s->cgroup != NULL) {
        return cgroup_cpu_us(s->cgroup);
    }
    size_t n = s->pid > 0 ? select_tree(s->pid) : 0;
    for (size_t i = 0; i < n; i++) {
        ticks += tree.all[i].ticks;
    }
    return ticks * 1000000 / (uint64_t)sysconf(_SC_CLK_TCK);
}

static uint64_t process_number(int pid, const char *name, const char *key)
{
    char folder[32];
    (void)snprintf(folder, sizeof(folder), "/proc/%d", pid);
    return file_number(folder, name, key);
}

/* The sum of that number over a control group's processes. */
static uint64_t cgroup_sum(const char *cgroup, const char *name, const char *key)
{
    char path[512];
    uint64_t sum = 0;
    int pid;
    (void)snprintf(path, sizeof(path), "%s/cgroup.procs", cgroup);
    FILE *f = fopen(path, "re");
    while (f != NULL && fscanf(f, "%d", &pid) == 1) {
        sum += process_number(pid, name, key);
    }
    if (f != NULL) {
        (void)fclose(f);
    }
    return sum;
}

uint64_t server_stat_pss_kib(const struct server_stat *s)
{
    uint64_t sum = 0;
    if (s->cgroup != NULL) {
        return cgroup_sum(s->cgroup, "smaps_rollup", "Pss:");
    }
    size_t n = s->pid > 0 ? select_tree(s->pid) : 0;
    for (size_t i = 0; i < n; i++) {
        sum += process_number(tree.all[i].pid, "smaps_rollup", "Pss:");
    }
    return sum;
}

uint64_t server_stat_own_cpu_us(void)
{
    struct rusage u;
    (void)getrusage(RUSAGE_SELF, &u);
    return (uint64_t)(u.ru_utime.tv_sec + u.ru_stime.tv_sec) * 1000000 +
           (uint64_t)(u.ru_utime.tv_usec + u.ru_stime.tv_usec);
}

static bool sync_file_system(const char *folder)
{
    int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    bool synced = syncfs(fd) == 0;
    (void)close(fd);
    return synced;
}

/* The fields are described in Documentation/block/stat.rst of Linux. */
bool server_stat_io(const char *folder, struct server_io *out_io)
{
    char path[64];
    char text[512];
    struct stat st;
    uint64_t read_sectors;
    uint64_t written_sectors;
    if (stat(folder, &st) != 0 || !sync_file_system(folder)) {
        return false;
    }
    (void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/stat", major(st.st_dev), minor(st.st_dev));
    if (!read_file(text, sizeof(text), path) ||
        sscanf(text, "%*s %*s %" SCNu64 " %*s %*s %*s %" SCNu64, &read_sectors, &written_sectors) != 2) {
        return false;
    }
    *out_io = (struct server_io){read_sectors * SECTOR_BYTES, written_sectors * SECTOR_BYTES};
    return true;
}

struct server_memory server_stat_memory(const char *cgroup)
{
    uint64_t bytes = file_number(cgroup, "memory.usage_in_bytes", "");
    if (bytes > 0) {
        return (struct server_memory){bytes, file_number(cgroup, "memory.stat", "rss "),
                                      file_number(cgroup, "memory.oom_control", "oom_kill ")};
    }
    return (struct server_memory){file_number(cgroup, "memory.current", ""),
                                  file_number(cgroup, "memory.stat", "anon "),
                                  file_number(cgroup, "memory.events", "oom_kill ")};
}
