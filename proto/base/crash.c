/* The handlers take no lock and allocate nothing. They make only system calls that a confined process may make. */
#include "proto/base/crash.h"

#include <setjmp.h>
#include <stdbool.h>
#include <sys/prctl.h>
#include <sys/time.h>
#include <unistd.h>

#include "proto/base/backtrace.h"
#include "proto/base/crash_thread.h"
#include "proto/base/log_out.h"
#include "proto/base/thread.h"
#include "proto/base/version.h"

#define CRASH_DEADLINE_S 5
#define CRASH_STATUS_BASE 128

/* Only the first thread that crashes writes a report. */
static struct {
    pid_t thread; /* atomic */
    volatile sig_atomic_t signal;
    volatile sig_atomic_t is_unwinding;
    sigjmp_buf unwinding_failed;
    mcontext_t registers;
    struct backtrace trace;
} first_crash;

static void on_fatal_signal(int number, siginfo_t *info, void *context);

static void signal_catch(int number, void (*handler)(int, siginfo_t *, void *))
{
    struct sigaction action = {.sa_sigaction = handler, .sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER};
    sigset_t set;
    (void)sigemptyset(&action.sa_mask);
    (void)sigaction(number, &action, NULL);
    (void)sigemptyset(&set);
    (void)sigaddset(&set, number);
    (void)pthread_sigmask(SIG_UNBLOCK, &set, NULL);
}

/* --- the end of the process --- */

/* The first process of a container cannot kill itself, so it exits with the status that a shell would report. */
__attribute__((noreturn)) static void crash_exit(void)
{
    sigset_t set;
    (void)signal(first_crash.signal, SIG_DFL);
    (void)sigemptyset(&set);
    (void)sigaddset(&set, first_crash.signal);
    (void)pthread_sigmask(SIG_UNBLOCK, &set, NULL);
    (void)raise(first_crash.signal);
    _exit(CRASH_STATUS_BASE + first_crash.signal);
}

static void on_crash_deadline(int number, siginfo_t *info, void *context)
{
    (void)number;
    (void)info;
    (void)context;
    crash_exit();
}

/* The process must end even if writing the report blocks. */
static void crash_deadline_set(void)
{
    const struct itimerval deadline = {.it_value = {.tv_sec = CRASH_DEADLINE_S}};
    signal_catch(SIGALRM, on_crash_deadline);
    (void)setitimer(ITIMER_REAL, &deadline, NULL);
}

/* --- the report --- */

/* A fault of the unwinder must come back here, and not go to the handler of the store or of a sanitizer. */
static void crash_unwind(ucontext_t *context)
{
    signal_catch(SIGSEGV, on_fatal_signal);
    signal_catch(SIGBUS, on_fatal_signal);
    first_crash.registers = context->uc_mcontext;
    if (sigsetjmp(first_crash.unwinding_failed, 1) == 0) {
        first_crash.is_unwinding = true;
        backtrace_collect(context, &first_crash.trace);
    }
    first_crash.is_unwinding = false;
    context->uc_mcontext = first_crash.registers; /* for a core dump */
}

static void crash_report(const siginfo_t *info)
{
    char line[LOG_LINE_BYTES_MAX];
    char thread[THREAD_NAME_BYTES] = "";
    (void)prctl(PR_GET_NAME, thread);
    const struct log_field fields[] = {
        LOG_STR("signal", crash_signal_name(first_crash.signal)),
        LOG_I64("code", info->si_code),
        LOG_STR("thread", thread),
        LOG_STR("version", PB_VERSION),
        LOG_STR("build_id", backtrace_build_id()),
        LOG_SLICE("frames", slice_make(first_crash.trace.text, first_crash.trace.n)),
    };
    log_out_last(line, log_line_make(line, LOG_LEVEL_ERROR, "process.crashed", "the process received a fatal signal",
                                     fields, sizeof(fields) / sizeof(fields[0])));
}

static void on_fatal_signal(int number, siginfo_t *info, void *context)
{
    pid_t reporter = 0;
    if (__atomic_compare_exchange_n(&first_crash.thread, &reporter, gettid(), false, __ATOMIC_ACQ_REL,
                                    __ATOMIC_ACQUIRE)) {
        first_crash.signal = number;
        crash_deadline_set();
        crash_unwind(context);
        crash_report(info);
        crash_exit();
    }
    while (reporter != gettid()) {
        (void)sleep(CRASH_DEADLINE_S); /* the reporting thread ends the process */
    }
    if (first_crash.is_unwinding) {
        siglongjmp(first_crash.unwinding_failed, 1);
    }
    crash_exit();
}

/* --- preparation --- */

void crash_handlers_install(void)
{
    static bool installed;
    if (installed) {
        return;
    }
    installed = true;
    backtrace_prepare();
    void *stack = crash_stack_new();
    if (stack != NULL) {
        crash_stack_use(stack);
    }
    for (int number = 1; number < NSIG; number++) {
        struct sigaction now;
        if (crash_signal_name(number) != NULL && sigaction(number, NULL, &now) == 0 && now.sa_handler == SIG_DFL) {
            signal_catch(number, on_fatal_signal);
        }
    }
}
