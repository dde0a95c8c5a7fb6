/* Lines on their way to stderr. A write to a pipe that is not read blocks for as long as that lasts. So in a server
 * one thread writes and does nothing else; threads that log put their lines into a ring. */
#include "proto/base/log_out.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/thread.h"

#define RING_BYTES ((uint64_t)1 << 20)
#define ERRORS_BYTES ((uint64_t)64 << 10) /* room that only errors may take: the last one says why a process died */
#define STOP_MS 2000
#define CRASH_MS 1000

METRIC_COUNTER(metric_dropped, "pillarbox_log_dropped_total",
               "Number of log lines dropped because stderr was not being read.");

static struct {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    pthread_t thread;
    bool running; /* atomic */
    bool closing;
    uint64_t given;   /* atomic: bytes that went into the ring since the start */
    uint64_t written; /* atomic: those that have left it */
    uint64_t dropped; /* lines */
    uint64_t told;    /* of them, in the last log.dropped */
    char ring[RING_BYTES];
} out = {.lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};

/* False when stderr takes nothing: it is closed, or a file on a full disk. */
static bool write_all(const char *p, size_t n)
{
    while (n > 0) {
        ssize_t done = write(STDERR_FILENO, p, n);
        if (done < 0 && errno == EAGAIN) { /* another process that shares it has set */
            struct pollfd fd = {.fd = STDERR_FILENO, .events = POLLOUT};
            (void)poll(&fd, 1, -1);
        } else if (done == 0 || (done < 0 && errno != EINTR)) {
            return false;
        } else if (done > 0) {
            p += done;
            n -= (size_t)done;
        }
    }
    return true;
}

/* --- the ring, under the lock --- */

static uint64_t bytes_in_ring(void)
{
    return out.given - out.written;
}

static void ring_put(const char *line, size_t n)
{
    size_t at = out.given % RING_BYTES;
    size_t first = size_min(n, RING_BYTES - at);
    memcpy(out.ring + at, line, first);
    memcpy(out.ring, line + first, n - first);
    __atomic_store_n(&out.given, out.given + n, __ATOMIC_RELEASE);
}

/* Puts a line log.dropped where lines are missing. */
static void log_dropped(uint64_t room)
{
    char line[LOG_LINE_BYTES_MAX];
    const struct log_field lines = LOG_U64("lines", out.dropped);
    if (out.dropped == out.told) {
        return;
    }
    size_t n = log_line_make(
        line, LOG_LEVEL_WARN, "log.dropped",
        "log lines were dropped because stderr was not being read; the count is the total since the process started",
        &lines, 1);
    if (n <= room) {
        ring_put(line, n);
        out.told = out.dropped;
    }
}

/* Copies complete lines from the ring positions [from, to) into `part` until it is full, and returns the byte count. */
static size_t ring_copy_lines(uint64_t from, uint64_t to, char part[LOG_LINE_BYTES_MAX])
{
    size_t n = size_min(to - from, LOG_LINE_BYTES_MAX);
    for (size_t i = 0; i < n; i++) {
        part[i] = out.ring[(from + i) % RING_BYTES];
    }
    while (n > 0 && part[n - 1] != '\n') { /* each line fits */
        n--;
    }
    return n;
}

/* --- the thread --- */

static uint64_t count_lines(const char *part, size_t n)
{
    uint64_t lines = 0;
    for (size_t i = 0; i < n; i++) {
        lines += part[i] == '\n';
    }
    return lines;
}

static void count_dropped(uint64_t lines)
{
    out.dropped += lines;
    metric_add(&metric_dropped, (int64_t)lines);
}

static void *write_lines(void *ctx)
{
    char part[LOG_LINE_BYTES_MAX];
    bool taken = true;
    (void)ctx;
    (void)pthread_mutex_lock(&out.lock);
    for (;;) {
        if (bytes_in_ring() == 0 && taken) {
            log_dropped(RING_BYTES);
        }
        if (bytes_in_ring() == 0 && out.closing) {
            break;
        }
        if (bytes_in_ring() == 0) {
            (void)pthread_cond_wait(&out.changed, &out.lock);
            continue;
        }
        size_t n = ring_copy_lines(out.written, out.given, part);
        (void)pthread_mutex_unlock(&out.lock);
        taken = write_all(part, n);
        (void)pthread_mutex_lock(&out.lock);
        if (!taken) {
            count_dropped(count_lines(part, n));
        }
        __atomic_store_n(&out.written, out.written + n, __ATOMIC_RELEASE);
    }
    (void)pthread_mutex_unlock(&out.lock);
    return NULL;
}

