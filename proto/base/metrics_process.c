#include "proto/base/metrics_process.h"

#include <inttypes.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/file.h"
#include "proto/base/metrics.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/base/version.h"

#define STATM_BYTES_MAX 8192           /* one short line, but file_read reserves 4 KiB for each read */
#define STATUS_BYTES_MAX (1024 * 1024) /* The line with the process's groups can be long. */

/* These are never registered: their values are read for each request. */
METRIC_GAUGE_L(build_info, "pillarbox_build_info", "Always 1. The label holds the program's version.", "version=\"\"");
METRIC_GAUGE(start_time, "process_start_time_seconds", "Start time of the process, as a Unix timestamp.");
METRIC_COUNTER(cpu_time, "process_cpu_seconds_total", "Total CPU time used by the process, in user and system mode.");
METRIC_GAUGE(resident, "process_resident_memory_bytes", "Resident memory of the process, including mapped files.");
METRIC_GAUGE(page_tables, "pillarbox_page_tables_bytes", "Kernel memory used by the process's page tables.");

static uint64_t started_ms;

__attribute__((constructor)) static void start_record(void)
{
    started_ms = clock_wall_ms(clock_system());
}

/* The head of a metric with one series, and the name of that series. Its labels and its value follow. */
static enum err series_begin(const struct metric *m, struct buf *out)
{
    TRY(metric_head_render(m, out));
    return buf_append_str(out, m->name);
}

static uint64_t timeval_us(struct timeval t)
{
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_usec;
}

static enum err cpu_render(struct buf *out)
{
    struct rusage use;
    if (getrusage(RUSAGE_SELF, &use) != 0) {
        return OK;
    }
    uint64_t us = timeval_us(use.ru_utime) + timeval_us(use.ru_stime);
    TRY(series_begin(&cpu_time, out));
    return buf_printf(out, " %" PRIu64 ".%06" PRIu64 "\n", us / 1000000, us % 1000000);
}

/* statm is "size resident shared ...", in pages. */
static enum err resident_pages(uint64_t *out_pages)
{
    SCOPED_BUF(statm, STATM_BYTES_MAX);
    TRY(file_read("/proc/self/statm", &statm, NULL));
    struct slice rest = buf_slice(&statm);
    rest = slice_sub(rest, slice_find(rest, ' ') + 1, rest.n);
    return slice_u64(slice_sub(rest, 0, slice_find(rest, ' ')), out_pages);
}

static enum err memory_render(struct buf *out)
{
    uint64_t pages;
    enum err e = resident_pages(&pages);
    if (e != OK) {
        return e == ERR_NOMEM ? e : OK;
    }
    TRY(series_begin(&resident, out));
    return buf_printf(out, " %" PRIu64 "\n", pages * (uint64_t)sysconf(_SC_PAGESIZE));
}

/* The line is "VmPTE:", white space, a number, and " kB". */
enum err process_page_tables_bytes(uint64_t *out)
{
    SCOPED_BUF(status, STATUS_BYTES_MAX);
    TRY(file_read("/proc/self/status", &status, NULL));
    for (struct slice rest = buf_slice(&status); rest.n > 0;) {
        struct slice line = piece_cut(&rest, '\n');
        if (slice_eq_str(piece_cut(&line, ':'), "VmPTE")) {
            uint64_t kib;
            line = slice_trim(line);
            TRY(slice_u64(piece_cut(&line, ' '), &kib));
            *out = kib * 1024;
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

uint64_t process_thread_cpu_us(void)
{
    struct timespec cpu = {.tv_sec = 0};
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &cpu);
    return (uint64_t)cpu.tv_sec * 1000000 + (uint64_t)cpu.tv_nsec / 1000;
}

static enum err page_tables_render(struct buf *out)
{
    uint64_t bytes;
    const enum err e = process_page_tables_bytes(&bytes);
    if (e != OK) {
        return e == ERR_NOMEM ? e : OK;
    }
    TRY(series_begin(&page_tables, out));
    return buf_printf(out, " %" PRIu64 "\n", bytes);
}

enum err metrics_process_render(struct buf *out)
{
    TRY(series_begin(&build_info, out));
    TRY(buf_printf(out, "{version=\"%s\"} 1\n", PB_VERSION));
    TRY(series_begin(&start_time, out));
    TRY(buf_printf(out, " %" PRIu64 "\n", started_ms / 1000));
    TRY(cpu_render(out));
    TRY(page_tables_render(out));
    return memory_render(out);
}
