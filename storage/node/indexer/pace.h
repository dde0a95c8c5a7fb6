/* How the indexer gives way to clients. While the node is busy, work that nobody waits for comes in short steps with
 * long rests between them; otherwise it goes on without a rest. Pure: time and load are passed in. */
#ifndef STORAGE_NODE_INDEXER_PACE_H
#define STORAGE_NODE_INDEXER_PACE_H

#include <stdbool.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The node is busy from either of these rates on, and until both have been lower for PACE_QUIET_MS. */
#define PACE_BUSY_ENTRIES_PER_S 200
#define PACE_BUSY_CPU_MS_PER_S 500
#define PACE_QUIET_MS 2000
#define PACE_BUSY_PERCENT 2 /* of the time, which the indexer takes then */
#define PACE_REST_MS_MAX 30000

/* Counters that only grow. */
struct pace_load {
    uint64_t entries; /* of all logs */
    uint64_t cpu_ms;  /* of the process's other threads */
};

/* All zero at first. */
struct pace {
    struct pace_load load;
    uint64_t looked_ms;
    uint64_t busy_until_ms;
    uint64_t rest_until_ms;
};

void pace_look(struct pace *p, struct pace_load load, uint64_t now_ms);
/* Whether work that nobody waits for has to wait now. */
bool pace_rests(const struct pace *p, uint64_t now_ms);
/* How long its next step may take. */
uint64_t pace_step_ms(const struct pace *p, uint64_t now_ms);
/* A step of it has ended. */
void pace_worked(struct pace *p, uint64_t took_ms, uint64_t now_ms);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_NODE_INDEXER_PACE_H */
