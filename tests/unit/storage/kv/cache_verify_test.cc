/* The cache finds damage in its open file before LMDB copies it. */
#include <algorithm>
#include <fstream>
#include <random>

extern "C" {
#include "proto/base/kv_scope.h"
#include "storage/kv/kv_pages.h"
}

#include "kv_fixture.h"
#include "page_file.h"
#include "tests/support/thorough.hh"

namespace
{

constexpr uint64_t ROWS = 1000;

/* Long keys make a deep tree of few rows. */
std::string key_of(uint64_t row)
{
    return std::to_string(100000 + row) + std::string(394, 'k');
}

enum err row_put(struct kv_txn *t, uint64_t row)
{
    return kv_put(t, str(key_of(row)), str(std::string(row % 16 == 0 ? KV_CHUNK_BYTES : row % 5 * 40, 'v')));
}

enum err range_del(struct kv_txn *t, uint64_t from, uint64_t rows)
{
    struct kv_cursor *c;
    struct slice k;
    struct slice v;
    TRY(kv_cursor_open(t, &c));
    enum err e = kv_cursor_seek(c, str(key_of(from)), &k, &v);
    for (; e == OK && rows > 0; rows--) {
        e = kv_cursor_del(c);
        if (e == OK) {
            e = kv_cursor_next(c, &k, &v);
        }
    }
    kv_cursor_close(c);
    return e;
}

/* Puts, single deletes, and ranges that are deleted upwards or downwards, all near one row. */
enum err changes_make(struct kv_txn *t, uint64_t seed)
{
    std::mt19937_64 random(seed);
    const uint64_t around = 100 + random() % (ROWS - 200);
    for (uint64_t changes = 1 + random() % 6; changes > 0; changes--) {
        const uint64_t row = around + random() % 60;
        const uint64_t kind = random() % 4;
        const uint64_t rows = kind < 2 ? 1 + random() % 60 : 1;
        enum err e = kind == 0 ? range_del(t, row, rows) : OK;
        for (uint64_t i = 0; i < rows && kind != 0 && (e == OK || e == ERR_NOTFOUND); i++) {
            e = kind == 3 ? row_put(t, row) : kv_del(t, str(key_of(row - i)));
        }
        if (e != ERR_NOTFOUND) {
            TRY(e);
        }
    }
    return OK;
}

class CacheVerify : public testing::Test
{
  protected:
    /* A reader keeps freed pages from being used again, so the free list gets several leaves. */
    void SetUp() override
    {
        struct kv_txn *t;
        struct kv_txn *reader;
        ASSERT_EQ(open_cache(dir.file(), &kv), OK);
        ASSERT_EQ(kv_begin(kv, true, &t), OK);
        for (uint64_t i = 0; i < ROWS; i++) {
            ASSERT_EQ(row_put(t, i * 37 % ROWS), OK);
        }
        ASSERT_EQ(kv_commit(t), OK);
        ASSERT_EQ(kv_begin(kv, false, &reader), OK);
        for (uint64_t i = 0; i < 100; i++) {
            put(kv, key_of(i * 7), "");
        }
        kv_abort(reader);
        keep();
        ASSERT_GE(PageFile(dir.file()).depth(PageFile::ROWS), 4u);
        ASSERT_GE(PageFile(dir.file()).depth(PageFile::FREE_LIST), 2u);
    }
    void TearDown() override
    {
        kv_close(kv);
    }
    void keep()
    {
        std::filesystem::copy_file(dir.file(), dir.path + "/kept", std::filesystem::copy_options::overwrite_existing);
    }
    void go_back()
    {
        kv_close(kv);
        std::filesystem::remove(dir.file());
        std::filesystem::copy_file(dir.path + "/kept", dir.file());
        ASSERT_EQ(open_cache(dir.file(), &kv), OK);
    }
    enum err transact(uint64_t seed)
    {
        struct kv_txn *t;
        TRY(kv_begin(kv, true, &t));
        enum err e = changes_make(t, seed);
        if (e != OK) {
            kv_abort(t);
            return e;
        }
        return kv_commit(t);
    }
    /* The pages that LMDB copies, merges or frees in that transaction. */
    std::vector<uint64_t> pages_changed_by(uint64_t seed)
    {
        std::vector<uint64_t> changed;
        go_back();
        const std::set<uint64_t> before = PageFile(dir.file()).pages_in_use();
        EXPECT_EQ(transact(seed), OK);
        const std::set<uint64_t> after = PageFile(dir.file()).pages_in_use();
        std::set_difference(before.begin(), before.end(), after.begin(), after.end(), std::back_inserter(changed));
        return changed;
    }

