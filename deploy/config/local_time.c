#include "deploy/config/local_time.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "deploy/config/config.h"
#include "proto/base/calendar.h"
#include "proto/base/explain.h"
#include "proto/base/slice.h"

#define ZONE_CHANGE_S DAY_S /* no zone changes twice within two days */

static int64_t zone_offset(int64_t s)
{
    struct tm tm;
    time_t at = (time_t)s;
    if (localtime_r(&at, &tm) == NULL) {
        return 0;
    }
    return tm.tm_gmtoff;
}

/* Gives the moments at which local clocks show `wall` (seconds as if it were UTC), the earlier one first. There are two
 * in an hour that is repeated, and none in an hour that is skipped. In that case out[0] is as long after the change as
 * `wall` is into the skipped hour. mktime would choose one silently. */
static size_t moments_of(int64_t wall, int64_t out[2])
{
    const int64_t offsets[2] = {zone_offset(wall - ZONE_CHANGE_S), zone_offset(wall + ZONE_CHANGE_S)};
    size_t n = 0;
    out[0] = wall - offsets[0];
    for (size_t i = 0; i < 2; i++) { /* when clocks are set back, the offset before was larger */
        int64_t s = wall - offsets[i];
        if (zone_offset(s) == offsets[i] && (n == 0 || out[0] != s)) {
            out[n++] = s;
        }
    }
    return n;
}

static void utc_put(struct buf *why, const char *before, int64_t s)
{
    char text[CALENDAR_TEXT_BYTES];
    enum err ignored = buf_printf(why, "%s%s", before, calendar_format(s, CALENDAR_RFC3339, text, sizeof(text)));
    (void)ignored; /* the error is enough */
}

/* day: the local time at which the day began. */
static enum err local_ms(const char *text, bool day, int64_t wall, uint64_t *out_ms, struct buf *why)
{
    int64_t at[2];
    size_t n = moments_of(wall, at);
    if (day) {
        n = 1;
    }
    if (n == 1 && at[0] >= 0) {
        *out_ms = (uint64_t)at[0] * 1000;
        return OK;
    }
    static const char *const problems[] = {
        "does not exist in this machine's time zone, because clocks were set forward", "is before 1970",
        "occurred twice in this machine's time zone, because clocks were set back: say "};
    enum err ignored = buf_printf(why, "'%s' %s", text, problems[n]);
    (void)ignored;
    if (n == 2) {
        utc_put(why, "", at[0]);
        utc_put(why, " or ", at[1]);
    }
    return ERR_INVAL;
}

/* ERR_NOTFOUND: it has another form. */
static enum err point_parse(const char *text, uint64_t *out_ms, struct buf *why)
{
    static const char *const formats[] = {"%Y-%m-%dT%H:%M:%S", "%Y-%m-%d %H:%M:%S", "%Y-%m-%dT%H:%M", "%Y-%m-%d %H:%M",
                                          "%Y-%m-%d"};
    const size_t n = sizeof(formats) / sizeof(formats[0]);
    for (size_t i = 0; i < n; i++) {
        struct tm tm = {0};
        const char *end = strptime(text, formats[i], &tm);
        bool utc = end != NULL && (strcmp(end, "Z") == 0 || strcmp(end, " UTC") == 0);
        if (end == NULL || (*end != '\0' && !utc)) {
            continue;
        }
        int day = tm.tm_mday;
        int64_t wall = timegm(&tm);
        if (tm.tm_mday != day) { /* timegm takes 30 February for a day in March */
            return EXPLAIN(why, ERR_INVAL, "'%s' is not a valid time: the month has no such day", text);
        }
        if (!utc) {
            return local_ms(text, i == n - 1, wall, out_ms, why);
        }
        if (wall >= 0) {
            *out_ms = (uint64_t)wall * 1000;
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

/* @SECONDS or @SECONDS.MMM */
static bool unix_parse(const char *text, uint64_t *out_ms)
{
    uint64_t seconds;
    uint64_t ms = 0;
    struct slice s = slice_str(text);
    size_t dot = slice_find(s, '.');
    if (s.n == 0 || s.p[0] != '@' || slice_u64(slice_sub(s, 1, dot), &seconds) != OK || seconds > UINT64_MAX / 2000) {
        return false;
    }
    if (dot < s.n && (s.n - dot != 4 || slice_u64(slice_sub(s, dot + 1, s.n), &ms) != OK)) {
        return false;
    }
    *out_ms = seconds * 1000 + ms;
    return true;
}

enum err local_time_parse(const char *text, uint64_t now_ms, uint64_t *out_ms, struct buf *why)
{
    uint64_t ago_ms;
    enum err e = point_parse(text, out_ms, why);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    if (unix_parse(text, out_ms)) {
        return OK;
    }
    if (config_ms_parse(text, &ago_ms) != OK || ago_ms > now_ms) {
        e = buf_printf(why,
                       "'%s' is not a valid time; use 2026-11-30, \"2026-11-30 14:05\" (this machine's zone; "
                       "2026-11-30T14:05Z is UTC), @1764500000, or an age such as 2h or 3d",
                       text);
        (void)e;
        return ERR_INVAL;
    }
    *out_ms = now_ms - ago_ms;
    return OK;
}

void local_time_format(int64_t s, char out[32])
{
    struct tm tm;
    time_t at = (time_t)s;
    if (localtime_r(&at, &tm) == NULL || strftime(out, 32, "%Y-%m-%d %H:%M:%S", &tm) == 0) {
        snprintf(out, 32, "%lld", (long long)s);
    }
}
