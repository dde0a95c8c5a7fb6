extern "C" {
#include "storage/apply/restoring.h"
}

#include "tests/unit/storage/search/search_fixture.h"

using namespace search_test;

namespace
{

constexpr size_t kBytesMax = 64 * 1024;

class SearchCache : public RunBox
{
  protected:
    void SetUp() override
    {
        RunBox::SetUp();
        use_cache(kBytesMax);
    }

    search_cache_cursor cursor(uint64_t account)
    {
        search_cache_cursor c = {};
        c.cache = cache.get();
        c.key.account = account;
        return c;
    }

    static std::string get(search_cache_cursor *c, uint64_t email)
    {
        struct slice v;
        return search_cache_get(c, email, &v) ? std::string(reinterpret_cast<const char *>(v.p), v.n) : "none";
    }

    static void put(search_cache_cursor *c, uint64_t email, const std::string &value)
    {
        search_cache_put(c, email, slice_make(value.data(), value.size()));
    }

    template <class F> void change(F fn)
    {
        struct store store;
        ASSERT_EQ(OK, kv_begin(s.kv, true, &store.t));
        memcpy(store.prefix, s.prefix, sizeof(store.prefix));
        fn(&store);
        ASSERT_EQ(OK, kv_commit(store.t));
    }

    /* Flips a bit of the first email's row, so many bytes before its end; 0: at its start. */
    void damage(size_t from_end)
    {
        change([&](struct store *store) {
            struct key k;
            struct slice v;
            key_account(&k, store, {kAccount}, ACCOUNT_EMAILS);
            key_u64(&k, 1);
            ASSERT_EQ(OK, store_get(store, &k, &v));
            std::string row(reinterpret_cast<const char *>(v.p), v.n);
            row[(row.size() - from_end) % row.size()] ^= 0x10;
            ASSERT_EQ(OK, store_put(store, &k, slice_make(row.data(), row.size())));
        });
    }

    /* The method's status, with the cache. */
    enum err status(const Key &k, uint64_t term)
    {
        Packed p(k);
        Pb__ReadSearch q = PB__READ_SEARCH__INIT;
        q.account = kAccount;
        q.mailbox = inbox;
        q.key = p.root;
        std::string bytes = packed(&q.base);
        packed_mail::Buffer meta;
        packed_mail::Buffer attach;
        struct read_context rc = {};
        arena_init(&arena, 1 << 20);
        EXPECT_EQ(OK, kv_begin(s.kv, false, &rc.txn));
        memcpy(rc.prefix, s.prefix, sizeof(rc.prefix));
        rc.shard = s.shard;
        rc.term = term;
        rc.deadline_ms = 60000;
        rc.arena = &arena;
        rc.searched = cache.get();
        enum err e = storage_method_run(&rc, METHOD_SEARCH, packed_mail::view(bytes), &meta.b, &attach.b);
        kv_abort(rc.txn);
        arena_fini(&arena);
        return e;
    }