    QuickDir dir;
    struct kv *kv = nullptr;
};

/* One bit of the page's number, flags or bounds, of a node's offset, or of a key's size. */
void flip_in_heads(const PageFile &file, uint64_t page, std::mt19937_64 &random)
{
    const uint64_t place = random() % (file.kind(page) == PageFile::OVERFLOW ? 2 : 4);
    if (place < 2) {
        file.flip(page * PAGE + 10 * place, random() % 48);
    } else if (place == 2) {
        file.flip(page * PAGE + 16, random() % (16 * file.nodes(page)));
    } else {
        file.flip(file.node(page, random() % file.nodes(page)) + 6, random() % 16);
    }
}

TEST_F(CacheVerify, AWrongBitInAnyPageThatATransactionChangesIsFound)
{
    std::mt19937_64 random(1);
    for (uint64_t seed = 0; seed < short_or_thorough(4u, 16u); seed++) {
        for (uint64_t page : pages_changed_by(seed)) {
            go_back();
            flip_in_heads(PageFile(dir.file()), page, random);
            ASSERT_EQ(kv_cache_broken(kv), nullptr);
            ASSERT_EQ(transact(seed), ERR_CORRUPT) << "seed " << seed << ", page " << page;
            ASSERT_NE(kv_cache_broken(kv), nullptr);
        }
        go_back();
        ASSERT_EQ(transact(seed), OK);
        keep();
    }
}

/* Some of these bits are harmless, or lead to pages that the transaction does not use. */
TEST_F(CacheVerify, WrongBitsInNodesAreSurvived)
{
    std::mt19937_64 random(2);
    int found = 0;
    for (uint64_t seed = 0; seed < 8; seed++) {
        for (uint64_t page : pages_changed_by(seed)) {
            go_back();
            PageFile file(dir.file());
            if (file.kind(page) != PageFile::OVERFLOW) {
                const uint64_t node = file.node(page, random() % file.nodes(page));
                file.flip(random() % 4 == 0 ? file.behind_key(node) : node, random() % 64);
            }
            enum err e = transact(seed);
            ASSERT_TRUE(e == OK || e == ERR_CORRUPT) << err_name(e);
            found += e == ERR_CORRUPT;
        }
    }
    EXPECT_GT(found, 30);
}

TEST_F(CacheVerify, AFreeListThatIsTooLongOrNamesAPageInUseIsFound)
{
    for (bool count : {true, false}) {
        go_back();
        PageFile file(dir.file());
        const uint64_t list = file.value(file.node(file.child(file.root(PageFile::FREE_LIST), 0), 0));
        const uint64_t root = file.root(PageFile::ROWS);
        ASSERT_GT(root, file.number_at(list + 16, 8)); /* the numbers still descend */
        const uint64_t wrong = count ? uint64_t{1} << 32 : file.number_at(list + 8, 8) ^ root;
        for (uint64_t bit = 0; bit < 64; bit++) {
            if ((wrong >> bit & 1) != 0) {
                file.flip(count ? list : list + 8, bit);
            }
        }
        EXPECT_EQ(transact(1), ERR_CORRUPT);
    }
}

TEST_F(CacheVerify, AWrongBitInAMetaPageIsFound)
{
    PageFile file(dir.file());
    file.flip(file.meta() + 136, 3); /* the last page */
    EXPECT_EQ(transact(1), ERR_CORRUPT);
}

TEST_F(CacheVerify, AScanDoesNotGoBackwards)
{
    struct kv_txn *t;
    struct kv_cursor *c;
    struct slice k;
    struct slice v;
    PageFile file(dir.file());
    uint64_t leaf = file.root(PageFile::ROWS);
    while (file.kind(leaf) == PageFile::BRANCH) {
        leaf = file.child(leaf, 0);
    }
    file.flip(file.node(leaf, 1) + 8, 0);
    ASSERT_EQ(kv_begin(kv, false, &t), OK);
    ASSERT_EQ(kv_cursor_open(t, &c), OK);
    EXPECT_EQ(kv_cursor_next(c, &k, &v), OK);
    EXPECT_EQ(kv_cursor_next(c, &k, &v), ERR_CORRUPT);
    kv_cursor_close(c);
    kv_abort(t);
}

TEST_F(CacheVerify, ASoundFileIsNeverCalledDamaged)
{
    for (uint64_t seed = 0; seed < 300; seed++) {
        ASSERT_EQ(transact(seed), OK) << seed;
        if (seed % 10 == 0) {
            struct kv_txn *t;
            ASSERT_EQ(kv_begin(kv, true, &t), OK);
            ASSERT_EQ(kv_put(t, str("large"), str(std::string(seed * 10000, 'v'))), OK);
            ASSERT_EQ(kv_put(t, str("large"), str(std::string(5000, 'v'))), OK);
            for (uint64_t row = seed % 3; row < ROWS; row += 3) {
                ASSERT_EQ(row_put(t, row), OK);
            }
            ASSERT_EQ(kv_commit(t), OK);
        }
    }
    struct kv_pages_config config = {};
    struct kv_pages_totals totals = {};
    SCOPED_BUF(why, 1000);
    ASSERT_EQ(kv_pages_verify(dir.file().c_str(), &config, &totals, &why), OK);
    EXPECT_EQ(totals.findings, 0u);
}

/* The file is too large to be verified when it is opened. */
class LargeCache : public CacheVerify
{
  protected:
    void SetUp() override
    {
        CacheVerify::SetUp();
        std::filesystem::resize_file(dir.path + "/kept", 16 << 20);
        go_back();
    }
    /* Closes the store, lets `change` alter its file, and opens it again. */
    template <typename F> enum err reopen_after(F change, uint64_t map_bytes = 1 << 30)
    {
        if (kv != nullptr) {
            kv_close(kv);
        }
        kv = nullptr;
        change(PageFile(dir.file()));
        return open_cache(dir.file(), &kv, map_bytes);
    }
    enum err get_all()
    {
        SCOPED_TXN(t);
        struct slice v;
        TRY(kv_begin(kv, false, &t));
        for (uint64_t row = 0; row < ROWS; row++) {
            TRY(kv_get(t, str(key_of(row)), &v));
        }
        return OK;
    }
    /* Deletes and then adds rows of one page each, as the text index does. */
    enum err chunks_change(uint64_t first, uint64_t deletes, uint64_t puts)
    {
        SCOPED_TXN(t);
        TRY(kv_begin(kv, true, &t));
        for (uint64_t i = 0; i < deletes; i++) {
            TRY(kv_del(t, str("chunk" + std::to_string(100000 + first + i))));
        }
        for (uint64_t i = 0; i < puts; i++) {
            TRY(kv_put(t, str("chunk" + std::to_string(100000 + first + i)), str(std::string(KV_CHUNK_BYTES, 'v'))));
        }
        return kv_commit(kv_txn_take(&t));
    }
    void TearDown() override
    {
        if (kv != nullptr) {
            kv_close(kv);
        }
    }
};

uint64_t process_figure(const char *file, const std::string &name)
{
    std::ifstream in(std::string("/proc/self/") + file);
    std::string word;
    uint64_t value = 0;
    while (in >> word && word != name) {
    }
    EXPECT_TRUE(in >> value) << name;
    return value;
}

TEST_F(LargeCache, OpeningReadsNoTree)
{
    const uint64_t before = process_figure("io", "rchar:");
    ASSERT_EQ(reopen_after([](const PageFile &) {}), OK);
    EXPECT_LT(process_figure("io", "rchar:") - before, 4 * PAGE);
    EXPECT_EQ(get_all(), OK);
}

TEST_F(LargeCache, AReaderFindsAWrongBitInAnyPageThatItUses)
{
    std::mt19937_64 random(3);
    std::vector<uint64_t> pages = {PageFile(dir.file()).root(PageFile::ROWS)};
    for (uint64_t level = 1; level < PageFile(dir.file()).depth(PageFile::ROWS); level++) {
        pages.push_back(PageFile(dir.file()).child(pages.back(), 1));
    }
    for (uint64_t page : pages) {
        for (uint64_t at : {0, 14}) { /* LMDB's readers ignore a page's number, and where its nodes begin. */
            const uint64_t bit = 1 + random() % 8;
            ASSERT_EQ(reopen_after([&](const PageFile &file) { file.flip(page * PAGE + at, bit); }), OK);
            EXPECT_EQ(get_all(), ERR_CORRUPT) << "page " << page << ", byte " << at;
            EXPECT_NE(kv_cache_broken(kv), nullptr);
            ASSERT_EQ(reopen_after([&](const PageFile &file) { file.flip(page * PAGE + at, bit); }), OK);
        }
    }
    EXPECT_EQ(get_all(), OK);
}

TEST_F(LargeCache, AnyWrongBitInAMetaPageOfAClosedFileIsSurvived)
{
    int refused = 0;
    std::filesystem::resize_file(dir.path + "/kept", 2 << 20);
    for (uint64_t bit = 0; bit < 152 * 8; bit += short_or_thorough(7u, 1u)) {
        enum err e = reopen_after([&](const PageFile &file) {
            std::filesystem::copy_file(dir.path + "/kept", dir.file(),
                                       std::filesystem::copy_options::overwrite_existing);
            file.flip(file.meta(), bit);
        });
        refused += e != OK || get_all() != OK || transact(bit) != OK;
    }
    EXPECT_GT(refused, 50);
}

TEST_F(LargeCache, AFileThatWasCutIsRefused)
{
    ASSERT_EQ(chunks_change(0, 0, 1000), OK);
    EXPECT_EQ(reopen_after([&](const PageFile &) { std::filesystem::resize_file(dir.file(), 3 << 20); }), ERR_CORRUPT);
}

#ifdef PB_SANITIZE_address
extern "C" size_t __sanitizer_get_current_allocated_bytes();
#endif

/* The sanitizer maps 11 MiB whenever the checkpoint thread starts to run, so only its heap is counted. */
uint64_t memory_kib()
{
#ifdef PB_SANITIZE_address
    return __sanitizer_get_current_allocated_bytes() / 1024;
#else
    return process_figure("status", "VmSize:");
#endif
}

TEST_F(LargeCache, ATransactionTakesNoMoreMemoryInATerabyte)
{
    constexpr uint64_t TERABYTE = uint64_t{1} << 40;
    const auto enlarge = [&](const PageFile &file) {
        file.flip(136, 28); /* Both meta pages get 2^28 more pages. */
        file.flip(PAGE + 136, 28);
        std::filesystem::resize_file(dir.file(), TERABYTE + (16 << 20));
    };
    ASSERT_EQ(reopen_after(enlarge, 2 * TERABYTE), OK);
    SCOPED_TXN(t);
    const uint64_t before_kib = memory_kib();
    ASSERT_EQ(kv_begin(kv, true, &t), OK);
    ASSERT_EQ(changes_make(t, 1), OK);
    EXPECT_LT(memory_kib(), before_kib + 8192);
    EXPECT_EQ(kv_commit(kv_txn_take(&t)), OK);
}

/* A transaction that read the whole free list would find the damage in its last row. */
TEST_F(LargeCache, ATransactionReadsOnlyTheStartOfALongFreeList)
{
    constexpr uint64_t CHUNKS = 12000;
    for (uint64_t first = 0; first < CHUNKS; first += 1000) {
        ASSERT_EQ(chunks_change(first, 0, 1000), OK);
    }
    for (uint64_t first = KV_CACHE_DELETES_MAX; first < CHUNKS; first += KV_CACHE_DELETES_MAX) {
        ASSERT_EQ(chunks_change(first, KV_CACHE_DELETES_MAX, 0), OK);
    }
    PageFile file(dir.file());
    uint64_t leaf = file.root(PageFile::FREE_LIST);
    while (file.kind(leaf) == PageFile::BRANCH) {
        leaf = file.child(leaf, file.nodes(leaf) - 1);
    }
    file.flip(file.value(file.node(leaf, file.nodes(leaf) - 1)), 40);
    EXPECT_EQ(chunks_change(0, KV_CACHE_DELETES_MAX, KV_CACHE_DELETES_MAX), OK);
    EXPECT_EQ(chunks_change(KV_CACHE_DELETES_MAX, 0, 1000), ERR_CORRUPT);
}

TEST_F(LargeCache, FreePagesDoNotCountAsUsed)
{
    struct kv_stat full;
    struct kv_stat emptied;
    ASSERT_EQ(chunks_change(0, 0, 200), OK);
    kv_stat(kv, &full);
    ASSERT_EQ(chunks_change(0, 200, 0), OK);
    kv_stat(kv, &emptied);
    EXPECT_NEAR(static_cast<double>(full.used_bytes - emptied.used_bytes), 200 * PAGE, 10 * PAGE);
    EXPECT_EQ(full.file_bytes, emptied.file_bytes);
}

} // namespace
