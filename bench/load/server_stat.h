/* What the server under load uses: CPU time and memory of all its processes.
 *
 * With a control group (the server was started in one of its own) the kernel has added up every process that ever ran
 * in it, also those that came and went between two looks (Dovecot's login processes). Without one it is the tree below
 * a process id: user and system time of all living processes and of the children that they have waited for. Other
 * children that have ended are missed. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct server_stat {
    const char *cgroup; /* a folder with cpuacct.usage (version 1) or cpu.stat (version 2), and cgroup.procs; or NULL */
    int pid;            /* root of the tree when cgroup is NULL; 0: nothing is measured */
};

bool server_stat_known(const struct server_stat *s);
/* Microseconds of CPU since the server's start; 0 when unknown. */
uint64_t server_stat_cpu_us(const struct server_stat *s);
/* KiB: proportional set size over all processes (smaps_rollup), so that shared pages count once. */
uint64_t server_stat_pss_kib(const struct server_stat *s);
/* The load program's own microseconds of CPU. */
uint64_t server_stat_own_cpu_us(void);

struct server_io {
    uint64_t read_bytes;
    uint64_t written_bytes;
};

/* Flushes the file system of `folder`, which blocks, and returns the bytes that all processes have read from and
 * written to its block device. Returns false if the file system has no device of its own, as with tmpfs or btrfs.
 * /proc/PID/io cannot replace this: it counts a whole large folio for one dirty page, and omits the journal. */
bool server_stat_io(const char *folder, struct server_io *out_io);

struct server_memory {
    uint64_t bytes; /* with page cache and the kernel's memory */
    uint64_t anonymous_bytes;
    uint64_t oom_kills;
};

/* Of a control group with the memory controller, of version 1 or 2. */
struct server_memory server_stat_memory(const char *cgroup);
