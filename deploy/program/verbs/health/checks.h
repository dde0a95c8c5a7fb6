/* All that `ctl health` can find. Each rule of deploy/integrations/prometheus/alerts.yml has a check of its severity.
 */
#pragma once

#ifdef __cplusplus
extern "C" {
#endif

enum health_severity { HEALTH_CRITICAL, HEALTH_WARNING, HEALTH_NOTE };

/* Findings of one severity are shown in this order. */
enum health_check_id {
    CHECK_NO_STORAGE,
    CHECK_RESTORING,
    CHECK_SHARDS_WITHOUT_LEADER,
    CHECK_NO_FRONTEND,
    CHECK_NODE_DOWN,
    CHECK_NODE_SCALED_AWAY,
    CHECK_PROCESS_DOWN,
    CHECK_STORAGE_UNREACHABLE,
    CHECK_LEADER_UNREACHED,
    CHECK_CONNECTIONS_REFUSED,
    CHECK_FILTER_DOWN,
    CHECK_RESOLVER_DOWN,
    CHECK_SMARTHOST_DOWN,
    CHECK_NO_SERVER_REACHED,
    CHECK_SOURCE_DOWN,
    CHECK_SPOOL_FAILING,
    CHECK_DISK_FULL,
    CHECK_DAMAGE_UNREPAIRED,
    CHECK_REPLICAS_DISPUTED,
    CHECK_CLUSTER_CERTIFICATE_EXPIRES,
    CHECK_CERTIFICATE_EXPIRES,
    CHECK_CERTIFICATE_NOT_YET_VALID,
    CHECK_CERTIFICATE_MISSING,
    CHECK_MAIL_GIVEN_UP,
    CHECK_HANDOFFS_STUCK,
    CHECK_QUEUE_STOPPED,
    CHECK_QUEUE_WITHOUT_RELAY,
    CHECK_UNKNOWN,
    CHECK_PROCESS_NOT_READY,
    CHECK_NODE_AILING,
    CHECK_CONFIG_REFUSED,
    CHECK_LEADER_CHANGES,
    CHECK_SHARDS_AT_RISK,
    CHECK_REPLICAS_ON_ONE_HOST,
    CHECK_CLUSTER_UNEVEN,
    CHECK_CLUSTER_FILLING,
    CHECK_DISK_LOW,
    CHECK_DAMAGE_FOUND,
    CHECK_SCRUB_OVERDUE,
    CHECK_KUBERNETES_SILENT,
    CHECK_BACKUP_OLD,
    CHECK_BACKUP_MISSING,
    CHECK_CLUSTER_CERTIFICATE_EXPIRES_SOON,
    CHECK_CERTIFICATE_EXPIRES_SOON,
    CHECK_MAIL_UNCHECKED,
    CHECK_OVERLOADED,
    CHECK_QUEUE_LONG,
    CHECK_MAIL_UNDELIVERABLE,
    CHECK_ACCOUNT_HELD,
    CHECK_EXTERNAL_LOGINS_FAILING,
    CHECK_LDAP_SERVER_DOWN,
    CHECK_NO_REDUNDANCY,
    CHECK_NO_BACKUP,
    CHECKS,
};

/* A text that is NULL depends on the case, or there is none. */
struct health_check {
    const char *id; /* never changes */
    const char *alert;
    enum health_severity severity;
    const char *area;
    const char *affected;
    const char *action;
    const char *command;
};

extern const struct health_check health_checks[CHECKS];

#ifdef __cplusplus
}
#endif
