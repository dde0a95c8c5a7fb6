#include "toy.h"

extern "C" {
#include "proto/base/bytes.h"
#include "proto/base/scope.h"
}

#include "tests/sim/body.hh"

namespace cluster
{

namespace
{

constexpr size_t HEAD = 17;
constexpr uint64_t COUNTERS = 256;

struct Key {
    uint8_t b[14];
    struct slice s() const
    {
        return slice_make(b, sizeof(b));
    }
};

Key row_key(const uint8_t prefix[5], char kind, uint64_t n)
{
    Key k;
    memcpy(k.b, prefix, 5);
    k.b[5] = static_cast<uint8_t>(kind);
    put_be64(k.b + 6, n);
    return k;
}

enum err put_pair(struct kv_txn *t, const Key &k, uint64_t a, uint64_t b)
{
    uint8_t row[16];
    put_be64(row, a);
    put_be64(row + 8, b);
    return kv_put(t, k.s(), slice_make(row, sizeof(row)));
}

enum err put_entry(struct kv_txn *t, const uint8_t prefix[5], const Machine::Seen &s)
{
    uint8_t row[24];
    put_be64(row, s.id);
    put_be64(row + 8, s.term);
    put_be64(row + 16, s.count);
    return kv_put(t, row_key(prefix, 'e', s.index).s(), slice_make(row, sizeof(row)));
}

enum err count_entry(struct kv_txn *t, const uint8_t prefix[5], uint64_t id, uint64_t *out_count)
{
    const Key k = row_key(prefix, 'c', id % COUNTERS);
    struct slice row;
    enum err e = kv_get(t, k.s(), &row);
    if (e != OK && e != ERR_NOTFOUND) {
        return e;
    }
    *out_count = e == OK ? get_be64(row.p) + 1 : 1;
    return put_pair(t, k, *out_count, id);
}

enum err del_if_there(struct kv_txn *t, const Key &k, bool *there)
{
    enum err e = kv_del(t, k.s());
    *there = e == OK;
    return e == ERR_NOTFOUND ? OK : e;
}

enum err kill_body(struct kv_txn *t, const uint8_t prefix[5], char kind, uint64_t index)
{
    bool there;
    enum err e = del_if_there(t, row_key(prefix, kind, index), &there);
    return e == OK && there ? repl_body_kill(t, prefix, index, 0, 0) : e;
}

/* Of a staged body, the piece that lacks bytes. */
void report_missing(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint64_t bytes)
{
    struct repl_piece p;
    SCOPED_BUF(data, 16 << 20);
    for (uint64_t at = 0; at < bytes && repl_body_piece(t, prefix, index, at, &p) == OK; at = p.offset + p.bytes) {
        if (repl_body_read(t, prefix, p.index, REPL_ORDINAL_PIECE, 0, p.bytes, &data) == ERR_NOTFOUND) {
            return repl_body_report(t, prefix, p.index, REPL_ORDINAL_PIECE);
        }
    }
    repl_body_report(t, prefix, index, 0);
}

/* On every replica the bytes counted chunk by chunk are the bytes that are there. */
enum err use_staged(struct kv_txn *t, const uint8_t prefix[5], uint64_t staged, bool damaged)
{
    uint64_t bytes = 0;
    struct slice row;
    enum err e = kv_get(t, row_key(prefix, 's', staged).s(), &row);
    if (e != OK) {
        return e == ERR_NOTFOUND ? OK : e;
    }
    uint64_t counted = get_be64(row.p + 8);
    e = kv_del(t, row_key(prefix, 's', staged).s());
    if (e == OK) {
        e = repl_body_bytes(t, prefix, staged, 0, &bytes);
    }
    if (e == OK && !damaged) {
        EXPECT_EQ(counted, bytes) << "staged body " << staged;
    }
    return e == OK ? put_pair(t, row_key(prefix, 'b', staged), staged, bytes) : e;
}

} // namespace

std::string entry(char kind, uint64_t id, uint64_t argument, size_t filler)
{
    uint8_t head[HEAD];
    head[0] = static_cast<uint8_t>(kind);
    put_be64(head + 1, id);
    put_be64(head + 9, argument);
    return std::string(reinterpret_cast<char *>(head), HEAD) + std::string(filler, static_cast<char>(id));
}

enum err Machine::apply(void *ctx, struct kv_txn *t, struct repl_position pos, struct slice data, uint32_t body_bytes,
                        struct buf *result)
{
    Machine *m = static_cast<Machine *>(ctx);
    const uint8_t *prefix = m->prefix;
    if (data.n < HEAD) {
        return ERR_CORRUPT;
    }
    uint64_t id = get_be64(data.p + 1);
    uint64_t argument = get_be64(data.p + 9);
    Seen seen = {pos.index, id, pos.term, 0};
    uint8_t row[16];
    struct slice before;
    enum err e = kv_get(t, row_key(prefix, 'd', id).s(), &before);
    if (e == OK) { /* a retry: answered from its record, its body is dead */
        memcpy(row, before.p, sizeof(row));
        e = body_bytes > 0 ? repl_body_kill(t, prefix, pos.index, 0, 0) : OK;
        return e == OK ? buf_append(result, row, sizeof(row)) : e;
    }
    e = e == ERR_NOTFOUND ? count_entry(t, prefix, id, &seen.count) : e;
    put_be64(row, pos.index);
    put_be64(row + 8, seen.count);
    if (e == OK) {
        e = kv_put(t, row_key(prefix, 'd', id).s(), slice_make(row, sizeof(row)));
    }
    if (e == OK) {
        e = put_entry(t, prefix, seen);
    }
    if (e == OK && body_bytes > 0) {
        e = put_pair(t, row_key(prefix, 'b', pos.index), id, body_bytes);
    }
    if (e == OK && data.p[0] == 'K') {
        e = kill_body(t, prefix, 'b', argument);
    }
    if (e == OK && data.p[0] == 'R') {
        e = put_pair(t, row_key(prefix, 's', pos.index), id, 0);
    }
    if (e == OK && data.p[0] == 'C') {
        e = use_staged(t, prefix, argument, m->node->diverges);
    }
    if (e == OK && data.p[0] == 'A') {
        e = kill_body(t, prefix, 's', argument);
    }
    m->open.push_back(seen);
    return e == OK ? buf_append(result, row, sizeof(row)) : e;
}

void Machine::committed(void *ctx)
{
    Machine *m = static_cast<Machine *>(ctx);
    for (const Seen &s : m->open) {
        m->see(s);
    }
    m->open.clear();
}

void Machine::see(const Seen &s)
{
    world->see(node, shard, s.index, {s.id, s.term, s.count});
}

/* Index of the last entry in the state, 0 = none. */
enum err Machine::last_index(struct kv_txn *t, uint64_t *out)
{
    Key end = row_key(prefix, 'e', UINT64_MAX);
    struct kv_cursor *c;
    struct slice k;
    struct slice v;
    *out = 0;
    EXPECT_EQ(kv_cursor_open(t, &c), OK);
    enum err e = kv_cursor_seek(c, end.s(), &k, &v);
    if (e == OK || e == ERR_NOTFOUND) {
        e = kv_cursor_prev(c, &k, &v);
    }
    if (e == OK && k.n == sizeof(end.b) && memcmp(k.p, end.b, 6) == 0) {
        *out = get_be64(k.p + 6);
    }
    kv_cursor_close(c);
    return e == ERR_NOTFOUND ? OK : e;
}

/* A read gives the right bytes, or fails. A body that the state names and that is not there is reported, as storage
 * does. */
void Machine::read_body(struct kv_txn *t, uint64_t index)
{
    const Key from = row_key(prefix, 'b', index);
    struct kv_cursor *c;
    struct slice k;
    struct slice v;
    ASSERT_EQ(kv_cursor_open(t, &c), OK);
    enum err e = kv_cursor_seek(c, from.s(), &k, &v);
    kv_cursor_close(c);
    if (e != OK || k.n != sizeof(from.b) || memcmp(k.p, from.b, 6) != 0) {
        return;
    }
    index = get_be64(k.p + 6);
    ASSERT_EQ(v.n, 16u) << "node " << node->id << " reads a wrong row";
    const uint64_t bytes = get_be64(v.p + 8);
    SCOPED_BUF(body, 16 << 20);
    e = repl_body_read(t, prefix, index, 0, 0, bytes, &body);
    if (e == OK) {
        const std::string expected = body_of(get_be64(v.p), bytes);
        EXPECT_TRUE(slice_eq(buf_slice(&body), slice_make(expected.data(), expected.size())))
            << "node " << node->id << " reads wrong bytes of body " << index << " of shard " << shard;
    } else if (e == ERR_NOTFOUND) {
        report_missing(t, prefix, index, bytes);
    }
    auto seen = world->seen[shard].find(index);
    if (kv_get(t, row_key(prefix, 'e', index).s(), &v) == OK && seen != world->seen[shard].end()) {
        ASSERT_EQ(v.n, 24u) << "node " << node->id << " reads a wrong row";
        see({index, get_be64(v.p), get_be64(v.p + 8), get_be64(v.p + 16)});
    }
}

enum err scrub_body(struct kv_txn *t, const uint8_t prefix[5], struct slice key, struct slice row)
{
    if (key.n != sizeof(Key::b) || key.p[5] != 'b') {
        return OK;
    }
    SCOPED_BUF(body, 16 << 20);
    const uint64_t index = get_be64(key.p + 6);
    const uint64_t bytes = get_be64(row.p + 8);
    if (bytes > 0 && repl_body_read(t, prefix, index, 0, 0, bytes, &body) == ERR_NOTFOUND) {
        report_missing(t, prefix, index, bytes);
        return ERR_CORRUPT;
    }
    return OK;
}

void Machine::check_complete(struct kv_txn *t)
{
    std::map<uint64_t, uint64_t> counts;
    struct slice v;
    for (const auto &[index, what] : world->seen[shard]) {
        ASSERT_EQ(what.result, ++counts[what.id % COUNTERS]) << "entry " << index << " of shard " << shard;
        ASSERT_EQ(kv_get(t, row_key(prefix, 'e', index).s(), &v), OK) << "entry " << index << " of shard " << shard;
        ASSERT_EQ(kv_get(t, row_key(prefix, 'd', what.id).s(), &v), OK) << "entry " << index << " of shard " << shard;
    }
    for (const auto &[counter, count] : counts) {
        ASSERT_EQ(kv_get(t, row_key(prefix, 'c', counter).s(), &v), OK);
        ASSERT_EQ(get_be64(v.p), count) << "counter " << counter << " of shard " << shard;
    }
}

void Machine::aborted(void *ctx)
{
    static_cast<Machine *>(ctx)->open.clear();
}

enum err Machine::staged(void *ctx, struct kv_txn *t, uint64_t index, uint32_t bytes)
{
    const Machine *m = static_cast<Machine *>(ctx);
    Key k = row_key(m->prefix, 's', index);
    struct slice row;
    enum err e = kv_get(t, k.s(), &row);
    return e == OK && bytes > 0 ? put_pair(t, k, get_be64(row.p), get_be64(row.p + 8) + bytes) : e;
}

void Machine::moved(void *ctx, const uint8_t prefix[5])
{
    memcpy(static_cast<Machine *>(ctx)->prefix, prefix, 5);
}

struct repl_fsm Machine::fsm()
{
    struct repl_fsm f = {this, apply, committed, aborted, staged, moved, nullptr};
    return f;
}

/* A durable entry was committed, even if this process died before it could answer. */
void Machine::check_entries(struct kv_txn *t)
{
    Key from = row_key(prefix, 'e', 0);
    struct kv_cursor *c;
    struct slice k;
    struct slice v;
    ASSERT_EQ(kv_cursor_open(t, &c), OK);
    enum err e = kv_cursor_seek(c, from.s(), &k, &v);
    for (; e == OK && k.n == 14 && memcmp(k.p, from.b, 6) == 0; e = kv_cursor_next(c, &k, &v)) {
        see({get_be64(k.p + 6), get_be64(v.p), get_be64(v.p + 8), get_be64(v.p + 16)});
    }
    kv_cursor_close(c);
}

/* Every living body reads back as it was written. */
void Machine::check_bodies(struct kv_txn *t)
{
    Key from = row_key(prefix, 'b', 0);
    struct kv_cursor *c;
    struct slice k;
    struct slice v;
    struct buf body;
    buf_init(&body, 16 << 20);
    ASSERT_EQ(kv_cursor_open(t, &c), OK);
    enum err e = kv_cursor_seek(c, from.s(), &k, &v);
    for (; e == OK && k.n == 14 && memcmp(k.p, from.b, 6) == 0; e = kv_cursor_next(c, &k, &v)) {
        uint64_t index = get_be64(k.p + 6);
        uint64_t bytes = get_be64(v.p + 8);
        std::string expected = body_of(get_be64(v.p), bytes);
        buf_reset(&body);
        ASSERT_EQ(repl_body_read(t, prefix, index, 0, 0, bytes, &body), OK) << index;
        ASSERT_TRUE(slice_eq(buf_slice(&body), slice_make(expected.data(), expected.size()))) << index;
    }
    kv_cursor_close(c);
    buf_fini(&body);
}

} // namespace cluster
