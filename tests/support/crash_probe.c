/* Preloaded into the server by tests/e2e/crash_report_e2e.py. It replaces SSL_new, which a session's fiber calls after
 * STARTTLS, and crashes there in the way that PB_CRASH names. */
#include <fcntl.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

static char *volatile nowhere;
static _Thread_local bool crashes_in_log;
static _Thread_local bool writes_hang;
static pthread_barrier_t together;

/* The log calls this while it holds its lock. */
int pthread_cond_signal(pthread_cond_t *cond)
{
    if (crashes_in_log) {
        *nowhere = 1;
    }
    return pthread_cond_broadcast(cond);
}

ssize_t write(int fd, const void *bytes, size_t n)
{
    while (writes_hang) {
        pause();
    }
    return syscall(SYS_write, fd, bytes, n);
}

/* Writes an instruction that is illegal on x86-64 and on arm64. */
static void code_break(void *address)
{
    const uintptr_t page = (uintptr_t)getpagesize();
    mprotect((void *)((uintptr_t)address / page * page), 2 * page, PROT_READ | PROT_WRITE | PROT_EXEC);
    memcpy(address, "\x0f\x0b\0\0", 4);
    __builtin___clear_cache(address, (char *)address + 4);
}

static int recurse(int depth)
{
    volatile char frame[256] = {0};
    return depth < 0 ? 0 : recurse(depth + 1) + frame[0];
}

static void stack_smash(void)
{
    memset(__builtin_frame_address(0), 'S', 128);
    *nowhere = 1;
}

static void return_address_replace(void)
{
    void **frame = __builtin_frame_address(0);
    frame[1] = getenv("PB_CRASH");
    *nowhere = 1;
}

static void *crash_together(void *unused)
{
    pthread_barrier_wait(&together);
    *nowhere = 1;
    return unused;
}

static void stderr_replace(bool has_reader)
{
    static const char filler[4096];
    int ends[2];
    pipe2(ends, O_NONBLOCK);
    while (write(ends[1], filler, sizeof(filler)) > 0) {
    }
    fcntl(ends[1], F_SETFL, 0);
    dup3(ends[1], STDERR_FILENO, 0);
    if (!has_reader) {
        close(ends[0]);
    }
}

static bool asked(const char *how)
{
    return strcmp(getenv("PB_CRASH"), how) == 0;
}

void *SSL_new(void *context)
{
    (void)context;
    if (asked("caller")) {
        code_break(__builtin_return_address(0));
    } else if (asked("libc")) {
        return (void *)strlen(nowhere);
    } else if (asked("abort")) {
        abort();
    } else if (asked("null call")) {
        ((void (*)(void))nowhere)();
    } else if (asked("overflow")) {
        recurse(0);
    } else if (asked("smash")) {
        stack_smash();
    } else if (asked("return to data")) {
        return_address_replace();
    } else if (asked("two threads")) {
        pthread_t other;
        pthread_barrier_init(&together, NULL, 2);
        pthread_create(&other, NULL, crash_together, NULL);
        crash_together(NULL);
    } else if (asked("log lock")) {
        crashes_in_log = true;
    } else if (asked("full pipe") || asked("closed pipe")) {
        stderr_replace(asked("full pipe"));
        *nowhere = 1;
    } else if (asked("hanging write")) {
        writes_hang = true;
        *nowhere = 1;
    }
    return NULL;
}
