/* The sending limits, by number, and how settings inherit them. Pure. */
#pragma once

#include <stdbool.h>

#include "proto/schema/queue.pb-c.h"
#include "proto/schema/setting.pb-c.h"

enum limit_kind {
    LIMIT_MESSAGES_HOUR,
    LIMIT_MESSAGES_DAY,
    LIMIT_RECIPIENTS_HOUR,
    LIMIT_RECIPIENTS_DAY,
    LIMIT_FAILED_PERCENT,
    LIMIT_SPAM_HOUR,
    LIMIT_KINDS,
};

/* The name of the setting, and of the counter, of the whole cluster. */
#define LIMIT_CLUSTER "*"

uint32_t *limit_number(Pb__QueueLimits *limits, enum limit_kind kind);
Pb__LimitValue **limit_value(Pb__LimitValues *values, enum limit_kind kind);
/* Replaces the numbers that `values` has. It may be NULL. */
void limit_override(Pb__QueueLimits *io_limits, Pb__LimitValues *values);
/* Whether any number is a limit. */
bool limit_any(Pb__QueueLimits *limits);