    const std::string kMail = "From: Ann <ann@example.org>\r\nDate: 2 Jan 1970 00:30 +0100\r\n\r\nx\r\n";
    const Key kSent = range(OP(SENT), 86400, 2 * 86400);
    const Key kFrom = named(OP(ADDRESS), "from", "ann");
};

TEST_F(SearchCache, the_blocks_that_were_unused_for_longest_make_room)
{
    search_cache_cursor often = cursor(1);
    search_cache_cursor once = cursor(2);
    put(&often, 7, "kept");
    for (uint64_t email = 0; email < 5000; email++) {
        put(&once, email, std::string(100, 'x') + std::to_string(email));
        ASSERT_EQ("kept", get(&often, 7));
        search_cache_release(&often);
        ASSERT_LE(search_cache_bytes(cache.get()), kBytesMax);
    }
    EXPECT_GT(search_cache_bytes(cache.get()), kBytesMax * 3 / 4);
    EXPECT_EQ("none", get(&once, 7));
    EXPECT_EQ(std::string(100, 'x') + "4700", get(&once, 4700));
    search_cache_release(&once);
}

TEST_F(SearchCache, a_block_takes_the_longest_values_and_no_longer_one)
{
    search_cache_cursor c = cursor(1);
    auto value = [](uint64_t email) { return std::string(SEARCH_CACHE_VALUE_BYTES_MAX, static_cast<char>(email)); };
    put(&c, 0, value(0) + "x");
    EXPECT_EQ("none", get(&c, 0));
    for (uint64_t n = 0; n < 128; n++) {
        put(&c, n % 64, value(n));
    }
    for (uint64_t email = 0; email < 64; email++) {
        EXPECT_EQ(value(email), get(&c, email));
    }
    search_cache_release(&c);
}

TEST_F(SearchCache, of_two_cursors_at_one_block_the_first_that_leaves_counts)
{
    search_cache_cursor a = cursor(1);
    search_cache_cursor b = cursor(1);
    put(&a, 1, "a");
    put(&b, 2, "b");
    search_cache_release(&a);
    size_t bytes = search_cache_bytes(cache.get());
    search_cache_release(&b);
    EXPECT_EQ(bytes, search_cache_bytes(cache.get()));
    EXPECT_EQ("a", get(&b, 1));
    search_cache_release(&b);
}

TEST_F(SearchCache, a_second_search_reads_no_record_until_the_term_changes_or_the_shard_is_restored)
{
    add(kMail);
    for (const Key &k : {kSent, kFrom}) {
        ASSERT_EQ(OK, status(k, 1));
    }
    damage(0);
    const Key others = all_of({range(OP(SENT), 0, 86401 + 1800), none_of(named(OP(ADDRESS), "FROM", "bob"))});
    EXPECT_EQ(OK, status(others, 1));
    EXPECT_EQ(ERR_CORRUPT, status(named(OP(HEADER), "from", "ann"), 1));
    EXPECT_EQ(ERR_CORRUPT, status(others, 2));
    change([](struct store *store) {
        struct restoring_row row = {};
        row.version = ROW_VERSION;
        row.phase = RESTORING_OPEN;
        row.attempt = 1;
        ASSERT_EQ(OK, restoring_put(store, &row));
    });
    EXPECT_EQ(OK, status(flags(0, 0), 1));
    EXPECT_EQ(ERR_CORRUPT, status(others, 1));
}

TEST_F(SearchCache, a_first_search_for_a_date_decodes_no_section_of_the_record)
{
    s.level = LEVEL_PACKED;
    s.packs = PACKED_RECORD;
    add(kMail);
    damage(5);
    EXPECT_EQ((Uids{1}), run(kSent).uids);
    EXPECT_EQ(OK, run(all_of({none_of(kSent), text(OP(BODY), "x")})).status);
    EXPECT_EQ(ERR_CORRUPT, run(kFrom).status);
}

TEST_F(SearchCache, repeated_empty_missing_and_long_fields_give_the_same_answers_again)
{
    add("Subject: one\r\nSubject: two\r\n\r\nx");
    add("Subject:\r\n\r\nx");
    add("To: one <a@example.org>\r\n\r\nx");
    add("Subject: one\r\nSubject: " + std::string(SEARCH_CACHE_VALUE_BYTES_MAX, 'a') + " two\r\n\r\nx");
    const std::vector<std::pair<Key, Uids>> cases = {
        {named(OP(HEADER), "subject", ""), {1, 2, 4}}, {named(OP(HEADER), "subject", "two"), {1, 4}},
        {named(OP(HEADER), "subject", "onetwo"), {}},  {named(OP(HEADER), "subject", "one two"), {}},
        {named(OP(HEADER), "subject", "one\xff"), {}}, {named(OP(HEADER), "to", "one a@"), {}},
        {named(OP(ADDRESS), "to", "one a@"), {3}},     {range(OP(SENT), INT64_MIN, INT64_MAX), {}},
    };
    for (int round = 0; round < 2; round++) {
        for (const auto &[k, wanted] : cases) {
            EXPECT_EQ(wanted, run(k).uids) << k.name << " " << k.text;
        }
    }
}

TEST_F(SearchCache, a_failed_allocation_leaves_no_wrong_value)
{
    add(kMail);
    add("From: bob@example.org\r\n\r\nx");
    const Key k = any_of({kSent, kFrom});
    Limits l;
    do {
        use_cache(kBytesMax);
        l.fail_nth++;
        Found f = run(k, 0, l);
        EXPECT_TRUE(f.status == ERR_NOMEM || (f.status == OK && f.uids == Uids{1})) << l.fail_nth;
        if (!fired) {
            break;
        }
        EXPECT_EQ((Uids{1}), run(k).uids);
    } while (l.fail_nth < 100);
    EXPECT_GT(l.fail_nth, 5u);
    EXPECT_LT(l.fail_nth, 100u);
}

} // namespace
