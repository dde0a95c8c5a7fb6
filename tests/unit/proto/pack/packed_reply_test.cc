#include "tests/unit/proto/pack/pack.hh"

extern "C" {
#include "proto/pack/packed_reply.h"
}

namespace
{

struct PackedReply : Pack {
    packed_reply reply;
    Buf attachment;
    std::string expected;

    PackedReply()
    {
        packed_reply_init(&reply);
    }
    ~PackedReply() override
    {
        packed_reply_fini(&reply);
    }

    void add_plain(const std::string &octets)
    {
        ASSERT_EQ(OK, buf_append_slice(&attachment.b, to_slice(octets)));
        expected += octets;
    }

    void add_frame(const std::string &octets, frame_range range)
    {
        pack_frame frame;
        const size_t position = attachment.b.len;
        ASSERT_EQ(OK, pack_frame_encode(encoder, to_slice(octets), &frame, &attachment.b));
        ASSERT_TRUE(packed_reply_saves(&frame, range.bytes));
        ASSERT_EQ(OK, packed_reply_add_frame(&reply, position, &frame, range));
        expected += octets.substr(range.offset, range.bytes);
    }

    static std::string text_of(const buf &b)
    {
        return b.len == 0 ? "" : std::string(reinterpret_cast<const char *>(buf_slice(&b).p), b.len);
    }

    /* Returns the unpacked attachment, or the error's name. */
    std::string unpacked(const std::string &bytes, const std::string &frames, const std::string &moves, size_t size)
    {
        const Exact exact_bytes(bytes), exact_frames(frames), exact_moves(moves);
        const packed_attachment in = {exact_bytes, exact_frames, exact_moves};
        std::vector<uint8_t> out(size);
        const err e = packed_reply_unpack(decoder, &in, out.data(), size);
        return e == OK ? std::string(out.begin(), out.end()) : err_name(e);
    }

    std::string unpacked(size_t size)
    {
        return unpacked(attachment.str(), text_of(reply.frames), text_of(reply.moves), size);
    }
};

TEST_F(PackedReply, FramesAreReplacedByTheirRequestedOctets)
{
    add_plain("before");
    add_frame(prose(PACK_FRAME_RAW_MAX), {0, PACK_FRAME_RAW_MAX});
    add_frame(base64_lines(noise(30000)), {1000, 39000});
    add_plain("between");
    add_frame(prose(9000), {0, 8999});
    add_plain("after");
    EXPECT_EQ(expected.size(), attachment.b.len + reply.saved_bytes);
    EXPECT_EQ(expected, unpacked(expected.size()));
}

TEST_F(PackedReply, DeliveryFieldsMoveIntoTheFrameThatFollowsThem)
{
    for (int message = 0; message < 2; message++) {
        const size_t position = expected.size();
        add_plain("Fields");
        add_frame("Return-Path" + prose(5000), {0, 5011});
        ASSERT_EQ(OK, packed_reply_add_move(&reply, position, {6, 11}));
    }
    const std::string message = "Return-PathFields" + prose(5000);
    EXPECT_EQ(message + message, unpacked(expected.size()));
}

TEST_F(PackedReply, AFrameMustSaveMoreThanItsDescriptionTakes)
{
    pack_frame frame = {};
    frame.stored_bytes = 1000;
    EXPECT_FALSE(packed_reply_saves(&frame, 1063));
    EXPECT_TRUE(packed_reply_saves(&frame, 1064));
}

TEST_F(PackedReply, RewindingForgetsALaterMessage)
{
    add_frame(prose(3000), {0, 3000});
    const packed_reply earlier = reply;
    const size_t length = attachment.b.len;
    add_frame(prose(4000), {0, 4000});
    ASSERT_EQ(OK, packed_reply_add_move(&reply, 3000, {6, 11}));
    packed_reply_rewind(&reply, &earlier);
    buf_truncate(&attachment.b, length);
    add_frame(prose(2000), {0, 2000});
    EXPECT_EQ(5000u, attachment.b.len + reply.saved_bytes);
    EXPECT_EQ(prose(3000) + prose(2000), unpacked(5000));
}

TEST_F(PackedReply, AWrongSizeIsRefused)
{
    add_frame(prose(3000), {0, 3000});
    add_plain("after");
    for (size_t size : {1, 2999, 3004, 3006}) {
        EXPECT_EQ(CORRUPT, unpacked(size)) << size;
    }
}

TEST_F(PackedReply, DamageNeverYieldsOtherOctets)
{
    add_plain("before");
    add_frame(prose(600), {0, 600});
    const std::string bytes = attachment.str(), frames = text_of(reply.frames);
    for (size_t bit = 6 * 8; bit < 8 * bytes.size(); bit++) {
        const std::string result = unpacked(flipped(bytes, bit), frames, "", expected.size());
        EXPECT_TRUE(result == CORRUPT || result == expected) << bit;
    }
    for (size_t bit = 0; bit < 8 * frames.size(); bit++) {
        const std::string result = unpacked(bytes, flipped(frames, bit), "", expected.size());
        EXPECT_TRUE(result == CORRUPT || result == expected) << bit;
    }
    for (size_t length = 0; length < frames.size(); length++) {
        EXPECT_EQ(CORRUPT, unpacked(bytes, frames.substr(0, length), "", expected.size())) << length;
    }
}

TEST_F(PackedReply, MovesStayWithinTheAttachmentAndDoNotOverlap)
{
    EXPECT_EQ("acdbef", unpacked("abcdef", "", {1, 1, 2}, 6));
    EXPECT_EQ("badcef", unpacked("abcdef", "", {0, 1, 1, 2, 1, 1}, 6));
    EXPECT_EQ("abcefd", unpacked("abcdef", "", {3, 1, 2}, 6));
    EXPECT_EQ(CORRUPT, unpacked("abcdef", "", {4, 1, 2}, 6));
    EXPECT_EQ(CORRUPT, unpacked("abcdef", "", {7, 0, 0}, 6));
    EXPECT_EQ(CORRUPT, unpacked("abcdef", "", {0, 1, 1, 1, 1, 1}, 6));
    EXPECT_EQ(CORRUPT, unpacked("abcdef", "", {0, 1}, 6));
}

} // namespace
