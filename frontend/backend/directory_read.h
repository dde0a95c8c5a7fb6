/* Reads of the directory that may be a second old, spread over its replicas (deploy/docs/CLUSTER.md, "Reads").
 *
 * The leader's answers name an index of the directory's log. For a second after such a read began, calls go to the
 * other replicas in turn, and one that has applied that index answers. What a replica does not answer, the leader is
 * asked. On a fiber, or with a lent backend. */
#pragma once

#include <pthread.h>

#include "frontend/backend/backend.h"

/* The last read that the leader has answered. */
struct directory_read_index {
    pthread_mutex_t lock;
    uint64_t index; /* 0: none counts */
    uint64_t asked_ms;
    bool renewing;      /* a call has gone to the leader for a new read index */
    uint64_t failed_ms; /* atomic: when directory_try last got no answer; 0: one has come since */
};

/* As backend_call, for a method that replicas answer. The answer has every change that was acknowledged before
 * *out_as_of_ms, a monotonic time; a cache counts its age from then. */
MUST_CHECK enum err directory_read(struct backend *b, const struct backend_request *req, struct arena *arena,
                                   struct backend_reply *out, uint64_t *out_as_of_ms);
/* For a caller that can do without an answer: gives up after a few seconds, and at once shortly after that has
 * happened. ERR_UNAVAILABLE then. out_as_of_ms: as above, or NULL to ask the leader. */
MUST_CHECK enum err directory_try(struct backend *b, const struct backend_request *req, struct arena *arena,
                                  struct backend_reply *out, uint64_t *out_as_of_ms);
/* Whether that has happened lately, and no answer has come since. */
bool directory_is_down(struct backend *b);
/* This process has written to the directory: reads that begin from now on see it. */
void directory_written(struct backend *b);
