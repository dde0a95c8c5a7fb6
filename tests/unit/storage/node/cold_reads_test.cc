extern "C" {
#include "storage/node/archive/cold_reads.h"

#include "storage/node/archive/cold_cache.h"
}

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <random>
#include <thread>
#include <vector>

namespace
{

constexpr uint32_t PACK_BYTES = 6 * COLD_BLOCK_BYTES + 1000;
constexpr uint32_t PAGE_BYTES = 4096;
constexpr uint64_t WAIT_MS = 60000;

uint8_t byte_at(const archive_name &pack, uint64_t offset)
{
    return static_cast<uint8_t>((pack.account.v * 37 + offset / PAGE_BYTES) % 251);
}

/* Has every pack. */
struct Bucket : bucket {
    Bucket() : bucket{}
    {
        get_range = [](bucket *b, bucket_range range, buf *out, buf *) {
            return static_cast<Bucket *>(b)->read(range, out);
        };
        cancel = [](bucket *b) { static_cast<Bucket *>(b)->stalls = false; };
    }
    err read(bucket_range range, buf *out) const
    {
        archive_name pack = {};
        EXPECT_TRUE(archive_object_parse(range.key, &pack));
        for (uint64_t ms = 0; stalls && ms < WAIT_MS; ms++) {
            std::this_thread::sleep_for(std::chrono::milliseconds(1));
        }
        buf_reset(out);
        for (size_t at = 0; at < range.bytes; at += PAGE_BYTES) {
            uint8_t page[PAGE_BYTES];
            memset(page, byte_at(pack, range.offset + at), sizeof(page));
            EXPECT_EQ(buf_append(out, page, std::min(sizeof(page), range.bytes - at)), OK);
        }
        return OK;
    }
    std::atomic<bool> stalls{false};
};

class ColdReads : public testing::Test
{
  protected:
    void SetUp() override
    {
        const archive_buckets buckets = {1, {&source}};
        ASSERT_EQ(cold_reads_open(&buckets, uint64_t{32} * COLD_BLOCK_BYTES, clock_system(), &reads), OK);
    }
    void TearDown() override
    {
        cold_reads_stop(reads);
        cold_reads_close(reads);
    }
    static void done(void *, void *request, err status)
    {
        const std::unique_ptr<std::promise<err>> promise(static_cast<std::promise<err> *>(request));
        promise->set_value(status);
    }
    std::future<err> fetch(const archive_range &range, uint64_t wait_ms = WAIT_MS)
    {
        auto *promise = new std::promise<err>;
        std::future<err> ended = promise->get_future();
        archive_reader r = cold_reads_reader(reads);
        r.missed = range;
        const cold_wait wait = {clock_mono_ms(clock_system()) + wait_ms, done, nullptr, promise};
        const err e = cold_reads_fetch(reads, &r, &wait);
        if (e != OK) {
            done(nullptr, promise, e);
        }
        return ended;
    }
    void expect_bytes(const archive_range &range)
    {
        const archive_reader r = cold_reads_reader(reads);
        buf got;
        buf_init(&got, PACK_BYTES);
        for (int tries = 0; tries < 100 && r.copy(r.ctx, &range, &got) == ERR_COLD; tries++) {
            buf_reset(&got);
            EXPECT_EQ(fetch(range).get(), OK);
        }
        EXPECT_EQ(got.len, range.bytes);
        for (size_t at = 0; at < got.len; at += PAGE_BYTES - 1) {
            EXPECT_EQ(buf_slice(&got).p[at], byte_at(range.pack, range.offset + at));
        }
        buf_fini(&got);
    }
    static archive_range range_of(uint64_t account, uint32_t offset = 0, uint32_t bytes = 1)
    {
        return {{{account}, {}}, PACK_BYTES, offset, std::min(bytes, PACK_BYTES - offset)};
    }
    Bucket source;
    cold_reads *reads = nullptr;
};

TEST_F(ColdReads, ReadersGetTheirOwnBytesFromACacheThatIsTooSmallForAll)
{
    std::vector<std::thread> readers(6);
    for (size_t seed = 0; seed < readers.size(); seed++) {
        readers[seed] = std::thread([this, seed] {
            std::mt19937 rng(seed);
            for (int i = 0; i < 30; i++) {
                const uint64_t account = 1 + rng() % 8;
                expect_bytes(range_of(account, static_cast<uint32_t>(rng() % PACK_BYTES), 300000));
            }
        });
    }
    for (std::thread &reader : readers) {
        reader.join();
    }
}

TEST_F(ColdReads, AWaitEndsAtItsDeadlineOrWhenTheNodeStops)
{
    source.stalls = true;
    std::future<err> patient = fetch(range_of(1));
    EXPECT_EQ(fetch(range_of(1), 1).get(), ERR_COLD);
    cold_reads_stop(reads);
    EXPECT_EQ(patient.get(), ERR_UNAVAILABLE);
    EXPECT_EQ(fetch(range_of(2)).get(), ERR_UNAVAILABLE);
}

TEST_F(ColdReads, AnAccountWithTooManyWaitsLeavesRoomForAnother)
{
    source.stalls = true;
    std::vector<std::future<err>> greedy(1000);
    for (std::future<err> &wait : greedy) {
        wait = fetch(range_of(1));
    }
    std::future<err> modest = fetch(range_of(2));
    source.stalls = false;
    EXPECT_EQ(greedy.front().get(), OK);
    EXPECT_EQ(greedy.back().get(), ERR_OVERLOAD);
    EXPECT_EQ(modest.get(), OK);
}

} // namespace
