#include "frontend/sieve/calls/mail_date.h"

#include <inttypes.h>
#include <stdlib.h>

#include "proto/base/scope.h"

#define JULIAN_DAY_OF_1970 40587 /* modified: days from 1858-11-17 */
#define DATE_PART_BYTES_MAX 128
#define DATE_STEPS 1000

/* A format has a letter for each number, as in strftime. J is the Julian day, Z the zone of RFC 3339, and D the day as
 * a Date field has it. Other characters stand for themselves. */
static const char *date_part_format(struct slice name)
{
    static const struct {
        const char *name;
        const char *format;
    } parts[] = {
        {"year", "Y"},          {"month", "m"},  {"day", "d"},     {"date", "Y-m-d"}, {"julian", "J"},
        {"hour", "H"},          {"minute", "M"}, {"second", "S"},  {"time", "H:M:S"}, {"iso8601", "Y-m-dTH:M:SZ"},
        {"std11", "D H:M:S z"}, {"zone", "z"},   {"weekday", "w"},
    };
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        if (slice_ieq_str(name, parts[i].name)) {
            return parts[i].format;
        }
    }
    return NULL;
}

static enum err zone_write(int zone_min, const char *separator, struct buf *out)
{
    return buf_printf(out, "%c%02d%s%02d", "+-"[zone_min < 0], abs(zone_min) / 60, separator, abs(zone_min) % 60);
}

static enum err day_write(struct msg_moment moment, struct buf *out)
{
    char day[CALENDAR_TEXT_BYTES];
    return buf_append_str(out,
                          calendar_format(moment.s + (int64_t)moment.zone_min * 60, "%a, %d %b %Y", day, sizeof(day)));
}

static enum err date_letter_write(char letter, struct msg_moment moment, struct buf *out)
{
    struct calendar_time c = msg_moment_calendar(moment);
    const struct {
        char letter;
        int digits;
        int64_t value;
    } numbers[] = {
        {'Y', 4, c.year},   {'m', 2, c.month},  {'d', 2, c.day},     {'H', 2, c.hour},
        {'M', 2, c.minute}, {'S', 2, c.second}, {'w', 1, c.weekday}, {'J', 1, c.days + JULIAN_DAY_OF_1970},
    };
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        if (numbers[i].letter == letter) {
            return buf_printf(out, "%0*" PRId64, numbers[i].digits, numbers[i].value);
        }
    }
    if (letter == 'D') {
        return day_write(moment, out);
    }
    if (letter == 'z') {
        return zone_write(moment.zone_min, "", out);
    }
    if (letter == 'Z' && moment.zone_min != 0) {
        return zone_write(moment.zone_min, ":", out);
    }
    return buf_append_u8(out, (uint8_t)letter);
}

/* time-zone = ("+" / "-") 4DIGIT */
static enum err zone_argument_read(struct sieve_call *call, const struct sieve_argument *zone, int16_t *out_min)
{
    uint64_t digits = 0;
    bool has_sign = zone->text.n == 5 && (zone->text.p[0] == '+' || zone->text.p[0] == '-');
    if (!has_sign || slice_u64(slice_sub(zone->text, 1, 5), &digits) != OK || digits % 100 >= 60) {
        return sieve_fail_at(call, zone, 0, "\"%.*s\" is not a time zone: write it as \"+0100\" or \"-0530\"",
                             SIEVE_SHOWN(zone->text));
    }
    int minutes = (int)(digits / 100 * 60 + digits % 100);
    if (zone->text.p[0] == '-') {
        minutes = -minutes;
    }
    *out_min = (int16_t)minutes;
    return OK;
}

enum err sieve_date_check(struct sieve_call *call, const struct sieve_argument *part)
{
    const struct sieve_argument *zone = sieve_tag(call, "zone");
    int16_t zone_min;
    if (zone != NULL && sieve_is_constant(zone, 0)) {
        TRY(zone_argument_read(call, zone, &zone_min));
    }
    if (sieve_is_constant(part, 0) && date_part_format(part->text) == NULL) {
        return sieve_fail_at(call, part, 0,
                             "\"%.*s\" is not a date part: use year, month, day, date, julian, hour, minute, second, "
                             "time, iso8601, std11, zone or weekday",
                             SIEVE_SHOWN(part->text));
    }
    return OK;
}

static enum err date_part_show(struct sieve_call *call, struct msg_moment moment, const char *format)
{
    SCOPED_BUF(text, DATE_PART_BYTES_MAX);
    const struct sieve_argument *zone = sieve_tag(call, "zone");
    if (zone != NULL) {
        TRY(zone_argument_read(call, zone, &moment.zone_min));
    } else if (!sieve_has_tag(call, "originalzone")) {
        moment.zone_min = call->eval->facts->zone_min;
    }
    TRY(sieve_charge(call, DATE_STEPS));
    for (; format != NULL && *format != '\0'; format++) {
        TRY(date_letter_write(*format, moment, &text));
    }
    return sieve_compare_value(call, buf_slice(&text));
}

enum err sieve_date_compare(struct sieve_call *call, const struct msg_moment *moment, const struct sieve_argument *part,
                            const struct sieve_argument *keys, bool *out_result)
{
    TRY(sieve_date_check(call, part));
    TRY(sieve_compare_begin(call, keys));
    if (moment != NULL) {
        TRY(date_part_show(call, *moment, date_part_format(part->text)));
    }
    return sieve_compare_end(call, out_result);
}
