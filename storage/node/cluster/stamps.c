#include "storage/node/cluster/stamps.h"

#include "proto/base/bytes.h"
#include "proto/base/hash.h"
#include "proto/base/minmax.h"

#define MAGIC "pillarbox-stamps 1\n"
#define OWN_AT (sizeof(MAGIC) - 1)
#define PEERS_AT (OWN_AT + 8)
#define PEER_BYTES 16
#define CHECKSUM_BYTES 4

/* s->n: it is not there. */
static size_t peer_index(const struct stamps *s, struct node_id node)
{
    size_t i = 0;
    while (i < s->n && s->peers[i].node.v != node.v) {
        i++;
    }
    return i;
}

/* When there is no room, the peer that was heard longest ago gives way. */
static struct stamps_peer *peer_add(struct stamps *s, struct node_id node)
{
    size_t at = s->n;
    if (s->n < DIR_NODES_ROWS_MAX) {
        s->n++;
    } else {
        at = 0;
        for (size_t i = 1; i < s->n; i++) {
            at = s->peers[i].stamp < s->peers[at].stamp ? i : at;
        }
    }
    s->peers[at] = (struct stamps_peer){.node = node};
    return &s->peers[at];
}

void stamps_head_put(const struct stamps *s, struct node_id to, uint8_t out[STAMPS_HEAD_BYTES])
{
    const size_t i = peer_index(s, to);
    memset(out, 0, STAMPS_HEAD_BYTES);
    if (i == s->n) {
        return;
    }
    if (s->peers[i].has_agreed && !stamps_is_rolled_back(s)) {
        put_le64(out, s->own);
    }
    put_le64(out + 8, s->peers[i].stamp);
}

void stamps_head_take(struct stamps *s, struct node_id from, const uint8_t head[STAMPS_HEAD_BYTES])
{
    const size_t i = peer_index(s, from);
    struct stamps_peer *p = i < s->n ? &s->peers[i] : peer_add(s, from);
    const uint64_t heard = get_le64(head + 8);
    if (get_le64(head) != 0) {
        p->stamp = get_le64(head);
    }
    if (!p->has_agreed && s->at_start != 0 && heard > s->at_start) {
        s->claimed = u64_max(s->claimed, heard);
    } else {
        p->has_agreed = true;
    }
}

static bool has_any_agreed(const struct stamps *s)
{
    for (size_t i = 0; i < s->n; i++) {
        if (s->peers[i].has_agreed) {
            return true;
        }
    }
    return false;
}

/* A restart must find the evidence again, so the stamp stays while no peer has agreed, and goes back with a claim. */
uint64_t stamps_next(const struct stamps *s, bool has_healed, uint64_t wall_ms)
{
    if (stamps_is_rolled_back(s) && !has_healed) {
        return s->at_start;
    }
    if (!stamps_is_rolled_back(s) && !has_any_agreed(s)) {
        return s->own;
    }
    return u64_max(u64_max(s->own + 1, s->claimed), wall_ms);
}

void stamps_saved(struct stamps *s, uint64_t own, bool has_healed)
{
    s->own = own;
    if (has_healed) {
        s->at_start = own;
        s->claimed = 0;
    }
}

static enum err number_append(struct buf *out, uint64_t n)
{
    uint8_t bytes[8];
    put_le64(bytes, n);
    return buf_append(out, bytes, sizeof(bytes));
}

enum err stamps_file_encode(const struct stamps *s, uint64_t own, struct buf *out)
{
    uint8_t checksum[CHECKSUM_BYTES];
    TRY(buf_append_str(out, MAGIC));
    TRY(number_append(out, own));
    for (size_t i = 0; i < s->n; i++) {
        TRY(number_append(out, s->peers[i].node.v));
        TRY(number_append(out, s->peers[i].stamp));
    }
    put_le32(checksum, crc32c(0, buf_slice(out).p, out->len));
    return buf_append(out, checksum, sizeof(checksum));
}

enum err stamps_file_decode(struct slice bytes, struct stamps *out)
{
    if (bytes.n < PEERS_AT + CHECKSUM_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    const size_t end = bytes.n - CHECKSUM_BYTES;
    if (memcmp(bytes.p, MAGIC, OWN_AT) != 0 || (end - PEERS_AT) % PEER_BYTES != 0 ||
        (end - PEERS_AT) / PEER_BYTES > DIR_NODES_ROWS_MAX || crc32c(0, bytes.p, end) != get_le32(bytes.p + end)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    out->at_start = out->own = get_le64(bytes.p + OWN_AT);
    for (size_t at = PEERS_AT; at < end; at += PEER_BYTES) {
        peer_add(out, (struct node_id){get_le64(bytes.p + at)})->stamp = get_le64(bytes.p + at + 8);
    }
    return OK;
}
