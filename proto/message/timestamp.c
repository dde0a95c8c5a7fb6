#include "proto/message/timestamp.h"

#include <time.h>

/* In the shape a "9" stands for any digit. */
static bool has_shape(struct slice text, const char *shape)
{
    if (text.n != strlen(shape)) {
        return false;
    }
    for (size_t i = 0; i < text.n; i++) {
        bool digit = text.p[i] >= '0' && text.p[i] <= '9';
        if ((uint8_t)shape[i] != (digit ? '9' : ascii_upper(text.p[i]))) {
            return false;
        }
    }
    return true;
}

static int two_digits(struct slice text, size_t at)
{
    return 10 * (text.p[at] - '0') + text.p[at + 1] - '0';
}

/* ["." 1*DIGIT] ("Z" / ("+" / "-") hour ":" minute). *out_s is to be added to the time; a fraction is rounded up. */
static bool parse_time_end(struct slice text, int64_t *out_s)
{
    size_t at = 0;
    *out_s = 0;
    if (has_shape(slice_sub(text, 0, 2), ".9")) {
        for (at = 1; has_shape(slice_sub(text, at, at + 1), "9"); at++) {
            *out_s |= text.p[at] != '0';
        }
    }
    struct slice zone = slice_sub(text, at, text.n);
    if (!has_shape(zone, "+99:99") && !has_shape(zone, "-99:99")) {
        return has_shape(zone, "Z");
    }
    int offset_s = 3600 * two_digits(zone, 1) + 60 * two_digits(zone, 4);
    *out_s += zone.p[0] == '-' ? offset_s : -offset_s;
    return two_digits(zone, 1) < 24 && two_digits(zone, 4) < 60;
}

/* date-time (RFC 3339, 5.6) */
bool msg_timestamp_parse(struct slice text, int64_t *out_s)
{
    int64_t add_s = 0;
    if (!has_shape(slice_sub(text, 0, 19), "9999-99-99T99:99:99") ||
        !parse_time_end(slice_sub(text, 19, text.n), &add_s)) {
        return false;
    }
    const struct tm given = {.tm_year = 100 * two_digits(text, 0) + two_digits(text, 2) - 1900,
                             .tm_mon = two_digits(text, 5) - 1,
                             .tm_mday = two_digits(text, 8),
                             .tm_hour = two_digits(text, 11),
                             .tm_min = two_digits(text, 14)};
    struct tm real = given; /* timegm turns February 30 into a day of March */
    *out_s = (int64_t)timegm(&real) + two_digits(text, 17) + add_s;
    return real.tm_mon == given.tm_mon && real.tm_mday == given.tm_mday && real.tm_min == given.tm_min &&
           two_digits(text, 17) <= 60;
}
