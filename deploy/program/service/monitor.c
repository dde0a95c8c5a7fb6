#include "deploy/program/service/monitor.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "deploy/program/service/fallback.h"
#include "deploy/program/service/main_pid.h"
#include "deploy/program/service/signals.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/rpc/transport/nng_tasks.h"

#define CHILD_POLL_MS 1000 /* for a kernel without pidfd_open */
#define STATUS_SIGNALED 128

enum monitor_request { MONITOR_OPEN, MONITOR_DESCRIBE, MONITOR_RESTART };

/* A request, which comes back as its reply. */
struct monitor_message {
    uint32_t request;
    int error;
    struct socket_owner owner;
    char text[PATH_MAX];
};

union descriptor_space {
    size_t alignment;
    char bytes[CMSG_SPACE(sizeof(int))];
};

static struct {
    int socket;           /* to the other process; -1: there is none */
    pid_t child;          /* the other process; 0: that is the parent */
    pthread_mutex_t lock; /* from a request to its reply */
    const struct paths *paths;
    bool restart;
    bool stop;
} monitor = {.socket = -1, .lock = PTHREAD_MUTEX_INITIALIZER};

/* --- messages --- */

/* With a descriptor, unless that is -1. */
static bool message_send(struct monitor_message *m, int fd)
{
    union descriptor_space space = {.bytes = {0}};
    struct msghdr header = {.msg_iov = &(struct iovec){m, sizeof(*m)}, .msg_iovlen = 1};
    if (fd >= 0) {
        header.msg_control = &space;
        header.msg_controllen = sizeof(space);
        struct cmsghdr *rights = CMSG_FIRSTHDR(&header);
        *rights = (struct cmsghdr){.cmsg_len = CMSG_LEN(sizeof(fd)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
        memcpy(CMSG_DATA(rights), &fd, sizeof(fd));
    }
    return sendmsg(monitor.socket, &header, MSG_NOSIGNAL | MSG_DONTWAIT) == (ssize_t)sizeof(*m);
}

/* Without out_fd the kernel drops the descriptors of a message. */
static bool message_receive(struct monitor_message *m, int *out_fd)
{
    union descriptor_space space;
    struct msghdr header = {.msg_iov = &(struct iovec){m, sizeof(*m)}, .msg_iovlen = 1};
    if (out_fd != NULL) {
        header.msg_control = &space;
        header.msg_controllen = sizeof(space);
    }
    if (TEMP_FAILURE_RETRY(recvmsg(monitor.socket, &header, MSG_CMSG_CLOEXEC)) != (ssize_t)sizeof(*m)) {
        return false;
    }
    const struct cmsghdr *rights = CMSG_FIRSTHDR(&header);
    if (out_fd != NULL && rights != NULL) {
        memcpy(out_fd, CMSG_DATA(rights), sizeof(*out_fd));
    }
    m->text[sizeof(m->text) - 1] = '\0';
    return true;
}

/* --- the monitor's process --- */

static int listed_open(const char *name)
{
    struct stat st;
    if (!paths_allow(monitor.paths, name) || (stat(name, &st) == 0 && !S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode))) {
        errno = EACCES;
        return -1;
    }
    return open(name, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
}

static bool open_answer(struct monitor_message *m)
{
    const int fd = listed_open(m->text);
    if (fd < 0) {
        m->error = errno;
        return message_send(m, -1);
    }
    const bool sent = message_send(m, fd);
    (void)close(fd);
    return sent;
}

static bool describe_answer(struct monitor_message *m)
{
    SCOPED_BUF(text, sizeof(m->text));
    socket_owner_describe(&m->owner, &text);
    snprintf(m->text, sizeof(m->text), "%.*s", (int)text.len, (const char *)buf_slice(&text).p);
    return message_send(m, -1);
}

/* False: there will be no further request. */
static bool request_serve(void)
{
    struct monitor_message m;
    if (!message_receive(&m, NULL)) {
        return false;
    }
    if (m.request == MONITOR_RESTART) {
        fallback_reason_set(m.text);
        monitor.restart = message_send(&m, -1);
        return false;
    }
    return (m.request == MONITOR_OPEN && open_answer(&m)) || (m.request == MONITOR_DESCRIBE && describe_answer(&m));
}

static void signal_forward(void)
{
    const enum signals_seen seen = signals_take();
    if (seen == SIGNAL_STOP) {
        monitor.stop = true;
        (void)kill(monitor.child, SIGTERM);
    } else if (seen == SIGNAL_RELOAD) {
        (void)kill(monitor.child, SIGHUP);
    }
}

/* Forwards signals, and serves the socket unless it is -1. Returns the child's exit status, as a shell gives it. */
static int child_wait(int requests)
{
    int status = 0;
    struct pollfd fds[] = {{.fd = requests, .events = POLLIN},
                           {.fd = signals_open(), .events = POLLIN},
                           {.fd = (int)syscall(SYS_pidfd_open, monitor.child, 0), .events = POLLIN}};
    while (waitpid(monitor.child, &status, WNOHANG) == 0) {
        if (poll(fds, 3, CHILD_POLL_MS) > 0 && fds[0].revents != 0 && !request_serve()) {
            (void)shutdown(requests, SHUT_RDWR);
            fds[0].fd = -1;
        }
        signal_forward();
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : STATUS_SIGNALED + WTERMSIG(status);
}

static void restart_failure_log(void)
{
    log_error("service.restart", "the program could not be restarted", LOG_STR("why", strerror(errno)));
}

static int monitor_run(char **argv, pid_t main_process)
{
    int status = 0;
    (void)prctl(PR_SET_NAME, "pb-monitor");
    if (monitor.child != 0) {
        status = child_wait(monitor.socket);
    } else {
        while (request_serve()) {
        }
    }
    if (!monitor.restart || monitor.stop) {
        return status;
    }
    main_pid_export(main_process);
    execvp(argv[0], argv);
    restart_failure_log();
    return 1;
}

/* --- the role's process --- */

/* The child is killed when its parent ends. */
static enum err monitor_fork(void)
{
    int pair[2];
    const pid_t parent = getpid();
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0) {
        return ERR_HERE(ERR_IO);
    }
    (void)signal(SIGCHLD, SIG_DFL); /* if it is ignored, the child's status is lost */
    const pid_t child = fork();
    (void)close(pair[child != 0]);
    if (child < 0) {
        (void)close(pair[0]);
        return ERR_HERE(ERR_IO);
    }
    if (child == 0 && (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent)) {
        _exit(1);
    }
    monitor.child = child;
    monitor.socket = pair[child == 0];
    return OK;
}

/* The first role keeps the main process. Later ones are children, so that restarts leave no further processes. */
enum err monitor_start(const struct paths *paths, char **argv, pid_t *out_child)
{
    const pid_t main_process = main_pid();
    const bool role_is_parent = main_process == getpid();
    monitor.paths = paths;
    TRY(monitor_fork());
    if ((monitor.child != 0) != role_is_parent) {
        _exit(monitor_run(argv, main_process));
    }
    *out_child = role_is_parent ? monitor.child : getpid();
    return OK;
}

void monitor_stop(void)
{
    if (monitor.child != 0) {
        (void)kill(monitor.child, SIGKILL);
        (void)TEMP_FAILURE_RETRY(waitpid(monitor.child, NULL, 0));
    }
}

static bool monitor_call(struct monitor_message *m, int *out_fd)
{
    static bool logged;
    (void)pthread_mutex_lock(&monitor.lock);
    const bool answered = message_send(m, -1) && message_receive(m, out_fd);
    (void)pthread_mutex_unlock(&monitor.lock);
    if (!answered && !__atomic_exchange_n(&logged, true, __ATOMIC_RELAXED)) {
        log_error("confine.monitor", "the monitor process, which opens files for the sandboxed server, has exited; "
                                     "files that are replaced on disk cannot be read until the server is restarted");
    }
    return answered;
}

int monitor_open(const char *name)
{
    int fd = -1;
    /* The error stays if the monitor has sent a descriptor for which this process has no room. */
    struct monitor_message m = {.request = MONITOR_OPEN, .error = EMFILE};
    snprintf(m.text, sizeof(m.text), "%s", name);
    if (!monitor_call(&m, &fd)) {
        m.error = EACCES;
    }
    errno = m.error;
    return fd;
}

void monitor_describe(const struct socket_owner *owner, struct buf *out)
{
    struct monitor_message m = {.request = MONITOR_DESCRIBE, .owner = *owner};
    if (monitor.socket < 0) {
        socket_owner_describe(owner, out);
    } else if (monitor_call(&m, NULL)) {
        (void)!buf_append_str(out, m.text); /* a courtesy */
    }
}

/* The main process must stay, since a service manager or a container ends with it. */
static int successor_wait(void)
{
    if (monitor.child == 0) {
        return 0;
    }
    /* nng aborts the process if one of its threads finds its descriptors closed. */
    rpc_nng_threads_stop();
    (void)close_range(STDERR_FILENO + 1, UINT_MAX, 0); /* as exec would */
    mem_trim();
    return child_wait(-1);
}

void monitor_restart(char **argv)
{
    struct monitor_message m = {.request = MONITOR_RESTART};
    snprintf(m.text, sizeof(m.text), "%s", fallback_reason());
    if (monitor.socket < 0) {
        execvp(argv[0], argv);
    } else if (monitor_call(&m, NULL)) {
        _exit(successor_wait());
    }
    restart_failure_log();
}
