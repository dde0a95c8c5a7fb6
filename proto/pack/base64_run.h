/* Runs of full base64 lines in the octets of a mail, and the data that they stand for. zstd leaves 76 % of such lines
 * whatever is in them. The data is 73 %, is had in less time, and may compress further.
 *
 * The lines of a run have the same length and end in CRLF. They hold nothing but groups of four letters of base64's
 * alphabet (RFC 4648, section 4), no padding either, so the data gives the very same lines again. MIME plays no part.
 */
#pragma once

#include "proto/pack/blob.h"

#define BASE64_RUN_DATA_MAX (PACK_FRAME_RAW_MAX / 4 * 3)

struct base64_run {
    size_t off; /* of its first line in the octets */
    size_t lines;
    size_t groups; /* of a line, at most 255 */
};

/* proto/base/b64.h is for short texts that may be wrong in many ways. Attachments need tables. */
struct base64_tables {
    uint8_t letters[4096][2]; /* for 12 bits */
    int8_t values[256];       /* of a letter, else -1 */
};

static inline size_t base64_run_octets(const struct base64_run *run)
{
    return run->lines * (4 * run->groups + 2);
}

static inline size_t base64_run_data_bytes(const struct base64_run *run)
{
    return run->lines * 3 * run->groups;
}

void base64_tables_init(struct base64_tables *t);
/* Looks for the longest run in at most PACK_FRAME_RAW_MAX octets, and writes its data. False when there is none that is
 * worth storing apart. */
bool base64_run_take(const struct base64_tables *t, struct slice octets, struct base64_run *out_run,
                     uint8_t out_data[BASE64_RUN_DATA_MAX]);
/* Writes the lines of a run to out. */
void base64_run_put(const struct base64_tables *t, const struct base64_run *run, const uint8_t *data, uint8_t *out);