static bool is_running(void)
{
    return __atomic_load_n(&out.running, __ATOMIC_ACQUIRE);
}

void log_out(enum log_level level, const char *line, size_t n)
{
    if (!is_running()) {
        (void)write_all(line, n); /* there is nowhere to report it */
        return;
    }
    (void)pthread_mutex_lock(&out.lock);
    uint64_t room = RING_BYTES - bytes_in_ring();
    uint64_t kept = level == LOG_LEVEL_ERROR ? 0 : ERRORS_BYTES;
    if (room >= n + LOG_LINE_BYTES_MAX + kept) {
        log_dropped(LOG_LINE_BYTES_MAX);
        ring_put(line, n);
    } else {
        count_dropped(1);
    }
    (void)pthread_cond_signal(&out.changed);
    (void)pthread_mutex_unlock(&out.lock);
}

size_t log_out_room(void)
{
    (void)pthread_mutex_lock(&out.lock);
    uint64_t taken = bytes_in_ring() + LOG_LINE_BYTES_MAX + ERRORS_BYTES;
    (void)pthread_mutex_unlock(&out.lock);
    return RING_BYTES - u64_min(taken, RING_BYTES);
}

/* --- start and end --- */

/* Safe in a handler of signals. */
static void wait_written(unsigned ms)
{
    while (ms-- > 0 &&
           __atomic_load_n(&out.written, __ATOMIC_ACQUIRE) != __atomic_load_n(&out.given, __ATOMIC_ACQUIRE)) {
        (void)poll(NULL, 0, 1);
    }
}

static bool stderr_is_writable(int wait_ms)
{
    struct pollfd fd = {.fd = STDERR_FILENO, .events = POLLOUT};
    return poll(&fd, 1, wait_ms) == 1 && fd.revents == POLLOUT;
}

/* The log's thread makes no progress if it has crashed, or if the crashed thread holds the lock. The lines are then
 * written from here, without the lock. A few of them may appear twice. */
static void ring_flush_after_crash(void)
{
    char part[LOG_LINE_BYTES_MAX];
    uint64_t from = __atomic_load_n(&out.written, __ATOMIC_ACQUIRE);
    const uint64_t to = __atomic_load_n(&out.given, __ATOMIC_ACQUIRE);
    wait_written(CRASH_MS);
    if (__atomic_load_n(&out.written, __ATOMIC_ACQUIRE) != from) {
        return;
    }
    while (from < to && stderr_is_writable(0)) {
        const size_t n = ring_copy_lines(from, to, part);
        if (n == 0 || !write_all(part, n)) {
            return;
        }
        from += n;
    }
}

void log_out_last(const char *line, size_t n)
{
    if (is_running()) {
        ring_flush_after_crash();
    }
    if (stderr_is_writable(CRASH_MS)) {
        (void)write_all(line, n);
    }
}

/* The thread stays with the parent, and so do the lines in the ring. */
static void in_forked_child(void)
{
    __atomic_store_n(&out.running, false, __ATOMIC_RELEASE);
}

void log_start(void)
{
    static bool prepared;
    sigset_t before;
    if (is_running() || (!prepared && pthread_atfork(NULL, NULL, in_forked_child) != 0)) {
        return;
    }
    prepared = true;
    metric_register(&metric_dropped);
    out.closing = false;
    thread_signals_block(&before);
    bool made = thread_create("pb-log", write_lines, NULL, &out.thread) == OK;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    __atomic_store_n(&out.running, made, __ATOMIC_RELEASE);
}

void log_stop(void)
{
    if (!is_running()) {
        return;
    }
    wait_written(STOP_MS);
    (void)pthread_mutex_lock(&out.lock);
    bool stalled = bytes_in_ring() > 0;
    out.closing = true;
    (void)pthread_cond_signal(&out.changed);
    (void)pthread_mutex_unlock(&out.lock);
    if (!stalled) { /* otherwise the thread ends with the process */
        (void)pthread_join(out.thread, NULL);
        __atomic_store_n(&out.running, false, __ATOMIC_RELEASE);
    }
}
