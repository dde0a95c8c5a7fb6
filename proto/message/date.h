/* Dates taken apart, for a reader that asks for a day or an hour. message.h has what records need. */
#pragma once

#include "proto/base/calendar.h"

struct msg_moment {
    int64_t s;        /* Unix seconds; of a leap second, those of the second before it */
    int16_t zone_min; /* east of UTC */
    bool leap_second;
};

/* As msg_date_parse_zone, but ERR_INVAL also without a time of day, and for a day or an hour that does not exist. */
MUST_CHECK enum err msg_moment_parse(struct slice text, struct msg_moment *out);

/* What calendar and clock show in the moment's zone. The second may be 60. */
struct calendar_time msg_moment_calendar(struct msg_moment moment);
