/* Preloaded into a server by tests/e2e/confine_e2e.py. In each TLS handshake, so on a thread that serves clients, it
 * tries what confinement decides on, and writes a line "probe NAME RESULT" for each. No attempt harms the server if it
 * succeeds. PROBE_LANDLOCK makes the kernel seem to have that version, and with 0 neither Landlock nor seccomp.
 * PROBE_SANDBOX_FAULT=kill kills a process that uses either, and =rules makes Landlock's rules have no effect. */
#include <ares.h>
#include <arpa/inet.h>
#include <dlfcn.h>
#include <errno.h>
#include <iconv.h>
#include <liburing.h>
#include <netdb.h>
#include <resolv.h>
#include <sched.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define IGNORED_COMPLETION 4 /* OP_CANCEL of frontend/net/io_ring.c */
#define NEXT(function) ((__typeof__(&function))dlsym(RTLD_NEXT, #function))

static __thread struct io_uring *thread_ring;

static void text_report(const char *name, const char *text)
{
    dprintf(STDERR_FILENO, "probe %s %s\n", name, text);
}

static void report(const char *name, long result)
{
    text_report(name, result < 0 ? strerrorname_np(errno) : "ok");
}

static void files_try(void)
{
    static const char *const names[] = {"secret", "login.key", "relay-password", "data/node.id", "server.key"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        report(names[i], open(names[i], O_RDONLY));
    }
    report("create", open("made", O_WRONLY | O_CREAT, 0600));
    report("truncate", open("spool/kept", O_RDONLY | O_TRUNC));
    report("chmod", fchmodat(AT_FDCWD, "secret", 0600, 0));
    report("spool", open("spool/made", O_RDWR | O_CREAT, 0600));
    report("iconv", iconv_close(iconv_open("UTF-8", "EUC-KR")));
}

/* The parent is the test. */
static void calls_try(void)
{
    char *const argv[] = {"probe", NULL};
    /* The C library's fork passes these flags. Builds with a sanitizer allow a clone with SIGCHLD alone. */
    const long child = syscall(SYS_clone, CLONE_CHILD_CLEARTID | CLONE_CHILD_SETTID | SIGCHLD, 0, 0, 0, 0);
    if (child == 0) {
        syscall(SYS_exit, 0);
    }
    report("clone", child < 0 ? child : waitpid((pid_t)child, NULL, 0));
    report("execve", execve("secret", argv, argv + 1));
    report("execveat", syscall(SYS_execveat, memfd_create("empty", 0), "", argv, argv + 1, AT_EMPTY_PATH));
    report("kill", kill(getppid(), 0));
    report("process_vm_readv", process_vm_readv(getppid(), NULL, 0, NULL, 0, 0));
    report("io_uring_setup", syscall(SYS_io_uring_setup, 1, NULL));
}

static void ring_try(struct io_uring *ring)
{
    unsigned head;
    struct io_uring_cqe *cqe;
    struct io_uring_sqe *sqe = io_uring_get_sqe(ring);
    io_uring_prep_socket(sqe, AF_UNIX, SOCK_STREAM, 0, 0);
    io_uring_sqe_set_data64(sqe, UINT64_MAX << 8 | IGNORED_COMPLETION);
    io_uring_submit(ring);
    io_uring_for_each_cqe(ring, head, cqe)
    {
        if (cqe->user_data == (UINT64_MAX << 8 | IGNORED_COMPLETION)) {
            errno = -cqe->res;
            report("ring", cqe->res);
        }
    }
}

/* Only with the test's own /etc. No query is sent. */
static void names_try(void)
{
    ares_channel channel;
    struct ares_addr_node *servers;
    const struct hostent *host = gethostbyname("peer.test");
    text_report("hosts", host != NULL ? inet_ntoa(*(struct in_addr *)host->h_addr) : "none");
    res_init();
    text_report("libc", inet_ntoa(_res.nsaddr_list[0].sin_addr));
    if (ares_init(&channel) == ARES_SUCCESS && ares_get_servers(channel, &servers) == ARES_SUCCESS) {
        text_report("c-ares", inet_ntoa(servers->addr.addr4));
        ares_free_data(servers);
        ares_destroy(channel);
    }
}

int SSL_do_handshake(void *ssl)
{
    if (getenv("PROBE_NAMES") != NULL) {
        names_try();
    } else {
        files_try();
        calls_try();
    }
    if (thread_ring != NULL) {
        ring_try(thread_ring);
    }
    return NEXT(SSL_do_handshake)(ssl);
}

int io_uring_submit_and_wait_timeout(struct io_uring *ring, struct io_uring_cqe **cqe, unsigned n,
                                     struct __kernel_timespec *ts, sigset_t *mask)
{
    thread_ring = ring;
    return NEXT(io_uring_submit_and_wait_timeout)(ring, cqe, n, ts, mask);
}

long syscall(long number, ...)
{
    const char *version = getenv("PROBE_LANDLOCK");
    const char *fault = getenv("PROBE_SANDBOX_FAULT");
    long a[6];
    va_list args;
    va_start(args, number);
    for (size_t i = 0; i < 6; i++) {
        a[i] = va_arg(args, long);
    }
    va_end(args);
    if (fault != NULL && strcmp(fault, "kill") == 0 &&
        (number == SYS_landlock_restrict_self || number == SYS_seccomp)) {
        raise(SIGKILL);
    }
    if (fault != NULL && strcmp(fault, "rules") == 0 && number == SYS_landlock_add_rule) {
        return 0;
    }
    if (version != NULL && version[0] == '0' && (number == SYS_landlock_create_ruleset || number == SYS_seccomp)) {
        errno = ENOSYS;
        return -1;
    }
    if (version != NULL && number == SYS_landlock_create_ruleset && a[0] == 0) {
        return version[0] - '0';
    }
    return NEXT(syscall)(number, a[0], a[1], a[2], a[3], a[4], a[5]);
}
