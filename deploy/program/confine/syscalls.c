#include "deploy/program/confine/syscalls.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/io_uring.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <sched.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "deploy/program/confine/paths.h"
#include "deploy/program/confine/trap.h"

#define ALLOW SECCOMP_RET_ALLOW
#define REFUSE SECCOMP_RET_TRAP
#define LENGTH(array) (sizeof(array) / sizeof((array)[0]))

/* clang-format off */
static const int common_calls[] = {
    /* descriptors */
    SYS_read, SYS_readv, SYS_pread64, SYS_write, SYS_writev, SYS_pwrite64, SYS_lseek, SYS_close, SYS_close_range,
    SYS_dup, SYS_dup3, SYS_fcntl, SYS_pipe2, SYS_eventfd2, SYS_signalfd4, SYS_memfd_create,
    /* files, which Landlock restricts */
    SYS_openat, SYS_mkdirat, SYS_unlinkat, SYS_getdents64, SYS_flock, SYS_ftruncate, SYS_fsync, SYS_fdatasync,
    SYS_fstat, SYS_newfstatat, SYS_statx, SYS_statfs, SYS_fstatfs, SYS_faccessat, SYS_faccessat2, SYS_readlinkat,
    SYS_getcwd,
    /* sockets */
    SYS_bind, SYS_listen, SYS_accept, SYS_accept4, SYS_connect, SYS_shutdown, SYS_getsockname, SYS_getpeername,
    SYS_getsockopt, SYS_setsockopt, SYS_sendto, SYS_sendmsg, SYS_sendmmsg, SYS_recvfrom, SYS_recvmsg,
    /* waiting */
    SYS_futex, SYS_ppoll, SYS_pselect6, SYS_epoll_create1, SYS_epoll_ctl, SYS_epoll_pwait, SYS_epoll_pwait2,
    SYS_io_uring_enter, SYS_nanosleep, SYS_clock_nanosleep, SYS_sched_yield, SYS_restart_syscall, SYS_wait4,
    SYS_timerfd_create, SYS_timerfd_settime, /* systemd's NSS modules */
    /* memory */
    SYS_brk, SYS_mmap, SYS_mremap, SYS_munmap, SYS_mprotect, SYS_madvise,
    /* threads and signals */
    SYS_set_robust_list, SYS_rseq, SYS_exit, SYS_exit_group, SYS_getpriority, SYS_setpriority, SYS_sigaltstack,
    SYS_rt_sigaction, SYS_rt_sigprocmask, SYS_rt_sigreturn, SYS_rt_sigtimedwait,
    SYS_setitimer, /* the deadline of a crash report */
    /* facts */
    SYS_getpid, SYS_getppid, SYS_gettid, SYS_getuid, SYS_geteuid, SYS_getgid, SYS_getegid, SYS_getrandom, SYS_uname,
    SYS_sysinfo, SYS_getrusage, SYS_sched_getaffinity, SYS_getcpu, SYS_clock_gettime, SYS_clock_getres,
    SYS_gettimeofday,
#ifdef __x86_64__
    SYS_access, SYS_mkdir, SYS_unlink, SYS_readlink, SYS_stat, SYS_lstat, SYS_poll, SYS_epoll_wait, SYS_pipe, SYS_pause, SYS_time,
#endif
    -1, /* a call that a debugger skips */
};

static const int storage_calls[] = {
    SYS_fallocate, SYS_sync_file_range, SYS_msync, SYS_pwritev, SYS_renameat2, SYS_linkat, SYS_fchmodat,
#ifdef SYS_renameat
    SYS_renameat,
#endif
#ifdef __x86_64__
    SYS_rename, SYS_link, SYS_rmdir, SYS_chmod,
#endif
};
/* clang-format on */

