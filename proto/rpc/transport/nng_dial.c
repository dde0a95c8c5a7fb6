/* A dial must never be interrupted through nng: closing its dialer then hangs, or reads freed memory. And nng's own
 * time limit does not end a TLS handshake that the peer leaves unanswered. So a timer shuts the socket down, which nng
 * takes for a connection that the peer has cut.
 *
 * The linker routes three private functions of nng 1.x through this file (--wrap in proto/CMakeLists.txt). */
#include "proto/rpc/transport/nng_dial.h"

#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/rpc/transport/socket.h"

#if NNG_MAJOR_VERSION != 1 || NNG_MINOR_VERSION < 5 || NNG_MINOR_VERSION > 12
#error "The private functions that nng_dial.c, nng_patch.c and nng_tasks.c use are those of nng 1.5 to 1.12."
#endif

#define TICK_MS 20

int __real_nni_posix_pfd_init(void *out, int fd);
int __wrap_nni_posix_pfd_init(void *out, int fd);
void __real_nni_resolv_ip(const char *host, const char *port, int family, bool passive, nng_sockaddr *out,
                          nng_aio *aio);
void __wrap_nni_resolv_ip(const char *host, const char *port, int family, bool passive, nng_sockaddr *out,
                          nng_aio *aio);
int __wrap_nni_plat_ncpu(void);
int nni_posix_sockaddr2nn(nng_sockaddr *out, const void *address, size_t bytes);

struct dial {
    int fd; /* a duplicate of nng's socket; until nng has made that, of `cancel` */
    int cancel;
    uint64_t deadline_ms;
    nng_aio *timer;
};

/* --- which socket is whose --- */

/* nng makes a dial's socket on one of its own threads, and does not say for which dialer. So one dial at a time goes
 * on, until it has its socket. That never waits for the network. */
static pthread_mutex_t dial_lock_mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t dial_lock_ended = PTHREAD_COND_INITIALIZER;
static const struct dial *current_dial;

static void dial_lock_begin(const struct dial *d)
{
    (void)pthread_mutex_lock(&dial_lock_mutex);
    while (current_dial != NULL) {
        (void)pthread_cond_wait(&dial_lock_ended, &dial_lock_mutex);
    }
    current_dial = d;
    (void)pthread_mutex_unlock(&dial_lock_mutex);
}

/* For a dial that has failed before it had a socket. */
static void dial_lock_abort(const struct dial *d)
{
    (void)pthread_mutex_lock(&dial_lock_mutex);
    if (current_dial == d) {
        current_dial = NULL;
        (void)pthread_cond_signal(&dial_lock_ended);
    }
    (void)pthread_mutex_unlock(&dial_lock_mutex);
}

/* nng calls it for each socket, before it connects. */
int __wrap_nni_posix_pfd_init(void *out, int fd)
{
    rpc_socket_tcp_options(fd);
    (void)pthread_mutex_lock(&dial_lock_mutex);
    if (current_dial != NULL) {
        (void)dup3(fd, current_dial->fd, O_CLOEXEC); /* both are open, so it does not fail */
        current_dial = NULL;
        (void)pthread_cond_signal(&dial_lock_ended);
    }
    (void)pthread_mutex_unlock(&dial_lock_mutex);
    return __real_nni_posix_pfd_init(out, fd);
}

/* --- nng's defaults that do not fit --- */

/* nng resolves with AI_ADDRCONFIG, even an address. That refuses [::1] on a host whose other addresses are IPv4, and
 * 127.0.0.1 on one whose other addresses are IPv6. */
void __wrap_nni_resolv_ip(const char *host, const char *port, int family, bool passive, nng_sockaddr *out, nng_aio *aio)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found;
    if (passive || getaddrinfo(host, port, &hints, &found) != 0) {
        __real_nni_resolv_ip(host, port, family, passive, out, aio);
        return;
    }
    if (nng_aio_begin(aio)) {
        (void)nni_posix_sockaddr2nn(out, found->ai_addr, found->ai_addrlen); /* it knows both families */
        nng_aio_finish(aio, 0);
    }
    freeaddrinfo(found);
}

/* nng starts two task threads for each CPU, and hands every step of a message to another one. With 16 of them a call
 * costs up to four times the CPU that it costs with two. nng 1.5 has no option for their number. */
int __wrap_nni_plat_ncpu(void)
{
    return 1;
}

/* --- the dial --- */

/* Goes on after a shutdown, since a socket that is not yet connecting ignores it. */
static void timer_expired(void *arg)
{
    const struct dial *d = arg;
    if (nng_aio_result(d->timer) != 0) {
        return;
    }
    struct pollfd cancel = {.fd = d->cancel, .events = POLLIN};
    if (clock_mono_ms(clock_system()) >= d->deadline_ms || poll(&cancel, 1, 0) == 1) {
        (void)shutdown(d->fd, SHUT_RDWR);
    }
    nng_sleep_aio(TICK_MS, d->timer);
}

int rpc_nng_dial(nng_dialer dialer, uint32_t timeout_ms, int cancel, int *out_fd)
{
    struct dial d = {.fd = fcntl(cancel, F_DUPFD_CLOEXEC, 0),
                     .cancel = cancel,
                     .deadline_ms = clock_mono_ms(clock_system()) + timeout_ms};
    *out_fd = d.fd;
    if (d.fd < 0) {
        return NNG_ENOFILES;
    }
    if (nng_aio_alloc(&d.timer, timer_expired, &d) != 0) {
        return NNG_ENOMEM;
    }
    nng_sleep_aio(TICK_MS, d.timer);
    dial_lock_begin(&d);
    int result = nng_dialer_start(dialer, 0);
    dial_lock_abort(&d);
    nng_aio_stop(d.timer);
    nng_aio_free(d.timer);
    return result;
}
