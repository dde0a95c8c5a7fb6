/* A thread that works beside a backup command, with its own copies of the command's verb and place. */
#pragma once

#include "deploy/admin/backup/place.h"
#include "proto/base/job.h"

/* It must stay where it is. All zero, it may be closed. */
struct side_thread {
    struct verb verb;
    struct place place; /* It shares the bucket, and shows no progress. */
    struct job job;
};

/* side_thread_close is needed also after an error. ERR_NOMEM. */
MUST_CHECK enum err side_thread_start(struct side_thread *t, const struct place *p, const char *name,
                                      void (*run)(void *arg), void *arg);
/* Waits for the thread to end. */
void side_thread_close(struct side_thread *t);
