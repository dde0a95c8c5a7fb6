/* What a cluster can do only when all its nodes run a program that knows it (deploy/docs/operating/upgrading.md). This
 * is the only table of levels that frontends and verbs have. A feature's value is the level that brought it.
 *
 * The client refuses a call whose feature the cluster lacks (backend_require), so most callers never ask. One that can
 * do without the feature asks backend_has. */
#ifndef FRONTEND_BACKEND_FEATURES_H
#define FRONTEND_BACKEND_FEATURES_H

#include "proto/rpc/level.h"
#include "proto/rpc/method.h"

#ifdef __cplusplus
extern "C" {
#endif

/* proto/rpc/level.h says what each one is. */
enum feature {
    FEATURE_NONE = 0,
    FEATURE_CLUSTER = LEVEL_CLUSTER,
    FEATURE_KEPT = LEVEL_KEPT,
    FEATURE_MOVES = LEVEL_MOVES,
    FEATURE_LOGINS = LEVEL_LOGINS,
    FEATURE_COPIES_WAIT = LEVEL_COPIES_WAIT,
    FEATURE_QUEUE = LEVEL_QUEUE,
    FEATURE_ACCOUNTS = LEVEL_ACCOUNTS,
    FEATURE_ACME = LEVEL_ACME,
    FEATURE_PACKED = LEVEL_PACKED,
    FEATURE_FOLDERS = LEVEL_FOLDERS,
    FEATURE_TEXT_INDEX = LEVEL_TEXT_INDEX,
    FEATURE_INCOMING = LEVEL_INCOMING,
    FEATURE_RECIPIENTS = LEVEL_RECIPIENTS,
    FEATURE_REPORTS = LEVEL_REPORTS,
    FEATURE_SEND_ONCE = LEVEL_HANDOFF_RECEIPTS,
    FEATURE_ABUSE = LEVEL_ABUSE,
    FEATURE_METADATA = LEVEL_METADATA,
    FEATURE_SIEVE = LEVEL_SIEVE,
    FEATURE_QUOTA = LEVEL_QUOTA,
    FEATURE_SHARES = LEVEL_SHARES,
    FEATURE_GROWTH = LEVEL_GROWTH,
    FEATURE_SORT = LEVEL_SORT,
    FEATURE_RESTORE = LEVEL_RESTORE,
    FEATURE_BACKUP_TIME = LEVEL_BACKUP_TIME,
    FEATURE_PREVIEW = LEVEL_PREVIEW,
    FEATURE_EXTERNAL_LOGINS = LEVEL_EXTERNAL_LOGINS,
    FEATURE_PLANS = LEVEL_PLANS,
    FEATURE_TENANTS = LEVEL_TENANTS,
    FEATURE_NOTIFY = LEVEL_NOTIFY,
    FEATURE_APPEND = LEVEL_APPEND,
    FEATURE_NOTICES = LEVEL_NOTICES,
    FEATURE_MASTERS = LEVEL_MASTERS,
    FEATURE_TOKENS = LEVEL_TOKENS,
    FEATURE_LOGIN_NAMES = LEVEL_LOGIN_NAMES,
    FEATURE_APP_PASSWORDS = LEVEL_APP_PASSWORDS,
    FEATURE_IMPORT_DIGEST = LEVEL_IMPORT_DIGEST,
    FEATURE_VACATION = LEVEL_VACATION,
    FEATURE_PUBLIC = LEVEL_PUBLIC,
    FEATURE_CROSS_COPY = LEVEL_CROSS_COPY,
    FEATURE_NAMESPACES = LEVEL_NAMESPACES,
    FEATURE_SRS_SENDERS = LEVEL_SRS_SENDERS,
    FEATURE_AUDIT = LEVEL_AUDIT,
    FEATURE_TRACE = LEVEL_TRACE,
    FEATURE_MANY_NODES = LEVEL_MANY_NODES,
    FEATURE_MIGRATION = LEVEL_MIGRATION,
    FEATURE_LOCAL_RELAYS = LEVEL_LOCAL_RELAYS,
};

/* What every request of the method needs. A request that needs more says so itself (struct backend_request). */
enum feature feature_of_method(enum method method);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_BACKEND_FEATURES_H */
