/* Micro-benchmarks of the hot paths: run/<name>.c each, described by a struct micro_bench, found by the build. Their
 * data are made before the measurement. They run in one thread without sockets and with seeded randomness, so that each
 * run has the same instructions. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/err.h"

struct micro_bench {
    const char *name;
    const char *op;      /* what one operation is */
    uint64_t iterations; /* for counting instructions; measuring time may need a thousand times as many */
    void *(*open)(void);
    void (*run)(void *state); /* one operation */
    void (*close)(void *state);
};

/* MICRO(mime_plain) = {...} in run/mime_plain.c */
#define MICRO(n)                                                                                                       \
    extern const struct micro_bench micro_bench_##n;                                                                   \
    const struct micro_bench micro_bench_##n

extern const struct micro_bench *const micro_bench_table[];

/* Ends the program if the condition does not hold: a benchmark that failed measures nothing. */
void micro_must_at(bool holds, const char *file, int line);
#define MICRO_MUST(x) micro_must_at((x), __FILE__, __LINE__)
#define MICRO_OK(e) MICRO_MUST((e) == OK)
