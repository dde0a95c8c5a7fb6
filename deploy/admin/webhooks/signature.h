/* The header fields of the Standard Webhooks specification, with its symmetric scheme "v1". Pure. */
#pragma once

#include "proto/base/buf.h"
#include "proto/schema/webhook.pb-c.h"

/* Appends webhook-id, webhook-timestamp and webhook-signature. Each of the webhook's secrets gives a signature. */
MUST_CHECK enum err webhook_signature_fields(const Pb__Webhook *w, const char *id, uint64_t now_s, struct slice body,
                                             struct buf *out);
