/* What this node has done in each minute of the last hour, for `ctl cluster history`. It is only in memory. Any thread;
 * counting takes no lock, except once a minute. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/slice.h"
#include "proto/schema/history.pb-c.h"

#define ACTIVITY_STEP_MS 60000u
#define ACTIVITY_STEPS 60u
#define ACTIVITY_BUCKETS 20       /* the last also has all that took longer */
#define ACTIVITY_BUCKET_US_MIN 32 /* the bound of the first; each further one is twice that of the one before */

struct activity;

MUST_CHECK enum err activity_new(struct activity **out);
void activity_free(struct activity *a);

void activity_count_read(struct activity *a, uint64_t wall_ms, uint64_t us);
void activity_count_write(struct activity *a, uint64_t wall_ms, uint64_t us);
/* Counts the mail that a write has delivered or reported as sent, by its packed request and result. */
void activity_count_mail(struct activity *a, uint64_t wall_ms, unsigned method, struct slice request,
                         struct slice result);

/* The samples lie in the arena. */
MUST_CHECK enum err activity_report(struct activity *a, uint64_t wall_ms, struct arena *arena,
                                    Pb__ReadHistoryResult *out);
