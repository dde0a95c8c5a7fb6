/* A mailbox with a full-text index beside it. */
#pragma once

#include <random>

extern "C" {
#include "storage/text/indexing/text_index.h"
#include "storage/text/text_query.h"
}

#include "tests/unit/storage/search/search_fixture.h"

namespace text_test
{

using namespace search_test;
using Rows = std::map<std::string, std::string>;

inline struct slice view(const std::string &s)
{
    return slice_make(s.data(), s.size());
}

inline std::string string_of(struct slice s)
{
    return s.n == 0 ? "" : std::string(reinterpret_cast<const char *>(s.p), s.n);
}

inline std::string random_text(std::mt19937_64 &rnd, const std::string &alphabet, size_t n)
{
    std::string s;
    while (s.size() < n) {
        s += alphabet[rnd() % alphabet.size()];
    }
    return s;
}

constexpr char kBase64[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/* A header field with as many lines of base64. */
inline std::string signature(std::mt19937_64 &rnd, int lines)
{
    std::string s = "ARC-Seal: b=";
    for (int i = 0; i < lines; i++) {
        s += "\r\n " + random_text(rnd, kBase64, 72);
    }
    return s + "\r\n";
}

/* A read transaction for the length of a scope. */
struct Snapshot {
    struct store store;
    explicit Snapshot(Shard &s)
    {
        EXPECT_EQ(OK, kv_begin(s.kv, false, &store.t));
        memcpy(store.prefix, s.prefix, sizeof(store.prefix));
    }
    ~Snapshot()
    {
        kv_abort(store.t);
    }
    Snapshot(const Snapshot &) = delete;
    const struct store *get() const
    {
        return &store;
    }
};

class Indexed : public Box
{
  protected:
    void SetUp() override
    {
        Box::SetUp();
        ASSERT_EQ(OK, kv_mem_new(&index));
    }

    void TearDown() override
    {
        kv_close(index);
    }

    /* Commits and frees a change, if there is one. */
    bool finish(struct text_change *c)
    {
        if (c != nullptr) {
            struct text_change_info info = text_change_info(c);
            done.emails_read += info.emails_read;
            done.unsound += info.unsound;
            done.bytes += info.bytes;
            EXPECT_EQ(OK, text_index_commit(index, c));
        }
        text_change_free(c);
        return c != nullptr;
    }

    bool step(Shard &of)
    {
        struct text_change *c = nullptr;
        EXPECT_EQ(OK, text_index_step(index, Snapshot(of).get(), {kAccount}, &limits, &c));
        return finish(c);
    }

    void catch_up(Shard &of)
    {
        for (int i = 0; step(of); i++) {
            ASSERT_LT(i, 10000);
        }
    }

    /* Returns the number of changes. */
    int check(Shard &of, bool erase = false)
    {
        int changes = 0;
        for (uint64_t from = 1; from != 0 && !HasFailure();) {
            struct text_change *c = nullptr;
            EXPECT_EQ(OK, text_index_check(index, Snapshot(of).get(), {kAccount}, erase, &from, &c));
            changes += finish(c) ? 1 : 0;
        }
        return changes;
    }

    struct text_status status()
    {
        struct text_status st = {};
        EXPECT_EQ(OK, text_index_status(index, Snapshot(s).get(), {kAccount}, &st));
        return st;
    }

    /* Through the method, with the index. `use` is what the search told. */
    Uids found(const Key &k)
    {
        use = {index, 0, 0, false};
        s.text = &use;
        Uids r = hits(k);
        s.text = nullptr;
        return r;
    }

    /* The same for INBOX of another shard. */
    Uids found_in(Shard &other, const Key &k)
    {
        std::swap(s.kv, other.kv);
        Uids r = found(k);
        std::swap(s.kv, other.kv);
        return r;
    }

    Rows rows()
    {
        Rows r;
        for (const auto &[key, value] : Shard(1, 7, index).rows(slice_make(s.prefix, 1))) {
            r[std::string(1, static_cast<char>(s.prefix[0])) + key] = value;
        }
        return r;
    }

    /* Without a value the row is deleted. */
    static void set_row(struct kv *kv, const std::string &key, const std::string *value)
    {
        struct kv_txn *t = nullptr;
        ASSERT_EQ(OK, kv_begin(kv, true, &t));
        EXPECT_EQ(OK, value == nullptr ? kv_del(t, view(key)) : kv_put(t, view(key), view(*value)));
        EXPECT_EQ(OK, kv_commit(t));
    }

    struct kv *index = nullptr;
    struct text_limits limits = {1, 1, 0, nullptr, 0};
    struct text_use use = {};
    struct text_change_info done = {}; /* the sum of all changes */
    std::mt19937_64 rnd{7};
};

} // namespace text_test
