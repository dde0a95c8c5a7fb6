#include "deploy/program/service/signals.h"

#include <signal.h>
#include <sys/signalfd.h>
#include <time.h>

static void stop_signals(sigset_t *set)
{
    sigemptyset(set);
    sigaddset(set, SIGTERM);
    sigaddset(set, SIGINT);
}

static void all_signals(sigset_t *set)
{
    stop_signals(set);
    sigaddset(set, SIGHUP);
}

void signals_block(void)
{
    sigset_t set;
    all_signals(&set);
    pthread_sigmask(SIG_BLOCK, &set, NULL);
    signal(SIGPIPE, SIG_IGN);
}

/* Returns the signal, or -1. */
static int signal_take(const sigset_t *set, unsigned ms)
{
    const struct timespec ts = {.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000};
    return sigtimedwait(set, NULL, &ts);
}

bool signals_stop_wait(unsigned ms)
{
    sigset_t set;
    stop_signals(&set);
    return signal_take(&set, ms) > 0;
}

int signals_open(void)
{
    sigset_t set;
    all_signals(&set);
    return signalfd(-1, &set, SFD_CLOEXEC);
}

enum signals_seen signals_take(void)
{
    sigset_t set;
    all_signals(&set);
    int sig = signal_take(&set, 0);
    if (sig < 0) {
        return SIGNAL_NONE;
    }
    if (sig == SIGHUP) {
        return SIGNAL_RELOAD;
    }
    return SIGNAL_STOP;
}
