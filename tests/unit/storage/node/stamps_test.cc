extern "C" {
#include "storage/node/cluster/stamps.h"
}

#include <gtest/gtest.h>

#include <memory>
#include <string>

extern "C" {
#include "proto/base/scope.h"
}

namespace
{

struct StampedNode {
    struct node_id id;
    std::unique_ptr<struct stamps> s = std::make_unique<struct stamps>();
    std::string file = "";

    void save(uint64_t wall_ms, bool has_healed = false)
    {
        SCOPED_BUF(bytes, STAMPS_FILE_BYTES_MAX);
        const uint64_t own = stamps_next(s.get(), has_healed, wall_ms);
        ASSERT_EQ(stamps_file_encode(s.get(), own, &bytes), OK);
        file.assign(buf_slice(&bytes).p, buf_slice(&bytes).p + bytes.len);
        stamps_saved(s.get(), own, has_healed);
    }
    enum err start(const std::string &from)
    {
        s = std::make_unique<struct stamps>();
        return stamps_file_decode(slice_make(from.data(), from.size()), s.get());
    }
    void tell(StampedNode *to) const
    {
        uint8_t head[STAMPS_HEAD_BYTES];
        stamps_head_put(s.get(), to->id, head);
        stamps_head_take(to->s.get(), id, head);
    }
    bool is_rolled_back() const
    {
        return stamps_is_rolled_back(s.get());
    }
};

class Stamps : public testing::Test
{
  protected:
    void SetUp() override
    {
        talk(100);
        copy = a.file;
        talk(200);
    }
    void talk(uint64_t wall_ms)
    {
        for (int i = 0; i < 2; i++) {
            a.save(wall_ms);
            a.tell(&b);
            b.save(wall_ms);
            b.tell(&a);
        }
    }
    StampedNode a = {{1}};
    StampedNode b = {{2}};
    StampedNode stranger = {{3}};
    std::string copy;
};

TEST_F(Stamps, RestartsAreNoRollbacksWhateverTheClockSays)
{
    for (uint64_t wall_ms : {300u, 5u, 5u, 1000u}) {
        ASSERT_EQ((wall_ms == 5 ? a : b).start((wall_ms == 5 ? a : b).file), OK);
        talk(wall_ms);
        EXPECT_FALSE(a.is_rolled_back() || b.is_rolled_back());
    }
}

TEST_F(Stamps, APeerKeepsItsEvidenceThroughRestartsOfBoth)
{
    ASSERT_EQ(a.start(copy), OK);
    for (int i = 0; i < 3; i++) {
        a.save(1000);
        a.tell(&b);
        b.save(1000);
        ASSERT_EQ(b.start(b.file), OK);
        ASSERT_EQ(a.start(a.file), OK);
        b.tell(&a);
        EXPECT_TRUE(a.is_rolled_back());
    }
    EXPECT_FALSE(b.is_rolled_back());
}

TEST_F(Stamps, APeerThatKnowsNothingDoesNotHideARollback)
{
    ASSERT_EQ(a.start(copy), OK);
    stranger.tell(&a);
    a.save(1000);
    a.tell(&b);
    b.tell(&a);
    EXPECT_TRUE(a.is_rolled_back());
    a.save(2000);
    ASSERT_EQ(a.start(a.file), OK);
    b.tell(&a);
    EXPECT_TRUE(a.is_rolled_back());
}

TEST_F(Stamps, ANodeThatHasHealedIsBelievedAgain)
{
    ASSERT_EQ(a.start(copy), OK);
    b.tell(&a);
    a.save(5, true);
    b.tell(&a);
    EXPECT_FALSE(a.is_rolled_back());
    ASSERT_EQ(a.start(a.file), OK);
    b.tell(&a);
    EXPECT_FALSE(a.is_rolled_back());
}

TEST_F(Stamps, ANodeWithoutASoundFileBelievesNoPeer)
{
    for (size_t i = 0; i < copy.size(); i++) {
        std::string other = copy;
        other[i] ^= 1;
        EXPECT_EQ(a.start(other), ERR_CORRUPT);
        EXPECT_EQ(a.start(copy.substr(0, i)), ERR_CORRUPT);
    }
    b.tell(&a);
    EXPECT_FALSE(a.is_rolled_back());
}

TEST_F(Stamps, PeersWithoutAStampGiveWayFirst)
{
    for (stranger.id.v = 3; stranger.id.v < DIR_NODES_ROWS_MAX + 10; stranger.id.v++) {
        stranger.tell(&b);
    }
    b.save(1000);
    ASSERT_EQ(b.start(b.file), OK);
    ASSERT_EQ(a.start(copy), OK);
    b.tell(&a);
    EXPECT_TRUE(a.is_rolled_back());
}

} // namespace
