#include "proto/base/fault.h"

#include <signal.h>
#include <stdint.h>
#include <string.h>

#include "proto/base/slice.h"

static const struct {
    const char *name;
    bool may_fail;
} points[] = {
#define FAULT_ROW(name, text, may_fail) {text, may_fail},
    FAULT_LIST(FAULT_ROW)
#undef FAULT_ROW
};

enum fault_point fault_armed = FAULT_NONE;
static uint64_t passages_left;
static int signal_raised; /* 0: the operation fails */

static enum fault_point point_of(struct slice name)
{
    int p = 0;
    while (p < (int)FAULT_NONE && !slice_eq_str(name, points[p].name)) {
        p++;
    }
    return (enum fault_point)p;
}

/* "n" or "n:action" */
static enum err parse_when(struct slice s, uint64_t *out_n, int *out_signal)
{
    size_t digits = slice_find(s, ':');
    struct slice action = digits == s.n ? slice_str("kill") : slice_sub(s, digits + 1, s.n);
    if (slice_eq_str(action, "kill")) {
        *out_signal = SIGKILL;
    } else if (slice_eq_str(action, "stop")) {
        *out_signal = SIGSTOP;
    } else if (slice_eq_str(action, "error")) {
        *out_signal = 0;
    } else {
        return ERR_INVAL;
    }
    if (slice_u64(slice_sub(s, 0, digits), out_n) == OK && *out_n > 0 && *out_n <= INT64_MAX) {
        return OK;
    }
    return ERR_INVAL;
}

enum err fault_arm(const char *spec)
{
    uint64_t n = 0;
    int wanted_signal = 0;
    __atomic_store_n(&fault_armed, FAULT_NONE, __ATOMIC_RELAXED);
    if (spec == NULL) {
        return OK;
    }
    struct slice s = slice_str(spec);
    size_t name_n = slice_find(s, ':');
    enum fault_point p = point_of(slice_sub(s, 0, name_n));
    enum err e = parse_when(slice_sub(s, name_n + 1, s.n), &n, &wanted_signal);
    if (e != OK || p == FAULT_NONE || (wanted_signal == 0 && !points[p].may_fail)) {
        return ERR_INVAL;
    }
    passages_left = n;
    signal_raised = wanted_signal;
    __atomic_store_n(&fault_armed, p, __ATOMIC_RELAXED);
    return OK;
}

enum err fault_reached(void)
{
    /* The counter passes 1 in one thread only. A thread that comes later must not overtake a kill. */
    const int64_t left = (int64_t)__atomic_fetch_sub(&passages_left, 1, __ATOMIC_RELAXED);
    if (left != 1 && (left > 1 || signal_raised != SIGKILL)) {
        return OK;
    }
    if (signal_raised == 0) {
        return ERR_FULL;
    }
    (void)raise(signal_raised);
    return OK;
}
