extern "C" {
#include "storage/node/requests/spare_buffers.h"
}

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace
{

constexpr size_t LIMIT_BYTES = 4 * SPARE_BUFFERS_SMALL_BYTES;

class SpareBuffers : public testing::Test
{
  protected:
    void SetUp() override
    {
        spare_buffers_init(&spares);
        for (struct buf &b : buffers) {
            buf_init(&b, LIMIT_BYTES);
        }
    }
    void TearDown() override
    {
        for (struct buf &b : buffers) {
            buf_fini(&b);
        }
        spare_buffers_fini(&spares);
    }
    static void fill(struct buf *b, size_t bytes)
    {
        ASSERT_EQ(buf_append(b, std::string(bytes, 'x').data(), bytes), OK);
    }
    struct spare_buffers spares;
    std::vector<struct buf> buffers = std::vector<struct buf>(SPARE_BUFFERS_MAX + 2);
};

TEST_F(SpareBuffers, AnotherReaderGetsALargeBufferWithoutItsContents)
{
    fill(&buffers[0], SPARE_BUFFERS_SMALL_BYTES + 1);
    const uint8_t *memory = buffers[0].base;
    spare_buffers_return(&spares, &buffers[0]);
    EXPECT_EQ(buffers[0].cap, 0u);
    EXPECT_EQ(buffers[0].limit_bytes, LIMIT_BYTES);
    fill(&buffers[1], 100);
    buf_reset(&buffers[1]);
    spare_buffers_take(&spares, &buffers[1]);
    EXPECT_EQ(buffers[1].base, memory);
    EXPECT_EQ(buffers[1].len, 0u);
}

TEST_F(SpareBuffers, ASmallBufferStaysWithItsReader)
{
    fill(&buffers[0], 100);
    const uint8_t *memory = buffers[0].base;
    spare_buffers_return(&spares, &buffers[0]);
    spare_buffers_take(&spares, &buffers[0]);
    EXPECT_EQ(buffers[0].base, memory);
    EXPECT_EQ(buffers[0].len, 0u);
    EXPECT_EQ(spares.n, 0u);
}

TEST_F(SpareBuffers, BuffersBeyondTheLimitAreFreed)
{
    for (struct buf &b : buffers) {
        fill(&b, SPARE_BUFFERS_SMALL_BYTES + 1);
        spare_buffers_return(&spares, &b);
        EXPECT_EQ(b.cap, 0u);
    }
    size_t reused = 0;
    for (struct buf &b : buffers) {
        spare_buffers_take(&spares, &b);
        reused += b.cap > 0;
    }
    EXPECT_EQ(reused, size_t{SPARE_BUFFERS_MAX});
}

} // namespace
