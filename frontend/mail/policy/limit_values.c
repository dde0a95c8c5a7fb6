#include "frontend/mail/policy/limit_values.h"

uint32_t *limit_number(Pb__QueueLimits *limits, enum limit_kind kind)
{
    uint32_t *fields[LIMIT_KINDS] = {&limits->messages_hour,  &limits->messages_day,   &limits->recipients_hour,
                                     &limits->recipients_day, &limits->failed_percent, &limits->spam_hour};
    return fields[kind];
}

Pb__LimitValue **limit_value(Pb__LimitValues *values, enum limit_kind kind)
{
    Pb__LimitValue **fields[LIMIT_KINDS] = {&values->messages_hour,  &values->messages_day,   &values->recipients_hour,
                                            &values->recipients_day, &values->failed_percent, &values->spam_hour};
    return fields[kind];
}

void limit_override(Pb__QueueLimits *io_limits, Pb__LimitValues *values)
{
    for (enum limit_kind kind = 0; values != NULL && kind < LIMIT_KINDS; kind++) {
        const Pb__LimitValue *value = *limit_value(values, kind);
        if (value != NULL) {
            *limit_number(io_limits, kind) = value->value;
        }
    }
}

bool limit_any(Pb__QueueLimits *limits)
{
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
        if (*limit_number(limits, kind) != 0) {
            return true;
        }
    }
    return false;
}
