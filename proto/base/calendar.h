/* Dates of the Gregorian calendar in UTC, and their texts. Times are Unix seconds. All of it is pure, unlike gmtime_r
 * and strftime, which may read files and want more stack than a fiber has to spare. */
#pragma once

#include "proto/base/slice.h"

#define DAY_S 86400
#define DAY_MS (DAY_S * UINT64_C(1000))

struct calendar_time {
    int64_t days; /* from 1970-01-01 */
    int64_t year;
    int month;   /* 1 to 12 */
    int day;     /* 1 to 31 */
    int weekday; /* 0 is Sunday */
    int hour;
    int minute;
    int second;
};

struct calendar_time calendar_split(int64_t s);
/* The nearest time whose year has four digits. */
int64_t calendar_clamp(int64_t s);
/* Days from 1970-01-01. The month is 1 to 12; a day beyond its end counts into the next month. */
int64_t calendar_days(int64_t year, int month, int day);
bool calendar_day_exists(int64_t year, int month, int day);

/* "Jan" for 1. */
const char *calendar_month_name(int month);
/* 1 for "Jan" in any case; 0 if no month has this name. */
int calendar_month_of(struct slice name);

#define CALENDAR_DATE "%Y-%m-%d"
#define CALENDAR_RFC3339 "%Y-%m-%dT%H:%M:%SZ"
#define CALENDAR_RFC5322 "%a, %d %b %Y %H:%M:%S +0000"
#define CALENDAR_TEXT_BYTES 32 /* for each of these */

/* As strftime, with %Y %m %d %H %M %S %a %b. The time is clamped. `out` must have room for the text; it is returned. */
const char *calendar_format(int64_t s, const char *format, char *out, size_t out_bytes);
/* Reads the whole text by a format with %Y %m %d %H %M %S, each with all its digits. Letters match in any case, and the
 * second may be 60. False: the text has another form, or there is no such time. */
bool calendar_parse(struct slice text, const char *format, int64_t *out_s);
/* "2030-01-01T08:00:00Z", also with an offset. A fraction of a second is rounded up. */
bool calendar_parse_rfc3339(struct slice text, int64_t *out_s);
