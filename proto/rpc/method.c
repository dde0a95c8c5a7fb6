#include "proto/rpc/method.h"

#include <stddef.h>

#include "proto/schema/abuse.pb-c.h"
#include "proto/schema/access.pb-c.h"
#include "proto/schema/archive.pb-c.h"
#include "proto/schema/audit.pb-c.h"
#include "proto/schema/backup_read.pb-c.h"
#include "proto/schema/backup_transfer.pb-c.h"
#include "proto/schema/cross_copy.pb-c.h"
#include "proto/schema/damage.pb-c.h"
#include "proto/schema/expunge.pb-c.h"
#include "proto/schema/folder_changes.pb-c.h"
#include "proto/schema/failover.pb-c.h"
#include "proto/schema/growth.pb-c.h"
#include "proto/schema/handoff_receipt.pb-c.h"
#include "proto/schema/health.pb-c.h"
#include "proto/schema/history.pb-c.h"
#include "proto/schema/metadata.pb-c.h"
#include "proto/schema/migration.pb-c.h"
#include "proto/schema/namespace.pb-c.h"
#include "proto/schema/op.pb-c.h"
#include "proto/schema/outcome.pb-c.h"
#include "proto/schema/placement.pb-c.h"
#include "proto/schema/proxy.pb-c.h"
#include "proto/schema/queue.pb-c.h"
#include "proto/schema/queue_admin.pb-c.h"
#include "proto/schema/read.pb-c.h"
#include "proto/schema/recovery.pb-c.h"
#include "proto/schema/replica.pb-c.h"
#include "proto/schema/report.pb-c.h"
#include "proto/schema/restore.pb-c.h"
#include "proto/schema/rights.pb-c.h"
#include "proto/schema/script.pb-c.h"
#include "proto/schema/session.pb-c.h"
#include "proto/schema/setting.pb-c.h"
#include "proto/schema/sort.pb-c.h"
#include "proto/schema/tenant.pb-c.h"
#include "proto/schema/tls_report.pb-c.h"
#include "proto/schema/token.pb-c.h"
#include "proto/schema/usage.pb-c.h"
#include "proto/schema/webhook.pb-c.h"

/* The short names that the columns of method_table.h use. */
#define NONE NULL
#define RESULT(name, message) &pb__op_##name##_result__descriptor
#define OPERATOR METHOD_CALLER_OPERATOR
#define FRONTEND METHOD_CALLER_FRONTEND
#define FRONTEND_SOME METHOD_CALLER_FRONTEND_SOME
#define API METHOD_CALLER_API
#define API_SOME METHOD_CALLER_API_SOME
#define MX METHOD_CALLER_MX
#define RELAY METHOD_CALLER_RELAY
#define DURING_RESTORE METHOD_TRAIT_DURING_RESTORE
#define MINOR METHOD_TRAIT_MINOR
#define KEEPS_TABLES METHOD_TRAIT_KEEPS_TABLES
#define KEEPS_ANSWERS METHOD_TRAIT_KEEPS_ANSWERS
#define BULK METHOD_TRAIT_BULK
#define FOR_NODE METHOD_TRAIT_FOR_NODE
#define NEW_MAIL METHOD_TRAIT_NEW_MAIL
#define EXPUNGES METHOD_TRAIT_EXPUNGES
#define MESSAGES_ONLY METHOD_TRAIT_MESSAGES_ONLY
#define SEARCHES METHOD_TRAIT_SEARCHES
#define RETURNS_MAIL METHOD_TRAIT_RETURNS_MAIL
#define PACED METHOD_TRAIT_PACED
#define HANDS_OFF METHOD_TRAIT_HANDS_OFF
#define NO_MAIL METHOD_TRAIT_NO_MAIL
#define NO_PREFIX METHOD_TRAIT_NO_PREFIX

#define METHOD_ROW_WRITE(NAME, name, number, req, rep, callers, feature, traits)                                       \
    [number] = {METHOD_##NAME, #name, true, callers, traits, &pb__op_##name##__descriptor, rep},
/* A read's messages are always named after the method. */
#define METHOD_ROW_READ(NAME, name, number, req, rep, callers, feature, traits)                                        \
    [number] = {METHOD_##NAME,                                                                                         \
                #name,                                                                                                 \
                false,                                                                                                 \
                callers,                                                                                               \
                traits,                                                                                                \
                &pb__read_##name##__descriptor,                                                                        \
                &pb__read_##name##_result__descriptor},

static const struct method_info methods[METHOD_MAX + 1] = {METHOD_WRITE_LIST(METHOD_ROW_WRITE)
                                                               METHOD_READ_LIST(METHOD_ROW_READ)};

const struct method_info *method_info(unsigned number)
{
    if (number > METHOD_MAX || methods[number].name == NULL) {
        return NULL;
    }
    return &methods[number];
}

bool method_is_write(unsigned number)
{
    return number <= METHOD_MAX && methods[number].write;
}

bool method_allows(unsigned number, enum method_caller caller)
{
    return number <= METHOD_MAX && (methods[number].callers & caller) != 0;
}

bool method_has(unsigned number, enum method_trait trait)
{
    return number <= METHOD_MAX && (methods[number].traits & trait) != 0;
}
