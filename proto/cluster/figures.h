/* What a process says about itself for `ctl health` (proto/schema/health.proto). Its figures are the very metrics that
 * the alert rules read, so the two agree. Like those, they belong to the whole process. Any thread. */
#pragma once

#include "proto/base/arena.h"
#include "proto/schema/health.pb-c.h"

#define PROCESS_REPORT_MS 3000  /* between two reports */
#define PROCESS_SILENT_MS 15000 /* without one, after which the process counts as down */
#define PROCESS_REPORT_NODES 16 /* that get each report */

#define FIGURE_RISES_MAX 5
#define FIGURE_SERIES_MAX 4 /* of a metric whose series come and go: the first ones */

/* The numbers are on the wire. Add at the end. */
enum figure_id {
    FIGURE_LEADER_LOSSES = 1,
    FIGURE_NODES_DOWN,
    FIGURE_AILING,
    FIGURE_SHARING_HOST,
    FIGURE_BALANCE_BLOCKED,
    FIGURE_CLUSTER_USED_BYTES,
    FIGURE_CLUSTER_CAPACITY_BYTES,
    FIGURE_SCALED_AWAY,
    FIGURE_KUBERNETES_UP,
    FIGURE_BACKUP_S,
    FIGURE_BACKUP_AGE_MAX_S,
    FIGURE_FREE_BYTES,
    FIGURE_USED_BYTES,
    FIGURE_RESERVE_BYTES,
    FIGURE_FULL,
    FIGURE_DAMAGE_FOUND,
    FIGURE_DAMAGE_UNREPAIRED,
    FIGURE_REPLICAS_DAMAGED,
    FIGURE_REPLICAS_DISPUTED,
    FIGURE_SCRUB_AGE_S,
    FIGURE_SCRUB_INTERVAL_S,
    FIGURE_QUEUE_MESSAGES,
    FIGURE_QUEUE_RELAYS,
    FIGURE_QUEUE_UNSERVED,
    FIGURE_QUEUE_STOPPED,
    FIGURE_QUEUE_UNDELIVERABLE,
    FIGURE_HANDOFF_AGE_S,
    FIGURE_HANDOFFS_REFUSED,
    FIGURE_CLUSTER_CERTIFICATE_S,
    FIGURE_CERTIFICATE_S,
    FIGURE_STORAGE_UNAVAILABLE,
    FIGURE_LOGINS_FAILED,
    FIGURE_LOGINS_DEGRADED,
    FIGURE_ZONE_SHARDS_AT_RISK,
    FIGURE_HOST_SHARDS_AT_RISK,
    FIGURE_ZONES_REDUNDANT,
    FIGURE_HOSTS_REDUNDANT,
    FIGURE_STOP_DELAYED,
    FIGURE_CONFIG_FALLBACK,
    FIGURE_CERTIFICATE_MISSING,
    FIGURE_CERTIFICATE_START_S,
    FIGURE_CLUSTER_CERTIFICATE_START_S,
    FIGURE_OUTAGE_S,
    FIGURE_UNREACHED_SHARDS,
    FIGURE_ARCHIVE_BUCKETS,
    FIGURE_ARCHIVE_UNREACHABLE,
    FIGURE_ARCHIVE_UNCLAIMED,
    FIGURE_ARCHIVE_MESSAGES,
    FIGURE_ARCHIVE_SINGLE,
    FIGURE_ARCHIVE_LOST,
    FIGURE_ARCHIVE_FAILURES,
    FIGURE_ARCHIVE_READ_FAILURES,
    FIGURE_WEBHOOKS_FAILING,
    FIGURE_QUEUE_HELD,
    FIGURE_CERTIFICATE_LIFETIME_S,
    FIGURE_CLUSTER_CERTIFICATE_LIFETIME_S,
    FIGURE_ARCHIVE_COLD,
    FIGURE_IS_COPY,
    FIGURE_BACKUP_IN_DOUBT,
    FIGURE_ARCHIVE_IN_DOUBT,
    FIGURE_ARCHIVE_WRONG_BUCKETS,
    FIGURE_OPERATOR_REFUSED,
    FIGURE_CONFINED,
    FIGURE_TOKEN_SUSPENDED,
    FIGURES_END,
};

/* How long before its expiry a certificate with this lifetime causes a warning, and a critical finding. A lifetime of 0
 * is unknown, and counts as long. The alert rules use the same limits. */
uint64_t figures_certificate_warning_s(uint64_t lifetime_s);
uint64_t figures_certificate_critical_s(uint64_t lifetime_s);

/* Notes which metrics that count events have risen. Call it every few seconds. Rises within 15 s count as one, as they
 * do between two scrapes. */
void figures_sample(uint64_t mono_ms);
/* Sets the name, version, `pod`, I/O backend and figures of a process whose role is set, from the arena. ERR_NOMEM. */
MUST_CHECK enum err figures_describe(uint64_t mono_ms, struct arena *arena, Pb__Process *io);