/* These come before the lists above. */
static const struct filter_rule argument_rules[] = {
    /* Before its third version Landlock lets a file be truncated by an open that does not write. */
    {SYS_openat, REFUSE, {ARG_BITS(2, O_TRUNC | O_ACCMODE, O_TRUNC | O_RDONLY)}},
    {SYS_openat, REFUSE, {ARG_BITS(2, O_ACCMODE, O_ACCMODE)}},
    /* These have the kernel signal another process. */
    {SYS_fcntl, REFUSE, {ARG(1, F_SETOWN)}},
    {SYS_fcntl, REFUSE, {ARG(1, F_SETOWN_EX)}},
    /* Threads, and no processes. A filter cannot read the flags of clone3, and libc falls back on clone. */
    {SYS_clone3, SECCOMP_RET_ERRNO | ENOSYS},
    {SYS_clone, ALLOW, {ARG_BITS(0, CLONE_THREAD | CLONE_NEWNS | CLONE_NEWNET, CLONE_THREAD)}},
    {SYS_socketpair, ALLOW, {ARG(0, AF_UNIX)}},
    {SYS_socket, ALLOW, {ARG(0, AF_UNIX)}},
    {SYS_socket, ALLOW, {ARG(0, AF_INET), ARG(2, 0)}},
    {SYS_socket, ALLOW, {ARG(0, AF_INET6), ARG(2, 0)}},
    {SYS_socket, ALLOW, {ARG(0, AF_INET), ARG(2, IPPROTO_UDP)}},
    {SYS_socket, ALLOW, {ARG(0, AF_INET6), ARG(2, IPPROTO_UDP)}},
    {SYS_socket, ALLOW, {ARG(0, AF_NETLINK), ARG(2, NETLINK_ROUTE)}},     /* getaddrinfo */
    {SYS_socket, ALLOW, {ARG(0, AF_NETLINK), ARG(2, NETLINK_SOCK_DIAG)}}, /* the holder of a port */
    {SYS_ioctl, ALLOW, {ARG(1, TIOCOUTQ)}},
    {SYS_ioctl, ALLOW, {ARG(1, FIONREAD)}},
    {SYS_ioctl, ALLOW, {ARG(1, FIONBIO)}},
    {SYS_ioctl, ALLOW, {ARG(1, TCGETS)}},
    {SYS_ioctl, ALLOW, {ARG(1, SIOCGIFINDEX)}}, /* the scope of an IPv6 address */
    {SYS_ioctl, ALLOW, {ARG(1, SIOCGIFNAME)}},
    {SYS_prctl, ALLOW, {ARG(0, PR_SET_NAME)}},
    {SYS_prctl, ALLOW, {ARG(0, PR_GET_NAME)}},
    {SYS_prctl, ALLOW, {ARG(0, PR_SET_VMA)}},
    {SYS_prctl, ALLOW, {ARG(0, PR_CAPBSET_READ)}}, /* systemd's NSS modules load libcap */
    {SYS_prlimit64, ALLOW, {ARG(0, 0)}},
    {SYS_utimensat, ALLOW, {ARG(1, 0), ARG_HIGH(1, 0)}}, /* futimens */
    {SYS_seccomp, ALLOW, {ARG(0, SECCOMP_SET_MODE_FILTER)}},
    {SYS_io_uring_register, ALLOW, {ARG(1, IORING_REGISTER_PBUF_RING)}},
    {SYS_io_uring_register, ALLOW, {ARG(1, IORING_REGISTER_RESTRICTIONS)}},
    {SYS_io_uring_register, ALLOW, {ARG(1, IORING_REGISTER_ENABLE_RINGS)}},
#if defined(PB_SANITIZE_address) || defined(PB_SANITIZE_thread)
    /* LeakSanitizer stops all threads from a process that shares their memory. */
    {SYS_clone, ALLOW, {ARG(0, CLONE_VM | CLONE_FS | CLONE_FILES | CLONE_UNTRACED)}},
    /* LeakSanitizer starts a child process to test ptrace. This rule does not allow fork, which passes more flags. */
    {SYS_clone, ALLOW, {ARG(0, SIGCHLD)}},
    {SYS_ptrace, ALLOW},
    {SYS_prctl, ALLOW},
#ifdef __x86_64__
    {SYS_open, ALLOW},
    {SYS_getdents, ALLOW},
#endif
#endif
};

static void calls_allow(struct filter *f, const int *calls, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        filter_add(f, &(struct filter_rule){calls[i], ALLOW}, 1);
    }
}

int syscalls_restrict(unsigned roles, pid_t child)
{
    struct filter f;
    const struct filter_rule signal_rules[] = {{SYS_tgkill, ALLOW, {ARG(0, getpid())}},
                                               {SYS_kill, ALLOW, {ARG(0, getpid())}},
                                               {SYS_kill, ALLOW, {ARG(0, child)}},
                                               {SYS_pidfd_open, ALLOW, {ARG(0, child)}}};
    filter_init(&f);
    trap_prepare(&f);
    filter_add(&f, signal_rules, LENGTH(signal_rules));
    filter_add(&f, argument_rules, LENGTH(argument_rules));
    calls_allow(&f, common_calls, LENGTH(common_calls));
    if ((roles & CONFINE_STORAGE) != 0) {
        calls_allow(&f, storage_calls, LENGTH(storage_calls));
    }
    if (roles != CONFINE_STORAGE) {
        filter_add(&f, &(struct filter_rule){SYS_io_uring_setup, ALLOW}, 1);
    }
    return filter_install(&f, REFUSE);
}

int syscalls_forbid_rings(void)
{
    static const struct filter_rule rules[] = {{SYS_io_uring_setup, REFUSE}, {SYS_seccomp, REFUSE}};
    struct filter f;
    filter_init(&f);
    filter_add(&f, rules, LENGTH(rules));
    return filter_install(&f, ALLOW);
}
