/* The findings of one run of `ctl health`. They lie in an arena. If that fails, `error` says so, and the functions here
 * still give something that can be used. */
#pragma once

#include "deploy/admin/verbs/health/checks.h"
#include "proto/base/arena.h"

#define FINDINGS_A_CHECK 8 /* further ones are only counted, in the summary of the last */

struct finding {
    const struct health_check *check;
    const char *summary;
    /* These begin as the check has them. */
    enum health_severity severity;
    const char *area;
    const char *affected;
    const char *action;
    const char *command;
};

struct findings {
    struct arena *arena;
    enum err error;
    size_t n;
    struct finding at[CHECKS * FINDINGS_A_CHECK];
    size_t counts[CHECKS];
    struct finding dropped;
};

/* The caller may change the finding until the next call. */
__attribute__((format(printf, 3, 4))) struct finding *finding_add(struct findings *f, enum health_check_id check,
                                                                  const char *summary, ...);
/* Sorts them, the worst first. Returns `error`. */
MUST_CHECK enum err findings_end(struct findings *f);
/* After findings_end. HEALTH_NOTE: all is well. */
enum health_severity findings_worst(const struct findings *f);

/* A text without control characters, whatever a process or a user has put into its values. */
__attribute__((format(printf, 2, 3))) const char *findings_text(struct findings *f, const char *format, ...);
/* "1 shard", "3 shards" */
const char *findings_count(struct findings *f, uint64_t n, const char *noun);
/* "40 seconds", "3 hours"; at least "1 second" */
const char *findings_duration(struct findings *f, uint64_t seconds);
