#include "proto/pack/base64_run.h"

#include "proto/base/bytes.h"
#include "proto/base/minmax.h"

#define RUN_LINES_MIN 16
#define LINE_GROUPS_MIN 15
#define LINE_GROUPS_MAX 255

void base64_tables_init(struct base64_tables *t)
{
    static const uint8_t alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    memset(t->values, -1, sizeof(t->values));
    for (int i = 0; i < 64; i++) {
        t->values[alphabet[i]] = (int8_t)i;
    }
    for (size_t i = 0; i < 4096; i++) {
        t->letters[i][0] = alphabet[i / 64];
        t->letters[i][1] = alphabet[i % 64];
    }
}

/* False when the line has other bytes than letters. */
static bool line_decode(const struct base64_tables *t, const uint8_t *line, size_t groups, uint8_t *out)
{
    uint32_t all = 0;
    for (size_t i = 0; i < groups; i++, line += 4, out += 3) {
        uint32_t v = (uint32_t)t->values[line[0]] << 18 | (uint32_t)t->values[line[1]] << 12 |
                     (uint32_t)t->values[line[2]] << 6 | (uint32_t)t->values[line[3]];
        out[0] = (uint8_t)(v >> 16);
        out[1] = (uint8_t)(v >> 8);
        out[2] = (uint8_t)v;
        all |= v;
    }
    return all >> 24 == 0;
}

/* From the end, where a line of quoted-printable has its "=". Text has a space there soon. */
static bool has_only_letters(const struct base64_tables *t, const uint8_t *line, size_t n)
{
    while (n > 0 && t->values[line[n - 1]] >= 0) {
        n--;
    }
    return n == 0;
}

static bool ends_line(struct slice octets, size_t end)
{
    return end <= octets.n && memcmp(octets.p + end - 2, "\r\n", 2) == 0;
}

/* The line at `off`, if it can be one of a run, and those behind it of the same length. What is in those is not looked
 * at yet, so that searching takes a small part of the time that decoding does. */
static struct base64_run candidate_at(const struct base64_tables *t, struct slice octets, size_t off, size_t line_bytes)
{
    struct base64_run run = {.off = off, .groups = line_bytes / 4};
    if (line_bytes % 4 != 2 || run.groups < LINE_GROUPS_MIN || run.groups > LINE_GROUPS_MAX ||
        !ends_line(octets, off + RUN_LINES_MIN * line_bytes) || !has_only_letters(t, octets.p + off, line_bytes - 2)) {
        return run;
    }
    while (ends_line(octets, off + (run.lines + 1) * line_bytes)) {
        run.lines++;
    }
    return run;
}

static struct base64_run longest_candidate(const struct base64_tables *t, struct slice octets)
{
    struct base64_run best = {.lines = 0};
    for (size_t off = 0; off < octets.n;) {
        size_t line_bytes = slice_find(slice_sub(octets, off, octets.n), '\n') + 1;
        struct base64_run run = candidate_at(t, octets, off, line_bytes);
        if (base64_run_octets(&run) > base64_run_octets(&best)) {
            best = run;
        }
        off += line_bytes * size_max(run.lines, 1);
    }
    return best;
}

bool base64_run_take(const struct base64_tables *t, struct slice octets, struct base64_run *out_run,
                     uint8_t out_data[BASE64_RUN_DATA_MAX])
{
    const struct base64_run candidate = longest_candidate(t, octets);
    struct base64_run run = {.off = candidate.off, .groups = candidate.groups};
    while (run.lines < candidate.lines && line_decode(t, octets.p + run.off + base64_run_octets(&run), run.groups,
                                                      out_data + base64_run_data_bytes(&run))) {
        run.lines++;
    }
    *out_run = run;
    return run.lines >= RUN_LINES_MIN;
}

void base64_run_put(const struct base64_tables *t, const struct base64_run *run, const uint8_t *data, uint8_t *out)
{
    const size_t groups = run->groups;
    for (size_t lines = run->lines; lines > 0; lines--) {
        for (size_t i = 0; i < groups; i++, data += 3, out += 4) {
            size_t v = (size_t)get_be16(data) << 8 | data[2];
            memcpy(out, t->letters[v >> 12], 2);
            memcpy(out + 2, t->letters[v & 4095], 2);
        }
        *out++ = '\r';
        *out++ = '\n';
    }
}
