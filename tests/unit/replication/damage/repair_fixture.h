/* Volumes on kv_checked stores whose rows are damaged by hand. */
#pragma once

extern "C" {
#include "proto/base/kv_scope.h"
#include "replication/copy/copy_row.h"
#include "replication/log/key.h"
#include "replication/log/kv_checked.h"
#include "replication/volume_health.h"
}

#include "../peers_fixture.h"

using Rows = std::map<std::string, std::string>;

inline std::string pattern(size_t n, unsigned seed)
{
    std::string s(n, '\0');
    for (size_t i = 0; i < n; i++) {
        s[i] = static_cast<char>(i * 7 + i / 251 + seed);
    }
    return s;
}

inline const std::string MAIL = pattern(3 * REPL_BODY_CHUNK_DATA - 100, 1);
inline const std::string OTHER_MAIL = pattern(5000, 2);

/* Keys are without the replica's number. */
inline std::string rest_of(const struct repl_key &k)
{
    return string_of(key_without_replica(repl_key_slice(&k)));
}

inline std::string row_key(uint64_t index, char letter = 'S')
{
    return rest_of(key_index(0, letter, index));
}

inline std::string chunk_key(uint64_t index, uint32_t chunk)
{
    return rest_of(key_chunk(0, index, 0, chunk));
}

struct Backup {
    struct volume_pull p = {}; /* first */
    bool answered = false;
    enum err status = OK;
    bool last = false;
    uint32_t left_out = 0;
    Rows rows;

    static void done(struct volume_pull *p, enum err status, const struct volume_batch *b)
    {
        Backup *self = reinterpret_cast<Backup *>(p);
        self->answered = true;
        self->status = status;
        if (b == nullptr) {
            return;
        }
        p->arrived++;
        self->last = b->last;
        self->left_out += b->left_out;
        for (struct reader r = reader_make(b->rows); reader_left(&r) > 0;) {
            struct slice key;
            struct slice value;
            bool gone;
            ASSERT_EQ(copy_row_get(&r, &key, &value, &gone), OK);
            self->rows[string_of(key)] = string_of(value);
        }
    }
};

class Repair : public Peers
{
  protected:
    explicit Repair(uint64_t n = 3) : Peers(n)
    {
    }
    void SetUp() override
    {
        Peers::SetUp();
        for (auto &[id, n] : nodes) {
            disks[id] = n->kv;
            ASSERT_EQ(kv_checked_open(disks[id], &n->kv), OK);
        }
    }
    /* The rows are as an older program writes them. */
    void start_without_checksums()
    {
        if (n_nodes == 1) {
            open(1);
            run(100);
        } else {
            start();
        }
    }
    void enable()
    {
        for (auto &[id, n] : nodes) {
            volume_checksums_enable(n->volume);
        }
    }
    void begin()
    {
        for (auto &[id, n] : nodes) {
            ASSERT_EQ(kv_checked_start(n->kv), OK);
        }
        start_without_checksums();
        enable();
        run(2000);
    }
    void reopen(uint64_t id)
    {
        kv_checked_free(nodes[id]->kv);
        ASSERT_EQ(kv_checked_open(disks[id], &nodes[id]->kv), OK);
        open(id);
        volume_checksums_enable(nodes[id]->volume);
    }
    bool until(const std::function<bool()> &done, uint64_t ms = 30000)
    {
        for (const uint64_t end = clock.ms + ms; clock.ms < end && !done();) {
            run(50);
        }
        return done();
    }
    enum err deliver_at(uint64_t id, const std::string &data, const std::string &body = "")
    {
        Write w(SHARD.v, data, body);
        w.p.grows = true;
        propose(id, &w);
        EXPECT_TRUE(until([&] { return w.answers > 0; }));
        return w.status;
    }
    /* Returns the entry's index, when all have applied it. */
    uint64_t store(const std::string &data, const std::string &body = "")
    {
        const uint64_t id = leader();
        EXPECT_EQ(deliver_at(id, data, body), OK);
        run(400);
        return status(id).applied;
    }

    /* --- the disks --- */

    std::string whole(uint64_t id, const std::string &key)
    {
        return string_of(slice_make(nodes[id]->machine.prefix, KEY_REPLICA_BYTES)) + key;
    }
    /* Empty: there is no such row. */
    std::string on_disk(uint64_t id, const std::string &key)
    {
        struct slice v;
        SCOPED_TXN(t);
        EXPECT_EQ(kv_begin(disks[id], false, &t), OK);
        return kv_get(t, slice_of(whole(id, key)), &v) == OK ? string_of(v) : "";
    }
    void to_disk(uint64_t id, const std::string &key, const std::string &value)
    {
        const std::string k = whole(id, key);
        struct kv_txn *t;
        ASSERT_EQ(kv_begin(disks[id], true, &t), OK);
        EXPECT_EQ(value.empty() ? kv_del(t, slice_of(k)) : kv_put(t, slice_of(k), slice_of(value)), OK);
        ASSERT_EQ(kv_commit(t), OK);
    }
    void flip(uint64_t id, const std::string &key)
    {
        std::string value = on_disk(id, key);
        value.at(value.size() / 2) ^= 4;
        to_disk(id, key, value);
    }
    void destroy(uint64_t id, const std::string &key)
    {
        const std::string value = on_disk(id, key);
        ASSERT_FALSE(value.empty());
        to_disk(id, key, pattern(value.size(), 99));
    }

