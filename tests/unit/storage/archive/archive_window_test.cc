/* How much a window reads ahead. Providers charge for each request and for each byte. */
#include <gtest/gtest.h>

extern "C" {
#include "proto/base/scope.h"
#include "storage/archive/archive_window.h"
}

TEST(ArchiveWindow, sequential_reads_double_the_request_up_to_a_limit_and_a_jump_resets_it)
{
    static size_t requested_bytes;
    bucket recorder = {};
    recorder.get_range = [](bucket *, bucket_range range, buf *, buf *) {
        requested_bytes = range.bytes;
        return OK;
    };
    const archive_buckets buckets = {1, {&recorder, nullptr}};
    const std::pair<uint32_t, uint32_t> misses[] = {{0, 1}, {1, 2}, {3, 4}, {7, 8}, {15, 8}, {40, 1}};
    SCOPED_BUF(why, 1000);
    SCOPED(archive_window_fini) archive_window window = {};
    archive_window_init(&window, &buckets);
    for (const auto &[offset_mib, expected_mib] : misses) {
        window.reader.missed = {{{11}, {}}, 64u << 20, offset_mib << 20, 100};
        ASSERT_EQ(OK, archive_window_fetch(&window, &why));
        EXPECT_EQ(expected_mib << 20, requested_bytes) << "at " << offset_mib << " MiB";
    }
}
