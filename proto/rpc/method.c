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

/* The last column of METHOD_WRITE_LIST. */
#define NONE NULL
#define RESULT(name, message) &pb__op_##name##_result__descriptor
#define METHOD_ROW_WRITE(NAME, name, number, req, rep)                                                                 \
    [number] = {METHOD_##NAME, #name, 1, &pb__op_##name##__descriptor, rep},
/* A read's messages are always named after the method. */
#define METHOD_ROW_READ(NAME, name, number, req, rep)                                                                  \
    [number] = {METHOD_##NAME, #name, 0, &pb__read_##name##__descriptor, &pb__read_##name##_result__descriptor},

static const struct method_info methods[METHOD_MAX + 1] = {METHOD_WRITE_LIST(METHOD_ROW_WRITE)
                                                               METHOD_READ_LIST(METHOD_ROW_READ)};

const struct method_info *method_info(unsigned number)
{
    if (number > METHOD_MAX || methods[number].name == NULL) {
        return NULL;
    }
    return &methods[number];
}

int method_for_frontends(unsigned number)
{
#define METHOD_FLAG(NAME) [METHOD_##NAME] = 1,
    static const unsigned char allowed[METHOD_MAX + 1] = {METHOD_FRONTEND_LIST(METHOD_FLAG)};
#undef METHOD_FLAG
    return number <= METHOD_MAX && allowed[number];
}
