/* Constants of DMARC and TLS reports, shared by frontends and storage beside the messages (proto/schema/report.proto,
 * tls_report.proto). Apply goes by these numbers, so changing one takes a new level. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define REPORT_DAY_MS 86400000u
#define REPORT_BATCH_MAX 100         /* counts of one OpTlsCount or OpDmarcCount */
#define REPORT_COUNT_BYTES_MAX 2400  /* of a packed DmarcCount */
#define REPORT_POLICY_BYTES_MAX 1024 /* of TlsCount.policy_text */

/* A day takes counts for half an hour after its end. Its reports are due half an hour after that, which is more than
 * the cluster's clocks can differ. So a report does not change once it may be sent. */
#define REPORT_OPEN_MS (30u * 60 * 1000)
#define REPORT_DUE_MS (60u * 60 * 1000)

static inline uint32_t report_day(uint64_t wall_ms)
{
    return (uint32_t)(wall_ms / REPORT_DAY_MS);
}

static inline uint64_t report_day_begin_ms(uint32_t day)
{
    return (uint64_t)day * REPORT_DAY_MS;
}

static inline bool report_day_is_open(uint32_t day, uint64_t wall_ms)
{
    return wall_ms < report_day_begin_ms(day) + REPORT_DAY_MS + REPORT_OPEN_MS;
}

static inline uint64_t report_due_ms(uint32_t day)
{
    return report_day_begin_ms(day) + REPORT_DAY_MS + REPORT_DUE_MS;
}
