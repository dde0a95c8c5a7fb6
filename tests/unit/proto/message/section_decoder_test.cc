extern "C" {
#include "proto/message/section_decoder.h"
#include "proto/base/scope.h"
}

#include "tests/unit/proto/message/parse.h"

namespace
{

const std::string encoded_parts =
    crlf("Content-Type: multipart/mixed; boundary=b\n\npreamble\n"
         "--b\nContent-Transfer-Encoding:\n BASE64\nContent-Type: image/png\n\nAAEC\nA\nwQ=\n"
         "--b\n\nas=20it is\n"
         "--b\nContent-Type: message/rfc822\n\n"
         "Content-Transfer-Encoding: quoted-printable\n\ncaf=C3=A9  \nso=\nft =\n"
         "--b\nContent-Transfer-Encoding: base64\n\n\n--b--\nepilogue\n");
const std::string mixed_decoded = crlf("Content-Type: multipart/mixed; boundary=b\n\npreamble\n"
                                       "--b\nContent-Type: image/png\nContent-Transfer-Encoding: binary\n\n") +
                                  std::string("\0\1\2\3\4", 5) +
                                  crlf("\n--b\n\nas=20it is\n"
                                       "--b\nContent-Type: message/rfc822\n\n"
                                       "Content-Transfer-Encoding: binary\n\ncafé\nsoft =\n"
                                       "--b\nContent-Transfer-Encoding: binary\n\n\n--b--\nepilogue\n");

/* The body of the part with this number; the whole message for none. */
std::string decoded_section(const std::string &message, const std::vector<uint32_t> &number)
{
    Record record(parse(message));
    msg_part part = {};
    part.body_bytes = record.r.size_bytes;
    if (!number.empty()) {
        EXPECT_EQ(OK, record.find(number, &part));
    }
    SCOPED(msg_section_decoder_fini) msg_section_decoder d = {};
    Buf out;
    err e = msg_section_decoder_init(&d, &record.r, part.body_off, part.body_off + part.body_bytes);
    if (e != OK) {
        return err_name(e);
    }
    EXPECT_EQ(OK, msg_section_decoder_feed(&d, to_slice(message.substr(part.body_off, part.body_bytes)), &out.b));
    EXPECT_EQ(out.b.len, d.place.decoded);
    return out.str();
}

TEST(SectionDecoder, ALeafLosesItsEncoding)
{
    EXPECT_EQ(std::string("\0\1\2\3\4", 5), decoded_section(encoded_parts, {1}));
    EXPECT_EQ("as=20it is", decoded_section(encoded_parts, {2}));
    EXPECT_EQ("café\r\nsoft =", decoded_section(encoded_parts, {3, 1}));
    EXPECT_EQ("", decoded_section(encoded_parts, {4}));
}

TEST(SectionDecoder, HeadersInTheRangeSayThatTheirBodiesAreDecoded)
{
    EXPECT_EQ(mixed_decoded, decoded_section(encoded_parts, {}));
    EXPECT_EQ(crlf("Content-Transfer-Encoding: binary\n\ncafé\nsoft ="), decoded_section(encoded_parts, {3}));
    EXPECT_EQ(crlf("To: a\nContent-Transfer-Encoding: binary\n\nhi"),
              decoded_section(crlf("Content-Transfer-Encoding: base64\nTo: a\n\naGk=\n"), {}));
}

TEST(SectionDecoder, AnUnknownEncodingFailsOnlyTheRangesThatHaveIt)
{
    std::string message = crlf("Content-Type: multipart/mixed; boundary=b\n\n--b\n\nplain\n"
                               "--b\nContent-Transfer-Encoding: x-uuencode\n\nbegin\n--b--\n");
    EXPECT_EQ("plain", decoded_section(message, {1}));
    EXPECT_EQ("ERR_UNSUPPORTED", decoded_section(message, {2}));
    EXPECT_EQ("ERR_UNSUPPORTED", decoded_section(message, {}));
    EXPECT_EQ("ERR_UNSUPPORTED", decoded_section(crlf("Content-Transfer-Encoding: x-uuencode\n\n"), {1}));
}

TEST(SectionDecoder, ItGoesOnAtEverySplitAndAnotherOneAtEveryResumablePlace)
{
    Record record(parse(encoded_parts));
    uint32_t end = record.r.size_bytes;
    size_t places = 0;
    for (uint32_t at = 0; at <= end; at++) {
        SCOPED(msg_section_decoder_fini) msg_section_decoder first = {};
        SCOPED(msg_section_decoder_fini) msg_section_decoder second = {};
        Buf out;
        Buf rest;
        ASSERT_EQ(OK, msg_section_decoder_init(&first, &record.r, 0, end));
        ASSERT_EQ(OK, msg_section_decoder_init(&second, &record.r, 0, end));
        ASSERT_EQ(OK, msg_section_decoder_feed(&first, to_slice(encoded_parts.substr(0, at)), &out.b));
        if (msg_section_decoder_resumable(&first)) {
            places++;
            msg_section_decoder_seek(&second, first.place);
            ASSERT_EQ(OK, msg_section_decoder_feed(&second, to_slice(encoded_parts.substr(at)), &rest.b));
            ASSERT_EQ(mixed_decoded.substr(first.place.decoded), rest.str()) << at;
        }
        ASSERT_EQ(OK, msg_section_decoder_feed(&first, to_slice(encoded_parts.substr(at)), &out.b));
        ASSERT_EQ(mixed_decoded, out.str()) << at;
    }
    EXPECT_GT(places, 100u);
}

} // namespace
