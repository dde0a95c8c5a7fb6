#include "proto/message/date.h"

#include "proto/message/lex.h"
#include "proto/message/message.h"

#define UNSET (-1)
#define LEAP_YEAR 2000 /* February 29 is taken in any year */

struct date {
    int year;
    int month; /* 0..11 */
    int day;
    int hour;
    int minute;
    int second;
    int zone_min;
    bool has_time;
    bool has_zone;
    bool iso; /* the year came first: a number after it is the month */
};

/* obs-zone = "UT" / "GMT" / "EST" / ... ; the letters of the military zones mean nothing (RFC 5322, 4.3). */
static void read_zone_name(struct slice word, struct date *d)
{
    static const struct {
        const char *name;
        int zone_min;
    } zones[] = {
        {"EST", -300}, {"EDT", -240}, {"CST", -360}, {"CDT", -300}, {"MST", -420}, {"MDT", -360}, {"PST", -480},
        {"PDT", -420}, {"CET", 60},   {"CEST", 120}, {"MET", 60},   {"MEST", 120}, {"BST", 60},   {"EET", 120},
        {"EEST", 180}, {"MSK", 180},  {"JST", 540},  {"GMT", 0},    {"UTC", 0},    {"UT", 0},     {"Z", 0},
    };
    for (size_t i = 0; i < sizeof(zones) / sizeof(zones[0]) && !d->has_zone; i++) {
        if (slice_ieq_str(word, zones[i].name)) {
            d->zone_min = zones[i].zone_min;
            /* "GMT+0100" goes on */
            d->has_zone = zones[i].zone_min != 0;
        }
    }
}

static void date_read_word(struct msg_lex *l, struct date *d)
{
    const uint8_t *from = l->p;
    while (l->p < l->end && ((*l->p | 32) >= 'a' && (*l->p | 32) <= 'z')) {
        l->p++;
    }
    struct slice word = slice_make(from, (size_t)(l->p - from));
    int month = d->month == UNSET ? calendar_month_of(slice_sub(word, 0, 3)) : 0;
    if (month != 0) {
        d->month = month - 1;
        return;
    }
    if (d->has_time && (slice_ieq_str(word, "PM") || slice_ieq_str(word, "AM")) && d->hour <= 12) {
        d->hour %= 12;
        if (ascii_lower(word.p[0]) == 'p') {
            d->hour += 12;
        }
        return;
    }
    if (d->has_time) {
        read_zone_name(word, d);
    }
}

/* At most six digits count; gives how many there were. */
static int read_number(struct msg_lex *l, int *out_value)
{
    int digits = 0;
    int v = 0;
    for (; l->p < l->end && *l->p >= '0' && *l->p <= '9'; l->p++) {
        if (digits < 6) {
            v = v * 10 + (*l->p - '0');
        }
        if (digits < 100) {
            digits++;
        }
    }
    *out_value = v;
    return digits;
}

static bool next_is(struct msg_lex *l, char c)
{
    if (l->p < l->end && *l->p == (uint8_t)c) {
        l->p++;
        return true;
    }
    return false;
}

/* time-of-day = hour ":" minute [ ":" second ], fractions dropped; l stands behind the first ":". */
static void read_time(struct msg_lex *l, int hour, struct date *d)
{
    int fraction;
    d->has_time = true;
    d->hour = hour;
    (void)read_number(l, &d->minute);
    if (next_is(l, ':')) {
        (void)read_number(l, &d->second);
    }
    if (next_is(l, '.')) {
        (void)read_number(l, &fraction);
    }
}

/* zone = ("+" / "-") 4DIGIT, also as +1, +01 and +01:00. */
static void read_zone(struct msg_lex *l, int sign, struct date *d)
{
    int v;
    int digits = read_number(l, &v);
    int minutes = digits > 2 ? v / 100 * 60 + v % 100 : v * 60;
    if (digits <= 2 && next_is(l, ':')) {
        int m;
        (void)read_number(l, &m);
        minutes += m;
    }
    if (digits > 0 && digits <= 4 && minutes < 24 * 60 && !d->has_zone) {
        d->zone_min = sign * minutes;
        d->has_zone = true;
    }
}