    /* --- what a node sees --- */

    /* The value, or the error's name. */
    std::string read_row(uint64_t id, uint64_t index)
    {
        struct slice v;
        SCOPED_TXN(t);
        EXPECT_EQ(kv_begin(nodes[id]->kv, false, &t), OK);
        enum err e = kv_get(t, slice_of(whole(id, row_key(index))), &v);
        return e == OK ? string_of(v) : err_name(e);
    }
    enum err read_body(uint64_t id, uint64_t index, const std::string &expected)
    {
        SCOPED_TXN(t);
        SCOPED_BUF(b, 1 << 20);
        EXPECT_EQ(kv_begin(nodes[id]->kv, false, &t), OK);
        TRY(repl_body_read(t, nodes[id]->machine.prefix, index, 0, 0, expected.size(), &b));
        EXPECT_TRUE(string_of(buf_slice(&b)) == expected);
        return OK;
    }
    struct volume_health health(uint64_t id)
    {
        struct volume_health h;
        volume_health(nodes[id]->volume, &h);
        return h;
    }
    enum volume_replica_health replica_health(uint64_t id)
    {
        return volume_replica_health(nodes[id]->volume, SHARD);
    }
    bool heals(uint64_t id)
    {
        run(50);
        return until([&] { return replica_health(id) == VOLUME_REPLICA_SOUND; });
    }
    bool is_rebuilt(uint64_t id)
    {
        return until([&] { return health(id).rebuilt == 1; }) && heals(id);
    }
    bool first_damage_becomes(uint64_t id, enum volume_damage_state state)
    {
        return until([&] { return volume_damage_get(nodes[id]->volume, 0, &damage) && damage.state == state; });
    }
    struct volume_scrub scrub(uint64_t id, struct shard_id shard = SHARD)
    {
        struct volume_scrub s = {};
        s.shard = shard;
        EXPECT_TRUE(until([&] {
            enum err e = s.done ? OK : volume_scrub_step(nodes[id]->volume, &s, 10000);
            EXPECT_TRUE(e == OK || e == ERR_LOCKED) << e;
            return s.done;
        }));
        return s;
    }
    std::unique_ptr<Backup> back_up(uint64_t id)
    {
        auto b = std::make_unique<Backup>();
        b->p.shard = SHARD;
        b->p.copy = ++copies;
        b->p.done = Backup::done;
        for (int i = 0; i < 300 && !b->last; i++) {
            b->answered = false;
            volume_pull(nodes[id]->volume, &b->p);
            run(100);
            EXPECT_TRUE(until([&] { return b->answered; }));
            EXPECT_TRUE(b->status == OK || b->status == ERR_UNAVAILABLE) << b->status;
        }
        EXPECT_TRUE(b->last);
        return b;
    }
    void order(uint64_t id, struct buf *message)
    {
        nodes[id]->inbox.emplace_back(id, string_of(buf_slice(message)));
        turn(id);
    }
    void offer(uint64_t id, const Rows &rows, bool needs_proof = false)
    {
        SCOPED_BUF(bytes, VOLUME_OFFER_BYTES_MAX);
        SCOPED_BUF(message, 2 * VOLUME_OFFER_BYTES_MAX);
        for (const auto &[key, value] : rows) {
            ASSERT_EQ(copy_row_put(&bytes, slice_of(key), slice_of(value), 0), OK);
        }
        ASSERT_EQ(volume_order_offer({id}, SHARD, buf_slice(&bytes), needs_proof, &message), OK);
        order(id, &message);
    }
    /* Whether node `id` gives its vote to a candidate whose log ends as it says. */
    bool grants(uint64_t id, uint64_t candidate, uint64_t term, uint64_t index, uint64_t index_term)
    {
        struct repl_message m = {};
        m.type = REPL_MESSAGE_VOTE;
        m.from.v = candidate;
        m.to.v = id;
        m.term = term;
        m.index = index;
        m.index_term = index_term;
        m.disrupt = true;
        wire.clear();
        receive(id, encode(m));
        turn(id);
        turn(id);
        bool granted = false;
        for (const Packet &p : wire) {
            granted = granted || (repl_message_get(slice_of(p.bytes), &m) == OK && m.granted);
        }
        wire.clear();
        return granted;
    }
    void expect_equal_states()
    {
        run(1000);
        EXPECT_TRUE(state(1) == state(2));
        EXPECT_TRUE(state(1) == state(3));
    }

    const std::string CORRUPT = err_name(ERR_CORRUPT);
    std::map<uint64_t, struct kv *> disks;
    struct volume_damage damage = {};
    uint64_t copies = 0;
};
