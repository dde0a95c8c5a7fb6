/* kv_checked is a sorted map to its callers, whatever fails below it. */
extern "C" {
#include "replication/log/kv_checked.h"
}

#include <map>
#include <utility>

extern "C" {
#include "proto/base/kv_scope.h"
#include "proto/base/mem.h"
#include "proto/base/rng.h"
}

#include "../store_fixture.h"

namespace
{

using Map = std::map<std::string, std::string>;

/* The parameter: whether the rows have checksums. */
class KvChecked : public Store, public testing::WithParamInterface<bool>
{
  protected:
    void SetUp() override
    {
        Store::SetUp();
        disk = kv;
        ASSERT_EQ(kv_checked_open(disk, &kv), OK);
        if (GetParam()) {
            ASSERT_EQ(kv_checked_start(kv), OK);
        }
        ASSERT_EQ(kv_checked_is_complete(kv), GetParam());
        for (const Row &r : rows()) {
            model[r.key] = r.value;
        }
        rng_seeded_init(&rng, 1);
    }
    uint64_t below(uint64_t n)
    {
        return rng_below(&rng, n);
    }
    std::string any_key()
    {
        std::string key = under(static_cast<uint8_t>(1 + below(2)), "LQS"[below(3)]);
        for (uint64_t n = below(3); n > 0; n--) {
            key += "\0a\xff"[below(3)];
        }
        return key + (below(40) == 0 ? std::string(KV_KEY_BYTES_MAX - key.size(), 'k') : "");
    }
    std::string any_value()
    {
        std::string value(below(20) == 0 ? KV_CHUNK_BYTES : below(12), '\0');
        rng_fill(&rng, value.data(), value.size());
        return value;
    }
    /* Whether a cursor has arrived where the map has. Other errors are returned. */
    static enum err arrived(enum err e, const Map &m, Map::const_iterator at, const struct slice *pair)
    {
        if (e != OK && e != ERR_NOTFOUND) {
            return e;
        }
        EXPECT_EQ(e == OK, at != m.end());
        if (e == OK && at != m.end()) {
            EXPECT_EQ(string_of(pair[0]), at->first);
            EXPECT_EQ(string_of(pair[1]), at->second);
        }
        return OK;
    }
    enum err walk(struct kv_txn *t, Map *m)
    {
        struct slice pair[2];
        const std::string from = any_key();
        auto at = m->lower_bound(from);
        SCOPED_CURSOR(c);
        TRY(kv_cursor_open(t, &c));
        TRY(arrived(kv_cursor_seek(c, slice_of(from), &pair[0], &pair[1]), *m, at, pair));
        for (uint64_t steps = below(6); steps > 0; steps--) {
            const uint64_t what = below(4);
            if ((what == 0 || at == m->end()) && at != m->begin()) {
                TRY(arrived(kv_cursor_prev(c, &pair[0], &pair[1]), *m, --at, pair));
            } else if (at != m->end()) {
                const bool deletes = what == 1 && at->first[3] != 0; /* not the wrapper's own rows */
                TRY(deletes ? kv_cursor_del(c) : OK);
                at = deletes ? m->erase(at) : std::next(at);
                TRY(arrived(kv_cursor_next(c, &pair[0], &pair[1]), *m, at, pair));
            }
        }
        return OK;
    }
    enum err reserve(struct kv_txn *t, const std::string &key, const std::string &value)
    {
        uint8_t *p;
        struct slice pair[2];
        SCOPED_CURSOR(c);
        if (below(2) == 0) {
            TRY(kv_reserve(t, slice_of(key), value.size(), &p));
        } else {
            TRY(kv_cursor_open(t, &c));
            enum err e = kv_cursor_seek(c, slice_of(key), &pair[0], &pair[1]);
            TRY(e == ERR_NOTFOUND ? OK : e);
            TRY(kv_cursor_reserve(c, slice_of(key), value.size(), &p));
        }
        std::copy(value.begin(), value.end(), p);
        return OK;
    }
    enum err step(struct kv_txn *t, Map *m)
    {
        const std::string key = any_key();
        const std::string value = any_value();
        struct slice pair[2] = {slice_of(key), {}};
        const uint64_t what = below(5);
        if (what == 0) {
            return arrived(kv_get(t, slice_of(key), &pair[1]), *m, m->find(key), pair);
        }
        if (what == 1) {
            return walk(t, m);
        }
        if (what == 2) {
            const enum err absent = m->erase(key) == 0 ? ERR_NOTFOUND : OK;
            const enum err e = kv_del(t, slice_of(key));
            EXPECT_TRUE(e == absent || e == ERR_FULL || e == ERR_NOMEM) << e;
            return e == absent ? OK : e;
        }
        (*m)[key] = value;
        return what == 3 ? kv_put(t, slice_of(key), slice_of(value)) : reserve(t, key, value);
    }
    /* last: what follows the steps. The model takes the changes if they are committed. */
    enum err transaction(enum err last = OK)
    {
        Map next = model;
        TRY(write([&](struct kv_txn *t) {
            for (int i = 0; i < 12; i++) {
                TRY(step(t, &next));
            }
            return last;
        }));
        model = next;
        return OK;
    }
    void expect_as_the_model()
    {
        Map all;
        for (const Row &r : rows()) {
            all[r.key] = r.value;
        }
        ASSERT_TRUE(all == model);
        auto found = [](void *, struct slice key) { ADD_FAILURE() << "damaged: " << string_of(key); };
        ASSERT_EQ(kv_checked_verify(kv, found, nullptr), OK);
    }

