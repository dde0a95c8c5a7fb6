/* Checks the cluster as `ctl health` does, and tells the directory of a status that differs from the last event's. The
 * directory decides whether that is an event (storage/apply/op/webhook_report.c). It blocks the thread. */
#pragma once

#include "deploy/admin/verbs/context/context.h"

/* delay_ms: as in WebhookHealthReport. */
MUST_CHECK enum err webhook_health_report(struct verb *v, uint64_t delay_ms);
