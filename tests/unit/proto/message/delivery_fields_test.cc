#include <gtest/gtest.h>

#include <string>

extern "C" {
#include "proto/base/scope.h"
#include "proto/message/delivery_fields.h"
#include "proto/message/record.h"
}

namespace
{

class DeliveryFields : public testing::Test
{
  protected:
    static slice bytes_of(const std::string &s)
    {
        return slice_make(s.data(), s.size());
    }

    static std::string string_of(slice s)
    {
        return {s.p, s.p + s.n};
    }

    static std::string parsed(const std::string &mail)
    {
        SCOPED_BUF(record, 1 << 16);
        msg_parser *parser = nullptr;
        EXPECT_EQ(msg_parser_new(&msg_limits_default, &parser), OK);
        EXPECT_EQ(msg_parser_feed(parser, bytes_of(mail)), OK);
        EXPECT_EQ(msg_parser_finish(parser, &record), OK);
        msg_parser_free(parser);
        return string_of(buf_slice(&record));
    }

    static err read_string(const void *ctx, uint32_t offset, uint32_t bytes, buf *out)
    {
        const std::string &body = *static_cast<const std::string *>(ctx);
        return offset + bytes <= body.size() ? buf_append(out, body.data() + offset, bytes) : ERR_CORRUPT;
    }

    /* Sets `fields` for the body, and returns the copy that a reader must get. */
    std::string copy_of(std::string body)
    {
        delivery_fields_init(&fields, delivery_fields_offset(bytes_of(body)), "list@b", "a@b");
        return body.insert(body[0] == 'R' ? body.find('\n') + 1 : 0, "X-Original-To: list@b\r\nDelivered-To: a@b\r\n");
    }

    std::string formatted(const std::string &original_to, const std::string &delivered_to)
    {
        uint8_t text[DELIVERY_FIELDS_BYTES_MAX];
        delivery_fields_init(&fields, 0, original_to.c_str(), delivered_to.c_str());
        return string_of(delivery_fields_format(&fields, text));
    }

    delivery_fields fields{};
};

TEST_F(DeliveryFields, EveryRangeOfACopyCanBeRead)
{
    for (const std::string body : {"Return-Path: <>\r\nTo: x\r\n\r\ntext\r\n", "To: x\r\n\r\n"}) {
        const std::string copy = copy_of(body);
        for (uint32_t from = 0; from <= copy.size(); from++) {
            for (uint32_t n = 0; from + n <= copy.size(); n++) {
                SCOPED_BUF(out, 1000);
                ASSERT_EQ(buf_append_str(&out, "before"), OK);
                ASSERT_EQ(delivery_fields_read(&fields, {read_string, &body}, from, n, &out), OK);
                ASSERT_EQ(string_of(buf_slice(&out)), "before" + copy.substr(from, n));
            }
        }
    }
}

TEST_F(DeliveryFields, AFailedReadAppendsNothing)
{
    SCOPED_BUF(out, 1000);
    const std::string body = "To: x\r\n\r\n";
    copy_of(body);
    EXPECT_EQ(delivery_fields_read(&fields, {read_string, &body}, 0, 500, &out), ERR_CORRUPT);
    EXPECT_EQ(out.len, 0u);
}

TEST_F(DeliveryFields, TheAdjustedRecordEqualsTheRecordOfTheCopy)
{
    for (const std::string body : {"To: x\r\n\r\ntext\r\n", "Return-Path: <>\r\nDelivered-To: old@c\r\n",
                                   "Return-Path: <>\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\n"
                                   "one\r\n--b\r\nContent-Type: message/rfc822\r\n\r\nTo: y\r\n\r\ntwo\r\n--b--\r\n"}) {
        SCOPED_BUF(scratch, 1 << 16);
        SCOPED_BUF(adjusted, 1 << 16);
        const std::string copy = copy_of(body), shared = parsed(body);
        msg_record record;
        ASSERT_EQ(msg_record_decode(bytes_of(shared), &record), OK);
        ASSERT_EQ(delivery_fields_adjust_record(&fields, &scratch, &record), OK);
        ASSERT_EQ(msg_record_write(&record, &adjusted), OK);
        EXPECT_EQ(string_of(buf_slice(&adjusted)), parsed(copy));
    }
}

TEST_F(DeliveryFields, UnusableAddressesAreLeftOut)
{
    const std::string longest(DELIVERY_ADDRESS_BYTES_MAX, 'x');
    EXPECT_EQ(formatted(longest, longest).size(), DELIVERY_FIELDS_BYTES_MAX);
    for (const std::string &bad : {std::string(), std::string("x@y\r\nBcc: z"), longest + "x"}) {
        EXPECT_EQ(formatted(bad, "a@b"), "X-Original-To: a@b\r\nDelivered-To: a@b\r\n");
        EXPECT_EQ(formatted("a@b", bad), "");
    }
}

TEST_F(DeliveryFields, TheStoredFormIsChecked)
{
    const std::string stored("\x11\0\3\0\6\0a@blist@b", 15);
    copy_of("Return-Path: <>\r\n\r\n");
    EXPECT_EQ(string_of(delivery_fields_stored(&fields)), stored);
    EXPECT_TRUE(delivery_fields_parse(bytes_of(stored), 18, &fields));
    EXPECT_FALSE(delivery_fields_parse(bytes_of(stored), 17, &fields));
    EXPECT_FALSE(delivery_fields_parse(bytes_of(std::string(5000, '\3')), 5000, &fields));
    for (size_t n = 0; n < stored.size(); n++) {
        EXPECT_FALSE(delivery_fields_parse(slice_make(stored.data(), n), 18, &fields));
    }
}

} // namespace
