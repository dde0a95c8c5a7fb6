#include "storage/apply/context/entry.h"

#include "proto/base/bytes.h"
#include "proto/base/minmax.h"
#include "proto/cluster/level.h"

#define ENTRY_VERSION 1
#define ENTRY_KEEP 0x80
#define ENTRY_LEVELS 0x7f /* levels 1 to 127 */
#define ENTRY_WARN_HOLDS 0x80

void entry_head_encode(const struct entry_head *h, uint8_t out[ENTRY_HEAD_BYTES])
{
    const uint32_t level = u32_min(u32_max(h->level, 1), ENTRY_LEVELS);
    out[0] = ENTRY_VERSION;
    out[1] = (uint8_t)((level - 1) | (h->keep ? ENTRY_KEEP : 0u));
    out[2] = (uint8_t)h->method;
    out[3] = (uint8_t)h->caller;
    put_le32(out + 4, h->shard.v);
    put_le64(out + 8, h->account.v);
    put_le64(out + 16, h->entry_ms);
    put_le64(out + 24, h->issue_ms);
    memcpy(out + 32, h->request_id.b, sizeof(h->request_id.b));
    memcpy(out + 48, h->random, sizeof(h->random));
    if (level >= LEVEL_QUOTA) {
        out[78] = (uint8_t)(h->warnings.quota_percent | (h->warnings.holds ? ENTRY_WARN_HOLDS : 0));
        out[79] = h->warnings.full_percent;
    }
}

enum err entry_decode(struct slice data, struct entry_head *out, struct slice *out_op)
{
    if (data.n < ENTRY_HEAD_BYTES || data.p[0] != ENTRY_VERSION || (data.p[1] & ~ENTRY_KEEP) == ENTRY_LEVELS ||
        data.p[3] > RESTRICTED_RELAY) {
        return ERR_HERE(ERR_CORRUPT);
    }
    out->keep = (data.p[1] & ENTRY_KEEP) != 0;
    out->level = (uint8_t)((data.p[1] & ~ENTRY_KEEP) + 1);
    out->method = data.p[2];
    out->caller = (enum restricted)data.p[3];
    out->shard.v = get_le32(data.p + 4);
    out->account.v = get_le64(data.p + 8);
    out->entry_ms = get_le64(data.p + 16);
    out->issue_ms = get_le64(data.p + 24);
    memcpy(out->request_id.b, data.p + 32, sizeof(out->request_id.b));
    memcpy(out->random, data.p + 48, sizeof(out->random));
    out->warnings = (struct entry_warnings){.holds = false};
    if (out->level >= LEVEL_QUOTA) {
        out->warnings = (struct entry_warnings){.quota_percent = (uint8_t)(data.p[78] & ~ENTRY_WARN_HOLDS),
                                                .full_percent = data.p[79],
                                                .holds = (data.p[78] & ENTRY_WARN_HOLDS) != 0};
    }
    *out_op = slice_sub(data, ENTRY_HEAD_BYTES, data.n);
    return OK;
}
