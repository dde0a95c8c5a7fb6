extern "C" {
#include "proto/base/mem.h"
}

#include "tests/unit/proto/pack/pack.hh"

namespace
{

constexpr size_t FRAME = PACK_FRAME_RAW_MAX;
constexpr char PLAIN = 0, ALONE = 1, DICTIONARY_1 = 2, SPLIT = '\xff';

struct Blob : Pack {
    /* Returns the blob. */
    std::string round_trip(const std::string &octets)
    {
        std::string blob = blob_of(octets);
        EXPECT_TRUE(decoded(blob) == octets) << octets.size() << " octets";
        return blob;
    }

    /* With a frame's stored bytes under another head. The output has no byte to spare. */
    err decode_as(const std::string &blob, char coding, size_t raw_bytes)
    {
        pack_blob b;
        EXPECT_EQ(OK, pack_blob_parse(to_slice(blob), blob.size(), &b));
        std::string stored = blob.substr(b.frames[0].stored_off);
        std::string other = std::string{'\x11', coding} + varint(raw_bytes) + varint(stored.size() - 4) + stored;
        TRY(pack_blob_parse(to_slice(other), other.size(), &b));
        std::vector<uint8_t> out(raw_bytes);
        return pack_frame_decode(decoder, &b.frames[0], Exact(stored), out.data());
    }
};

err parse_head(const std::string &head, size_t frames_bytes)
{
    pack_blob b;
    return pack_blob_parse(Exact(head), head.size() + frames_bytes, &b);
}

TEST_F(Blob, OctetsOfEveryKindComeBackAtEveryBoundarySize)
{
    const std::string kinds[] = {prose(2 * FRAME), noise(2 * FRAME), std::string(2 * FRAME, '\0'),
                                 base64_lines(noise(2 * FRAME)), base64_lines(prose(2 * FRAME))};
    for (const std::string &kind : kinds) {
        for (size_t edge : {2, 16, 128, 256, 1024, 16 * 78, 4076, 8192, 16384, 32768, 65536, 65538, 131071}) {
            for (size_t n = edge - 1; n <= edge + 1; n++) {
                round_trip(kind.substr(0, n));
            }
        }
    }
}

TEST_F(Blob, TheMailsOfTheSuiteComeBackAndTakeLessThanHalf)
{
    size_t raw = 0;
    size_t stored = 0;
    for (const std::string &path : mail_paths()) {
        std::string mail = read_file(path).substr(0, PACK_BLOB_RAW_MAX);
        if (!mail.empty()) {
            raw += mail.size();
            stored += round_trip(mail).size();
        }
    }
    EXPECT_LT(stored, raw / 2);
}

TEST_F(Blob, TheDictionaryHalvesAShortMessage)
{
    std::string blob = round_trip(make_message());
    EXPECT_EQ(DICTIONARY_1, blob[1]);
    EXPECT_LT(blob.size(), make_message().size() / 2);
}

TEST_F(Blob, AFrameThatSavesLessThanASixteenthStaysPlain)
{
    EXPECT_EQ(PLAIN, round_trip(noise(31000) + std::string(1000, 'a'))[1]);
    EXPECT_EQ(ALONE, round_trip(noise(29000) + std::string(3000, 'a'))[1]);
    EXPECT_EQ(100 + 7u, round_trip(noise(100)).size());
}

TEST_F(Blob, Base64TakesNoMoreThanItsData)
{
    for (size_t width : {60, 64, 72, 76, 996}) {
        std::string blob = round_trip("Content-Transfer-Encoding: base64\r\n\r\n" + base64_lines(noise(45001), width));
        EXPECT_EQ(SPLIT, blob[1]) << width;
        EXPECT_LT(blob.size(), 45001u + 150) << width;
    }
    EXPECT_LT(round_trip(base64_lines(prose(45000))).size(), 45000u / 5);
}

TEST_F(Blob, Base64ThatIsNotQuiteRegularComesBackAsItWas)
{
    const std::string lines = base64_lines(noise(57 * 40));
    for (size_t at : {0, 75, 76, 77, 78 * 15 + 3, 78 * 16, 78 * 20 + 75, 78 * 20 + 76, 78 * 40 - 3, 78 * 40 - 1}) {
        for (char c : {'=', ' ', '\n', '\r', '\0', '-', '\xc1'}) {
            std::string changed = lines;
            changed[at] = c;
            bool too_short = at == 78 * 15 + 3; /* the run ends before this line */
            EXPECT_EQ(!too_short, round_trip(changed)[1] == SPLIT) << at;
            round_trip(std::string(lines).insert(at, 1, c));
        }
    }
    round_trip(base64_lines(noise(5000), 76, "\n"));
    round_trip(base64_lines(noise(5000), 75));
    round_trip(base64_lines(noise(40000), 1024));
    round_trip(lines + prose(500) + base64_lines(noise(9000), 72) + prose(20000) + lines);
}

TEST_F(Blob, TheFirstBytesAndTheLengthSayWhereEachFrameLies)
{
    const std::string octets = prose(FRAME) + noise(5000);
    const std::string blob = blob_of(octets);
    pack_blob b;
    ASSERT_EQ(OK, pack_blob_parse(Exact(blob.substr(0, PACK_BLOB_HEAD_MAX)), blob.size(), &b));
    ASSERT_EQ(2u, b.n_frames);
    EXPECT_EQ(octets.size(), b.raw_bytes);
    for (const pack_frame &f : {b.frames[1], b.frames[0]}) {
        std::vector<uint8_t> out(f.raw_bytes);
        ASSERT_EQ(OK, pack_frame_decode(decoder, &f, Exact(blob.substr(f.stored_off, f.stored_bytes)), out.data()));
        EXPECT_TRUE(octets.substr(f.raw_off, f.raw_bytes) == std::string(out.begin(), out.end()));
        EXPECT_EQ(ERR_CORRUPT, pack_frame_decode(decoder, &f, Exact(blob.substr(f.stored_off, 3)), out.data()));
    }
}

TEST_F(Blob, AFlippedBitOrACutNeverGivesOtherOctets)
{
    for (const std::string &octets :
         {make_message(), noise(40), prose(FRAME + 20).replace(50, FRAME - 50, FRAME - 50, 'a'),
          "head\r\n" + base64_lines(prose(57 * 17 + 1))}) {
        const std::string blob = blob_of(octets);
        for (size_t bit = 0; bit < blob.size() * 8; bit++) {
            std::string got = decoded(flipped(blob, bit));
            ASSERT_TRUE(got == CORRUPT || got == octets) << "bit " << bit;
        }
        for (size_t n = 0; n < blob.size(); n++) {
            ASSERT_EQ(CORRUPT, decoded(blob.substr(0, n))) << n;
        }
        EXPECT_EQ(CORRUPT, decoded(blob + '\0'));
    }
}

TEST_F(Blob, AHeadThatClaimsMoreThanIsAllowedIsRefused)
{
    const std::string frame = ALONE + varint(FRAME) + varint(10);
    EXPECT_EQ(OK, parse_head('\x12' + frame + frame, 28));
    EXPECT_EQ(ERR_CORRUPT, parse_head('\x13' + frame + frame + frame, 42));
    EXPECT_EQ(ERR_CORRUPT, parse_head("\x10", 0));
    EXPECT_EQ(ERR_CORRUPT, parse_head('\x01' + frame, 14));
    for (uint64_t raw : {uint64_t{0}, uint64_t{9}, uint64_t{FRAME + 1}, (uint64_t{1} << 32) + 100, UINT64_MAX}) {
        EXPECT_EQ(ERR_CORRUPT, parse_head(std::string{'\x11', ALONE} + varint(raw) + varint(10), 14)) << raw;
    }
    EXPECT_EQ(ERR_CORRUPT, parse_head(std::string{'\x11', PLAIN} + varint(0), 4));
    EXPECT_EQ(ERR_CORRUPT, parse_head(std::string{'\x11', PLAIN} + varint(FRAME + 1), FRAME + 5));
}

TEST_F(Blob, AFrameThatUnfoldsToMoreOrLessThanItsHeadSaysIsCorrupt)
{
    for (const std::string &octets :
         {std::string(FRAME - 1, 'a'), prose(3000), base64_lines(std::string(40000, 'a'))}) {
        const std::string blob = blob_of(octets);
        EXPECT_EQ(OK, decode_as(blob, blob[1], octets.size()));
        for (size_t claimed : {octets.size() / 2, octets.size() - 1, octets.size() + 1}) {
            EXPECT_EQ(ERR_CORRUPT, decode_as(blob, blob[1], claimed)) << claimed;
        }
    }
}

/* RFC 8878, 3.1.1.2: a block's header has its size, its type (1: one byte repeated), and whether it is the last. */
std::string repeating_block(uint32_t times, bool last)
{
    return le32(times << 3 | 1 << 1 | last).substr(0, 3) + 'a';
}

TEST_F(Blob, BlocksOfAGigabyteOrASecondZstdFrameAreCorrupt)
{
    const std::string octets(FRAME, 'a');
    auto blob = [&](const std::string &blocks) {
        return std::string{'\x11', ALONE} + varint(FRAME) + varint(blocks.size()) + blocks +
               le32(crc32c(0, octets.data(), FRAME));
    };
    std::string many;
    for (int i = 0; i < 16000; i++) {
        many += repeating_block(FRAME, false);
    }
    const std::string half = repeating_block(FRAME / 2, true);
    EXPECT_TRUE(decoded(blob(repeating_block(FRAME, true))) == octets);
    EXPECT_EQ(CORRUPT, decoded(blob(many + half)));
    EXPECT_EQ(CORRUPT, decoded(blob(half + std::string("\x28\xb5\x2f\xfd\x00\x38", 6) + half)).substr(0, 20));
}

TEST_F(Blob, EveryOtherCodingAndDictionaryIsCorrupt)
{
    const std::string blob = blob_of(make_message());
    const std::string split = blob_of(make_message() + base64_lines(prose(3000)));
    pack_blob b;
    ASSERT_EQ(OK, pack_blob_parse(to_slice(split), split.size(), &b));
    for (int coding = 0; coding < 256; coding++) {
        char c = static_cast<char>(coding);
        EXPECT_EQ(c == DICTIONARY_1 ? OK : ERR_CORRUPT, decode_as(blob, c, make_message().size())) << coding;
        for (size_t at : {b.frames[0].stored_off + 5, b.frames[0].stored_off + 6}) {
            EXPECT_EQ(c != split[at], decoded(std::string(split).replace(at, 1, 1, c)) == CORRUPT) << coding;
        }
    }
}

TEST_F(Blob, AFullBufferStaysAsItWas)
{
    const std::string blob = blob_of(make_message());
    Buf out(blob.size() + 3);
    ASSERT_EQ(OK, buf_append_str(&out.b, "kept"));
    EXPECT_EQ(ERR_LIMIT, pack_blob_encode(encoder, to_slice(make_message()), &out.b));
    EXPECT_EQ(ERR_LIMIT, pack_blob_decode(decoder, to_slice(blob), &out.b));
    EXPECT_EQ("kept", out.str());
}

TEST(PackMemory, EachAllocationMayFail)
{
    const std::string octets = prose(FRAME + 100);
    const std::string record = parse(make_message());
    auto all_steps = [&](pack_encoder **e, pack_decoder **d) -> err {
        Buf blob, again, packed, threading, scratch, plain;
        TRY(pack_encoder_new(e));
        TRY(pack_decoder_new(d));
        TRY(pack_blob_encode(*e, to_slice(octets), &blob.b));
        TRY(pack_blob_decode(*d, buf_slice(&blob.b), &again.b));
        TRY(pack_record(*e, to_slice(record), &packed.b, &threading.b));
        return pack_record_expand(buf_slice(&packed.b), &scratch.b, &plain.b);
    };
    uint64_t nth = 0;
    for (bool fired = true; fired;) {
        pack_encoder *e = nullptr;
        pack_decoder *d = nullptr;
        mem_fail_nth(++nth);
        err got = all_steps(&e, &d);
        fired = mem_fail_fired() != 0;
        mem_fail_nth(0);
        EXPECT_EQ(fired ? ERR_NOMEM : OK, got) << nth;
        pack_encoder_free(e);
        pack_decoder_free(d);
    }
    EXPECT_GT(nth, 10u);
}

} // namespace
