#include "frontend/route/sts_policy.h"

#include "proto/base/calendar.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"

/* Takes fields off the text up to the first one of this name, and returns its value; empty if there is none. */
static struct slice value_take(struct slice *text, uint8_t field_end, uint8_t name_end, const char *name)
{
    while (text->n > 0) {
        struct slice field = piece_take(text, field_end);
        if (slice_eq_str(piece_take(&field, name_end), name)) {
            return slice_trim(field);
        }
    }
    return *text;
}

/* Lines of "name: value". Unknown names are ignored, and but for "mx" only the first of a name counts. */
static struct slice policy_value(struct slice text, const char *name)
{
    return value_take(&text, '\n', ':', name);
}

static const char *const mode_words[] = {
    [STS_MODE_NONE] = "none", [STS_MODE_TESTING] = "testing", [STS_MODE_ENFORCE] = "enforce"};

enum err sts_mode_parse(struct slice word, enum sts_mode *out)
{
    for (enum sts_mode mode = STS_MODE_NONE; mode <= STS_MODE_ENFORCE; mode++) {
        if (slice_eq_str(word, mode_words[mode])) {
            *out = mode;
            return OK;
        }
    }
    return ERR_INVAL;
}

enum err sts_policy_parse(struct slice text, struct sts_policy *out)
{
    enum sts_mode mode = STS_MODE_NONE;
    uint64_t max_age_s = 0;
    if (!slice_eq_str(policy_value(text, "version"), "STSv1")) {
        return ERR_INVAL;
    }
    TRY(sts_mode_parse(policy_value(text, "mode"), &mode));
    TRY(slice_u64(policy_value(text, "max_age"), &max_age_s));
    if (mode != STS_MODE_NONE && policy_value(text, "mx").n == 0) {
        return ERR_INVAL;
    }
    *out = (struct sts_policy){.mode = mode, .max_age_s = (uint32_t)u64_min(max_age_s, STS_AGE_S_MAX), .text = text};
    return OK;
}

enum err sts_policy_write(enum sts_mode mode, const char *const *mx_hosts, size_t n, struct buf *out)
{
    static const unsigned days[] = {[STS_MODE_NONE] = 1, [STS_MODE_TESTING] = 1, [STS_MODE_ENFORCE] = 7};
    TRY(buf_printf(out, "version: STSv1\r\nmode: %s\r\n", mode_words[mode]));
    for (size_t i = 0; i < n; i++) {
        TRY(buf_printf(out, "mx: %s\r\n", mx_hosts[i]));
    }
    return buf_printf(out, "max_age: %u\r\n", days[mode] * DAY_S);
}

/* "*." stands for exactly one label (RFC 8461, 4.1). A final dot, copied from a zone file, is forgiven. */
static bool pattern_covers(struct slice pattern, struct slice host)
{
    if (pattern.n > 0 && pattern.p[pattern.n - 1] == '.') {
        pattern.n--;
    }
    if (slice_istarts_with(pattern, "*.")) {
        (void)piece_take(&pattern, '.');
        (void)piece_take(&host, '.');
    }
    return host.n > 0 && slice_ieq(pattern, host);
}

bool sts_policy_covers(const struct sts_policy *policy, const char *mx_host)
{
    struct slice rest = policy->text;
    while (rest.n > 0) {
        if (pattern_covers(value_take(&rest, '\n', ':', "mx"), slice_str(mx_host))) {
            return true;
        }
    }
    return false;
}

/* Records are "version; name=value; ...". Several of the same version count as none. */
static struct slice record_value(const struct dns_answer *txt, const char *version, const char *name)
{
    struct slice fields = slice_str("");
    size_t found = 0;
    for (size_t i = 0; i < txt->n_records; i++) {
        struct slice record = txt->records[i].data;
        if (slice_eq_str(piece_take(&record, ';'), version)) {
            fields = record;
            found++;
        }
    }
    if (found != 1) {
        return slice_str("");
    }
    return value_take(&fields, ';', '=', name);
}

/* sts-id = %s"id=" 1*32(ALPHA / DIGIT) */
struct slice sts_announced_id(const struct dns_answer *txt)
{
    struct slice id = record_value(txt, "v=STSv1", "id");
    for (size_t i = 0; i < id.n; i++) {
        uint8_t c = ascii_lower(id.p[i]);
        if (i == STS_ID_BYTES_MAX || !((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'))) {
            return slice_str("");
        }
    }
    return id;
}

struct slice sts_report_addresses(const struct dns_answer *txt)
{
    return record_value(txt, "v=TLSRPTv1", "rua");
}
