#include "deploy/program/confine/trap.h"

#include <errno.h>
#include <link.h>
#include <signal.h>
#include <sys/syscall.h>

#include "proto/base/file_open.h"
#include "proto/base/log.h"

#define CALLS_MAX 1024 /* all higher numbers count as one call */
#define CODE_SECCOMP 1 /* SYS_SECCOMP, which libc's headers lack */

static const char *const call_names[CALLS_MAX + 1] = {
#include "deploy/program/confine/call_names.def"
};

/* Other programs replace these by rename, and libc and c-ares read them again. A rule's data is the index plus 1. */
static const char *const library_files[] = {"/etc/resolv.conf", "/etc/hosts", "/etc/nsswitch.conf", "/etc/passwd"};
#define LIBRARY_FILES (sizeof(library_files) / sizeof(library_files[0]))

/* --- the handler --- */

/* The signal comes only from a refused call, and the log makes none while it holds its lock. */
static void refusal_log(int number)
{
    static bool logged[CALLS_MAX + 1];
    const int call = number >= 0 && number < CALLS_MAX ? number : CALLS_MAX;
    if (!__atomic_exchange_n(&logged[call], true, __ATOMIC_RELAXED)) {
        log_error("confine.refused", "the process's sandbox (confine.enabled) blocked a system call",
                  LOG_STR("call", call_names[call] != NULL ? call_names[call] : "unknown"), LOG_I64("number", number));
    }
}

static long trap_answer(const siginfo_t *info)
{
    const size_t file = (size_t)info->si_errno - 1;
    if (file >= LIBRARY_FILES) {
        refusal_log(info->si_syscall);
        return -ENOSYS;
    }
    const int fd = file_open_read(library_files[file]);
    return fd < 0 ? -errno : fd;
}

static void result_set(ucontext_t *context, long result)
{
#if defined(__x86_64__)
    context->uc_mcontext.gregs[REG_RAX] = result;
#elif defined(__aarch64__)
    context->uc_mcontext.regs[0] = (unsigned long long)result;
#else /* no filter is installed */
    (void)context;
    (void)result;
#endif
}

static void on_trap(int number, siginfo_t *info, void *context)
{
    const int error = errno;
    (void)number;
    if (info->si_code == CODE_SECCOMP) {
        result_set(context, trap_answer(info));
    }
    errno = error;
}

/* --- the files of libraries --- */

/* A filter sees the address of a name, and not its text. Libraries pass these names as constants, so the rules match
 * the addresses of the constants. Trapping every openat would end the process where libc has blocked all signals. */
static void segment_search(struct filter *f, const char *begin, const char *end)
{
    for (uint32_t i = 0; i < LIBRARY_FILES; i++) {
        const size_t n = strlen(library_files[i]) + 1;
        for (const char *p = begin; (p = memmem(p, (size_t)(end - p), library_files[i], n)) != NULL; p += n) {
            const uintptr_t at = (uintptr_t)p;
            filter_add(f, &(struct filter_rule){SYS_openat, SECCOMP_RET_TRAP | (i + 1), {ARG(1, at), ARG_HIGH(1, at)}},
                       1);
        }
    }
}

static int library_search(struct dl_phdr_info *library, size_t size, void *filter)
{
    (void)size;
    if (strstr(library->dlpi_name, "/libc.so") == NULL && strstr(library->dlpi_name, "/libcares.so") == NULL) {
        return 0;
    }
    for (size_t i = 0; i < library->dlpi_phnum; i++) {
        if (library->dlpi_phdr[i].p_type == PT_LOAD && (library->dlpi_phdr[i].p_flags & (PF_R | PF_W)) == PF_R) {
            const char *begin = (const char *)(library->dlpi_addr + library->dlpi_phdr[i].p_vaddr);
            segment_search(filter, begin, begin + library->dlpi_phdr[i].p_filesz);
        }
    }
    return 0;
}

void trap_prepare(struct filter *f)
{
    const struct sigaction action = {.sa_sigaction = on_trap, .sa_flags = SA_SIGINFO | SA_NODEFER};
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGSYS);
    (void)sigaction(SIGSYS, &action, NULL);
    (void)pthread_sigmask(SIG_UNBLOCK, &set, NULL);
    (void)dl_iterate_phdr(library_search, f);
}
