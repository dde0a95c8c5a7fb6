#include "storage/kv/map_guard.h"

#include <pthread.h>
#include <setjmp.h>
#include <signal.h>

static _Thread_local sigjmp_buf *volatile way_out;
static void (*watcher)(const void *address); /* atomic */
static pthread_once_t installed = PTHREAD_ONCE_INIT;
static struct sigaction segv_before;
static struct sigaction bus_before;

void map_guard_give_up(void)
{
    if (way_out != NULL) {
        siglongjmp(*way_out, 1);
    }
}

/* Any other fault goes to the former handler: the instruction is run again, and faults again. */
static void map_guard_on_fault(int number, siginfo_t *info, void *context)
{
    bool sent = info->si_code <= 0; /* by kill, not by an instruction */
    if (!sent) {
        /* The jump does not restore the signal mask, which would cost each guarded call a system call. */
        (void)pthread_sigmask(SIG_SETMASK, &((const ucontext_t *)context)->uc_sigmask, NULL);
        map_guard_give_up();
        void (*watch)(const void *) = __atomic_load_n(&watcher, __ATOMIC_RELAXED);
        if (watch != NULL) {
            watch(info->si_addr);
        }
    }
    (void)sigaction(number, number == SIGBUS ? &bus_before : &segv_before, NULL);
    if (sent) {
        (void)raise(number);
    }
}

static void handlers_install(void)
{
    struct sigaction action = {.sa_sigaction = map_guard_on_fault, .sa_flags = SA_SIGINFO | SA_NODEFER | SA_ONSTACK};
    sigemptyset(&action.sa_mask);
    (void)sigaction(SIGSEGV, &action, &segv_before);
    (void)sigaction(SIGBUS, &action, &bus_before);
}

void map_guard_watch(void (*function)(const void *address))
{
    __atomic_store_n(&watcher, function, __ATOMIC_RELAXED);
    (void)pthread_once(&installed, handlers_install);
}

bool map_guard_run(void (*function)(void *arg), void *arg)
{
    sigjmp_buf here;
    (void)pthread_once(&installed, handlers_install);
    if (sigsetjmp(here, 0) != 0) {
        way_out = NULL;
        return false;
    }
    way_out = &here;
    function(arg);
    way_out = NULL;
    return true;
}
