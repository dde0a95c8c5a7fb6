#include "proto/base/calendar.h"

#include "proto/base/assert.h"

/* The arithmetic counts in eras of 400 years. Its years begin in March, so that the leap day comes last. */
#define ERA_DAYS 146097
#define EPOCH_DAY 719468 /* 1970-01-01, counted from 0000-03-01 */
#define YEAR_0_FIRST_S INT64_C(-62167219200)
#define YEAR_9999_LAST_S INT64_C(253402300799)

static const char months[12][4] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
static const char weekdays[7][4] = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};

/* a / b, rounded down for negative numbers too. */
static int64_t floor_div(int64_t a, int64_t b)
{
    return a / b - (a % b < 0);
}

struct calendar_time calendar_split(int64_t s)
{
    const int64_t days = floor_div(s, DAY_S);
    const int64_t era = floor_div(days + EPOCH_DAY, ERA_DAYS);
    const uint32_t era_day = (uint32_t)(days + EPOCH_DAY - era * ERA_DAYS);
    const uint32_t era_year = (era_day - era_day / 1460 + era_day / 36524 - era_day / (ERA_DAYS - 1)) / 365;
    const uint32_t year_day = era_day - (365 * era_year + era_year / 4 - era_year / 100);
    const uint32_t after_march = (5 * year_day + 2) / 153;
    const uint32_t day_s = (uint32_t)s - (uint32_t)days * DAY_S;
    return (struct calendar_time){.days = days,
                                  .year = era * 400 + era_year + (after_march >= 10),
                                  .month = (int)((after_march + 2) % 12 + 1),
                                  .day = (int)(year_day - (153 * after_march + 2) / 5 + 1),
                                  .weekday = (int)((era_day + 3) % 7), /* each era begins on a Wednesday */
                                  .hour = (int)(day_s / 3600),
                                  .minute = (int)(day_s / 60 % 60),
                                  .second = (int)(day_s % 60)};
}

int64_t calendar_clamp(int64_t s)
{
    if (s < YEAR_0_FIRST_S) {
        return YEAR_0_FIRST_S;
    }
    return s > YEAR_9999_LAST_S ? YEAR_9999_LAST_S : s;
}

int64_t calendar_days(int64_t year, int month, int day)
{
    year -= month <= 2;
    const int64_t era = floor_div(year, 400);
    const int64_t era_year = year - era * 400;
    const int64_t year_day = (153 * ((month + 9) % 12) + 2) / 5 + day - 1;
    return era * ERA_DAYS + era_year * 365 + era_year / 4 - era_year / 100 + year_day - EPOCH_DAY;
}

bool calendar_day_exists(int64_t year, int month, int day)
{
    static const int lengths[12] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    const bool has_leap_day = month == 2 && year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    return month >= 1 && month <= 12 && day >= 1 && day <= lengths[month - 1] + has_leap_day;
}

const char *calendar_month_name(int month)
{
    return months[month - 1];
}

int calendar_month_of(struct slice name)
{
    if (name.n != 3) {
        return 0;
    }
    const uint8_t spelled[4] = {ascii_upper(name.p[0]), ascii_lower(name.p[1]), ascii_lower(name.p[2])};
    for (int month = 1; month <= 12; month++) {
        if (memcmp(spelled, months[month - 1], sizeof(spelled)) == 0) {
            return month;
        }
    }
    return 0;
}

/* --- texts --- */

/* The member that a letter of a format names, other than the year. */
static int *field_of(struct calendar_time *t, char letter)
{
    switch (letter) {
    case 'm':
        return &t->month;
    case 'd':
        return &t->day;
    case 'H':
        return &t->hour;
    case 'M':
        return &t->minute;
    default:
        ASSERT(letter == 'S');
        return &t->second;
    }
}

static void digits_put(char *out, unsigned v)
{
    out[0] = (char)('0' + v / 10 % 10);
    out[1] = (char)('0' + v % 10);
}