    struct kv *disk = nullptr;
    Map model;
    struct rng rng;
};

TEST_P(KvChecked, IsASortedMapUnderRandomTransactions)
{
    for (int i = 0; i < 500 && !HasFailure(); i++) {
        const enum err last = below(5) == 0 ? ERR_STALE : OK;
        ASSERT_EQ(transaction(last), last);
        if (below(20) == 0) {
            kv_checked_free(kv);
            ASSERT_EQ(kv_checked_open(disk, &kv), OK);
        }
        expect_as_the_model();
    }
}

TEST_P(KvChecked, ChangesNothingWhenTheNthAllocationOrWriteFails)
{
    int failed = 0;
    for (uint64_t round = 0; round < 600 && !HasFailure(); round++) {
        const uint64_t nth = 1 + round / 2 % 30;
        const bool of_memory = round % 2 == 0;
        mem_fail_nth(of_memory ? nth : 0);
        kv_mem_faults(disk)->put_full_nth = of_memory ? 0 : nth;
        const enum err e = transaction();
        mem_fail_nth(0);
        kv_mem_faults(disk)->put_full_nth = 0;
        EXPECT_TRUE(e == OK || e == (of_memory ? ERR_NOMEM : ERR_FULL)) << e;
        failed += e != OK;
        expect_as_the_model();
    }
    EXPECT_GT(failed, 100);
}

INSTANTIATE_TEST_SUITE_P(WithAndWithoutChecksums, KvChecked, testing::Bool());

class KvDamaged : public KvChecked
{
};

TEST_P(KvDamaged, ATransactionThatHasMetDamageCannotBeCommitted)
{
    const std::string key = under(1, 'S') + "row";
    put(key, "value");
    struct kv *checked = std::exchange(kv, disk);
    put(key, "V" + rows(key).at(0).value.substr(1));
    kv = checked;
    EXPECT_EQ(write([&](struct kv_txn *t) {
                  struct slice v;
                  EXPECT_EQ(kv_put(t, slice_of(under(2, 'S')), slice_of("other")), OK);
                  EXPECT_EQ(kv_get(t, slice_of(key), &v), ERR_CORRUPT);
                  return OK;
              }),
              ERR_CORRUPT);
    std::vector<std::string> found;
    auto note = [](void *ctx, struct slice k) { static_cast<decltype(found) *>(ctx)->push_back(string_of(k)); };
    EXPECT_EQ(kv_checked_verify(kv, note, &found), OK);
    EXPECT_EQ(found, std::vector<std::string>{key});
}

TEST_P(KvDamaged, DamageThatTheWrappedStoreReportsIsNotedOnce)
{
    const std::string key = under(1, 'S') + "row";
    const auto count = [](void *ctx) { ++*static_cast<int *>(ctx); };
    int notes = 0;
    put(key, "value");
    kv_checked_on_damage(kv, count, &notes);
    for (int i = 0; i < 2; i++) {
        struct slice value;
        SCOPED_TXN(t);
        ASSERT_EQ(kv_begin(kv, false, &t), OK);
        kv_mem_faults(disk)->get_corrupt_nth = 1;
        EXPECT_EQ(kv_get(t, slice_of(key), &value), ERR_CORRUPT);
        EXPECT_EQ(notes, 1);
    }
}

TEST_P(KvDamaged, ADamagedRowBehindAPrefixOnlyEndsItsWalk)
{
    const std::string prefix = under(1, 'S') + "a";
    const std::string behind = under(1, 'S') + "b";
    put(prefix + "1", "value");
    put(behind, "value");
    struct kv *checked = std::exchange(kv, disk);
    put(behind, "XYZ" + rows(behind).at(0).value.substr(3));
    kv = checked;
    struct slice pair[2];
    SCOPED_TXN(t);
    SCOPED_CURSOR(c);
    ASSERT_EQ(kv_begin(kv, false, &t), OK);
    ASSERT_EQ(kv_cursor_open(t, &c), OK);
    ASSERT_EQ(kv_cursor_seek(c, slice_of(prefix), &pair[0], &pair[1]), OK);
    EXPECT_EQ(kv_cursor_next(c, &pair[0], &pair[1]), ERR_CORRUPT);
    kv_cursor_within(c, slice_of(prefix));
    ASSERT_EQ(kv_cursor_seek(c, slice_of(prefix), &pair[0], &pair[1]), OK);
    ASSERT_EQ(kv_cursor_next(c, &pair[0], &pair[1]), OK);
    EXPECT_EQ(string_of(pair[0]) + string_of(pair[1]), behind);
}

INSTANTIATE_TEST_SUITE_P(WithChecksums, KvDamaged, testing::Values(true));

} // namespace