/* obs-year: two digits are 1950..2049, three count from 1900 (RFC 5322, 4.3). */
static int full_year(int v, int digits)
{
    if (digits == 2) {
        if (v < 50) {
            return 2000 + v;
        }
        return 1900 + v;
    }
    if (digits == 3) {
        return 1900 + v;
    }
    return v;
}

static void read_digits(struct msg_lex *l, struct date *d)
{
    int v;
    int digits = read_number(l, &v);
    if (!d->has_time && digits <= 2 && next_is(l, ':')) {
        read_time(l, v, d);
    } else if (digits == 4 && d->year == UNSET) {
        d->iso = d->day == UNSET && d->month == UNSET;
        d->year = v;
    } else if (d->iso && d->month == UNSET) {
        d->month = v - 1;
    } else if (digits <= 2 && d->day == UNSET) {
        d->day = v;
    } else if (d->year == UNSET && digits <= 4) {
        d->year = full_year(v, digits);
    }
}

static void read_token(struct msg_lex *l, struct date *d)
{
    uint8_t c = *l->p;
    if (c >= '0' && c <= '9') {
        read_digits(l, d);
    } else if ((c | 32) >= 'a' && (c | 32) <= 'z') {
        date_read_word(l, d);
    } else {
        l->p++;
        /* Before the time a "-" divides, as in 21-Nov-2026. */
        if (d->has_time && (c == '+' || c == '-')) {
            read_zone(l, c == '-' ? -1 : 1, d);
        }
    }
}

static bool is_valid(const struct date *d)
{
    if (!calendar_day_exists(LEAP_YEAR, d->month + 1, d->day) || d->year < 1 || d->year > 9999) {
        return false;
    }
    return d->hour <= 24 && d->minute <= 59 && d->second <= 60;
}

static struct date date_read(struct slice text)
{
    struct date d = {UNSET, UNSET, UNSET, 0, 0, 0, 0, false, false, false};
    struct msg_lex l = msg_lex_make(text);
    msg_lex_skip_cfws(&l);
    while (l.p < l.end) {
        read_token(&l, &d);
        msg_lex_skip_cfws(&l);
    }
    return d;
}

/* A leap second counts as the second before it, so it stays in its day. */
static int64_t date_unix_s(const struct date *d)
{
    int64_t of_day = (int64_t)d->hour * 3600 + d->minute * 60 + d->second - (d->second == 60);
    return calendar_days(d->year, d->month + 1, d->day) * DAY_S + of_day - (int64_t)d->zone_min * 60;
}

enum err msg_date_parse_zone(struct slice text, int64_t *out_s, int16_t *out_zone_min)
{
    struct date d = date_read(text);
    if (!is_valid(&d)) {
        return ERR_INVAL;
    }
    *out_s = date_unix_s(&d);
    *out_zone_min = (int16_t)d.zone_min;
    return OK;
}

enum err msg_moment_parse(struct slice text, struct msg_moment *out)
{
    struct date d = date_read(text);
    if (!is_valid(&d) || !d.has_time) {
        return ERR_INVAL;
    }
    struct msg_moment moment = {date_unix_s(&d), (int16_t)d.zone_min, d.second == 60};
    /* The hour 24, and February 29 of a common year, have become another day. */
    if (msg_moment_calendar(moment).day != d.day) {
        return ERR_INVAL;
    }
    *out = moment;
    return OK;
}

struct calendar_time msg_moment_calendar(struct msg_moment moment)
{
    struct calendar_time t = calendar_split(moment.s + (int64_t)moment.zone_min * 60);
    t.second += moment.leap_second;
    return t;
}

void msg_date_format(int64_t s, char out[40])
{
    calendar_format(s, CALENDAR_RFC5322, out, 40);
}