/* Returns how many bytes it has written. */
static size_t field_put(struct calendar_time *t, char letter, char out[4])
{
    if (letter == 'a' || letter == 'b') {
        memcpy(out, letter == 'a' ? weekdays[t->weekday] : months[t->month - 1], 4);
        return 3;
    }
    if (letter == 'Y') {
        digits_put(out, (unsigned)t->year / 100);
        digits_put(out + 2, (unsigned)t->year);
        return 4;
    }
    digits_put(out, (unsigned)*field_of(t, letter));
    return 2;
}

const char *calendar_format(int64_t s, const char *format, char *out, size_t out_bytes)
{
    struct calendar_time t = calendar_split(calendar_clamp(s));
    size_t n = 0;
    for (; *format != '\0'; format++) {
        char piece[4] = {*format};
        const size_t piece_bytes = *format == '%' ? field_put(&t, *++format, piece) : 1;
        ASSERT(n + piece_bytes < out_bytes);
        for (size_t i = 0; i < piece_bytes; i++) {
            out[n++] = piece[i];
        }
    }
    out[n] = '\0';
    return out;
}

/* Takes what a letter of a format names from the front of the text. */
static bool field_take(struct slice *io_text, char letter, struct calendar_time *t)
{
    const size_t digits = letter == 'Y' ? 4 : 2;
    uint64_t v;
    if (io_text->n < digits || slice_u64(slice_sub(*io_text, 0, digits), &v) != OK) {
        return false;
    }
    if (letter == 'Y') {
        t->year = (int64_t)v;
    } else {
        *field_of(t, letter) = (int)v;
    }
    *io_text = slice_sub(*io_text, digits, io_text->n);
    return true;
}

static bool literal_take(struct slice *io_text, char c)
{
    if (io_text->n == 0 || ascii_lower(io_text->p[0]) != ascii_lower((uint8_t)c)) {
        return false;
    }
    *io_text = slice_sub(*io_text, 1, io_text->n);
    return true;
}

bool calendar_parse(struct slice text, const char *format, int64_t *out_s)
{
    struct calendar_time t = {.year = 1970, .month = 1, .day = 1};
    for (; *format != '\0'; format++) {
        const bool taken = *format == '%' ? field_take(&text, *++format, &t) : literal_take(&text, *format);
        if (!taken) {
            return false;
        }
    }
    if (text.n > 0 || !calendar_day_exists(t.year, t.month, t.day) || t.hour > 23 || t.minute > 59 || t.second > 60) {
        return false;
    }
    *out_s = calendar_days(t.year, t.month, t.day) * DAY_S + (t.hour * 3600 + t.minute * 60 + t.second);
    return true;
}

/* ["." 1*DIGIT]. Returns whether it is more than zero. */
static bool fraction_take(struct slice *io_text)
{
    bool above_zero = false;
    size_t n = 1;
    for (; n < io_text->n && io_text->p[0] == '.' && io_text->p[n] >= '0' && io_text->p[n] <= '9'; n++) {
        above_zero = above_zero || io_text->p[n] != '0';
    }
    if (n > 1) {
        *io_text = slice_sub(*io_text, n, io_text->n);
    }
    return above_zero;
}

/* date-time = full-date "T" hour ":" minute ":" second ["." 1*DIGIT] ("Z" / ("+" / "-") hour ":" minute) */
bool calendar_parse_rfc3339(struct slice text, int64_t *out_s)
{
    const size_t fixed = strlen("2030-01-01T08:00:00");
    struct slice zone = slice_sub(text, fixed, text.n);
    const bool round_up = fraction_take(&zone);
    int64_t s;
    int64_t east_s = 0;
    int64_t west_s = 0;
    if (!calendar_parse(slice_sub(text, 0, fixed), "%Y-%m-%dT%H:%M:%S", &s)) {
        return false;
    }
    if (!slice_ieq_str(zone, "Z") && !calendar_parse(zone, "+%H:%M", &east_s) &&
        !calendar_parse(zone, "-%H:%M", &west_s)) {
        return false;
    }
    *out_s = s + round_up - east_s + west_s;
    return true;
}
