/* An event as its receiver gets it (deploy/docs/operating/webhooks.md). Pure. */
#pragma once

#include "proto/base/buf.h"
#include "storage/webhooks/deliveries.h"

/* In the order of WebhookEvent.Type, from 1 on. */
#define WEBHOOK_TYPE_CHOICES                                                                                           \
    "user.created|user.removed|user.renamed|domain.created|domain.removed|domain.moved|domain.proven|quota.exceeded|"  \
    "account.held|health.changed"
#define WEBHOOK_TYPES (PB__WEBHOOK_EVENT__TYPE__HEALTH_CHANGED + 1)
#define WEBHOOK_ID_PREFIX "evt_"
#define WEBHOOK_ID_TEXT_BYTES (sizeof(WEBHOOK_ID_PREFIX) + 2 * WEBHOOK_EVENT_ID_BYTES)
#define WEBHOOK_PAYLOAD_BYTES_MAX (64 * 1024)

/* Empty for a type that only a newer program knows. */
struct slice webhook_type_name(unsigned type);
/* id: WEBHOOK_EVENT_ID_BYTES. Returns out. */
const char *webhook_id_text(const uint8_t *id, char out[WEBHOOK_ID_TEXT_BYTES]);
/* Appends the JSON, which is the same in every attempt. */
MUST_CHECK enum err webhook_payload(const Pb__WebhookEvent *event, struct buf *out);
