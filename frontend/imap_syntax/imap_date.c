#include "frontend/imap_syntax/imap_date.h"

#include "proto/base/calendar.h"
#include "proto/message/message.h"

static bool parse_digits(struct imap_cursor *c, size_t min, size_t max, int64_t *out)
{
    int64_t v = 0;
    size_t n = 0;
    while (n < max && imap_is_digit(imap_peek(c))) {
        v = v * 10 + (*c->p++ - '0');
        n++;
    }
    if (n < min) {
        return imap_parse_fail(c, "Invalid date");
    }
    *out = v;
    return true;
}

static bool parse_month(struct imap_cursor *c, int *out)
{
    *out = c->end - c->p >= 3 ? calendar_month_of(slice_make(c->p, 3)) : 0;
    if (*out == 0) {
        return imap_parse_fail(c, "Invalid month in a date");
    }
    c->p += 3;
    return true;
}

/* The day must exist: 31-Feb is refused, not moved to March. */
static bool to_days(struct imap_cursor *c, int64_t y, int m, int d, int64_t *out)
{
    if (!calendar_day_exists(y, m, d)) {
        return imap_parse_fail(c, "No such day");
    }
    *out = calendar_days(y, m, d);
    return true;
}

static bool parse_date_text(struct imap_cursor *c, int64_t *out_days)
{
    int64_t d = 0;
    int m = 0;
    int64_t y = 0;
    imap_skip_spaces(c); /* date-day-fixed = (SP DIGIT) / 2DIGIT */
    return parse_digits(c, 1, 2, &d) && imap_parse_char(c, '-') && parse_month(c, &m) && imap_parse_char(c, '-') &&
           parse_digits(c, 4, 4, &y) && to_days(c, y, m, (int)d, out_days);
}

bool imap_parse_date(struct imap_cursor *c, int64_t *out_s)
{
    struct slice rest;
    int64_t days = 0;
    if (!imap_value_enter(c, &rest) || !parse_date_text(c, &days) || !imap_value_leave(c, rest)) {
        return false;
    }
    *out_s = days * DAY_S;
    return true;
}

static bool parse_time(struct imap_cursor *c, int64_t *out_s)
{
    int64_t h = 0;
    int64_t m = 0;
    int64_t s = 0;
    if (!parse_digits(c, 2, 2, &h) || !imap_parse_char(c, ':') || !parse_digits(c, 2, 2, &m) ||
        !imap_parse_char(c, ':') || !parse_digits(c, 2, 2, &s)) {
        return false;
    }
    if (h > 23 || m > 59 || s > 60) {
        return imap_parse_fail(c, "Invalid time");
    }
    *out_s = h * 3600 + m * 60 + s;
    return true;
}

/* zone = ("+" / "-") 4DIGIT, also as +01:00, +01 and +1. */
static bool parse_zone_offset(struct imap_cursor *c, int64_t *out_s)
{
    const bool west = imap_take(c, '-');
    int64_t h = 0;
    int64_t m = 0;
    if ((!west && !imap_take(c, '+')) || !parse_digits(c, 1, 2, &h)) {
        return imap_parse_fail(c, "Invalid time zone");
    }
    if ((imap_take(c, ':') || imap_is_digit(imap_peek(c))) && !parse_digits(c, 2, 2, &m)) {
        return false;
    }
    if (h > 23 || m > 59 || imap_is_digit(imap_peek(c))) {
        return imap_parse_fail(c, "Invalid time zone");
    }
    *out_s = (h * 3600 + m * 60) * (west ? -1 : 1);
    return true;
}

/* Converts the local time to UTC. Words after the time mean what they mean in a Date field: "PM" is the afternoon, and
 * an unknown zone is UTC (RFC 5322, 4.3). A comment may follow. */
static bool parse_zone(struct imap_cursor *c, struct slice date_time, int64_t *io_s)
{
    const uint8_t first = ascii_upper(imap_peek(c));
    int16_t unused_min;
    int64_t offset_s = 0;
    if (first >= 'A' && first <= 'Z' && msg_date_parse_zone(date_time, io_s, &unused_min) == OK) {
        c->p = c->end;
        return true;
    }
    if (!parse_zone_offset(c, &offset_s)) {
        return false;
    }
    *io_s -= offset_s;
    imap_skip_spaces(c);
    if (imap_peek(c) == '(') {
        c->p = c->end;
    }
    return true;
}

bool imap_parse_date_time(struct imap_cursor *c, int64_t *out_s)
{
    struct slice rest;
    int64_t days = 0;
    int64_t time_s = 0;
    if (!imap_value_enter(c, &rest)) {
        return false;
    }
    const struct slice text = slice_make(c->p, (size_t)(c->end - c->p));
    if (!parse_date_text(c, &days) || !imap_parse_sp(c) || !parse_time(c, &time_s) || !imap_parse_sp(c)) {
        return false;
    }
    time_s += days * DAY_S;
    if (!parse_zone(c, text, &time_s) || !imap_value_leave(c, rest)) {
        return false;
    }
    *out_s = time_s;
    return true;
}

static void put2(uint8_t *p, unsigned v)
{
    p[0] = (uint8_t)('0' + v / 10);
    p[1] = (uint8_t)('0' + v % 10);
}

/* Without calendar_format, which takes longer: a FETCH writes a date for each message. */
void imap_date_time_put(uint8_t out[IMAP_DATE_TIME_BYTES], int64_t s)
{
    const struct calendar_time t = calendar_split(calendar_clamp(s));
    memcpy(out, "\"  -   -       :  :   +0000\"", IMAP_DATE_TIME_BYTES);
    put2(out + 1, (unsigned)t.day);
    if (t.day < 10) {
        out[1] = ' ';
    }
    memcpy(out + 4, calendar_month_name(t.month), 3);
    put2(out + 8, (unsigned)t.year / 100);
    put2(out + 10, (unsigned)t.year % 100);
    put2(out + 13, (unsigned)t.hour);
    put2(out + 16, (unsigned)t.minute);
    put2(out + 19, (unsigned)t.second);
}

void imap_out_date_time(struct imap_out *o, int64_t s)
{
    uint8_t *p = imap_out_room(o, IMAP_DATE_TIME_BYTES);
    if (p != NULL) {
        imap_date_time_put(p, s);
        imap_out_commit(o, IMAP_DATE_TIME_BYTES);
    }
}
