/* Counts events for reports in memory, and adds the sums to the directory now and then, on a thread of its own. These
 * are DMARC and TLS reports. An event is a protobuf message without its number; equal messages share a sum. A process
 * that crashes loses what it has not stored. Sums that are refused for a full disk wait for the next time. */
#pragma once

#include "frontend/backend/backend.h"
#include "proto/base/metrics.h"
#include "proto/mail/report.h"

#define REPORT_COUNTER_COUNT_BYTES_MAX (REPORT_COUNT_BYTES_MAX - 16) /* packed; the rest is for its number */

struct report_counter;

struct report_counter_config {
    struct backend *backend;
    uint64_t every_ms;      /* sooner when half of the memory is used */
    size_t bytes_max;       /* of the sums in memory */
    struct metric *dropped; /* events that did not reach the directory */

    enum method method; /* that of make_call; nothing is stored until the cluster has it */
    const ProtobufCMessageDescriptor *count_type;
    void (*set_number)(ProtobufCMessage *count, uint64_t number);
    /* Returns the call that stores the counts. Its request is allocated in the arena, or is NULL if memory runs out. */
    struct method_call (*make_call)(ProtobufCMessage **counts, size_t n, struct arena *arena);
};

MUST_CHECK enum err report_counter_open(const struct report_counter_config *cfg, struct report_counter **out);
/* Stores what is left. NULL is fine. */
void report_counter_close(struct report_counter *t);
/* Today, by the cluster's clock. Any thread. */
uint32_t report_counter_day(const struct report_counter *t);
/* Any thread; never waits for storage. */
void report_counter_add(struct report_counter *t, const ProtobufCMessage *count);
