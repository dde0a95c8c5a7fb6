/* What was stored once must be read for ever. If a test here fails, repair the code and not the test. */
#include <openssl/sha.h>

#include <set>

extern "C" {
#include "proto/message/record.h"
#include "proto/pack/dictionary.h"
}

#include "tests/unit/proto/pack/pack.hh"

namespace
{

using Golden = Pack;

std::string file(const std::string &name)
{
    return read_file(PB_TEST_DATA "/packed/" + name);
}

std::string repeated(const std::string &text, size_t n)
{
    std::string out;
    while (out.size() < n) {
        out += text;
    }
    return out.substr(0, n);
}

std::string sha256(slice bytes)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    std::string hex;
    SHA256(bytes.p, bytes.n, digest);
    for (uint8_t byte : digest) {
        hex += {"0123456789abcdef"[byte / 16], "0123456789abcdef"[byte % 16]};
    }
    return hex;
}

std::string without_hashes(msg_record r)
{
    Buf out;
    r.message_id = r.base_subject = r.references.n = 0;
    EXPECT_EQ(OK, msg_record_write(&r, &out.b));
    return out.str();
}

TEST(Dictionary, NoneHasChanged)
{
    ASSERT_EQ(2, PACK_DICTIONARIES) << "add the hashes of the new ones";
    EXPECT_EQ("ad643c2c284e27ca759a7442d5e9eaf36083aa7991f2bf3f5b1eed309c7a8467", sha256(pack_body_dictionaries[1]));
    EXPECT_EQ("d68f2e7211fcafbcfa328f2e89a3fc344ffeeb29d64dea99e7fbe2d64d399a46", sha256(pack_record_dictionaries[1]));
}

TEST(Dictionary, ThoseOfRecordsDifferInLength)
{
    std::set<size_t> lengths;
    for (slice dictionary : pack_record_dictionaries) {
        EXPECT_TRUE(lengths.insert(dictionary.n).second);
    }
}

TEST_F(Golden, BlobsGiveTheirOctets)
{
    EXPECT_EQ(make_message(), decoded(file("letter.blob")));
    EXPECT_EQ(noise(100), decoded(file("noise.blob")));
    EXPECT_TRUE(repeated(make_message(), 70000) == decoded(file("two_frames.blob")));
    EXPECT_EQ(make_message() + base64_lines(noise(1000)) + "end\r\n", decoded(file("base64_noise.blob")));
    EXPECT_EQ(make_message() + base64_lines(repeated(make_message(), 3000)) + "end\r\n",
              decoded(file("base64_text.blob")));
}

TEST_F(Golden, RecordsGiveTheirFields)
{
    Record plain(file("letter.record"));
    msg_record r = plain.r;
    EXPECT_EQ(without_hashes(r), expanded(file("letter.packed")));

    const std::string headers = repeated(make_message(), 62000);
    r.headers = to_slice(headers);
    EXPECT_TRUE(without_hashes(r) == expanded(file("long.packed")));

    const std::string bytes = noise(124);
    r.envelope = slice_sub(to_slice(bytes), 0, 100);
    r.parts = slice_sub(to_slice(bytes), 100, 124);
    r.headers.n = r.body.n = r.bodystructure.n = 0;
    r.lacks = MSG_LACKS_ENVELOPE | MSG_LACKS_BODYSTRUCTURE | MSG_LACKS_PARTS;
    r.has_attachment = true;
    r.sent_s = INT64_MIN;
    r.sent_zone_min = -300;
    r.headers_cut = 5;
    EXPECT_EQ(without_hashes(r), expanded(file("noise.packed")));
}

TEST_F(Golden, ThreadingGivesItsHashes)
{
    Record plain(file("letter.record"));
    const std::string threading = file("letter.threading");
    msg_record r{};
    ASSERT_EQ(OK, pack_threading_parse(to_slice(threading), &r));
    EXPECT_EQ(plain.r.message_id, r.message_id);
    EXPECT_EQ(plain.r.base_subject, r.base_subject);
    EXPECT_EQ(to_string(plain.r.references), to_string(r.references));
}

} // namespace
