extern "C" {
#include "deploy/admin/readers/maildir/format/octets.h"
}

#include <bzlib.h>
#include <lz4.h>
#include <zlib.h>
#include <zstd.h>

extern "C" {
#include "proto/base/bytes.h"
}

#include "tests/unit/deploy/admin/readers/maildir/home.hh"

namespace
{

std::string gzip(std::string text)
{
    std::string out(text.size() + 1000, 0);
    z_stream z = {};
    EXPECT_EQ(deflateInit2(&z, 1, Z_DEFLATED, 16 + MAX_WBITS, 8, Z_DEFAULT_STRATEGY), Z_OK);
    z.next_in = reinterpret_cast<Bytef *>(text.data());
    z.avail_in = text.size();
    z.next_out = reinterpret_cast<Bytef *>(out.data());
    z.avail_out = out.size();
    EXPECT_EQ(deflate(&z, Z_FINISH), Z_STREAM_END);
    deflateEnd(&z);
    return out.substr(0, z.total_out);
}

std::string bzip2(std::string text)
{
    std::string out(text.size() + 1000, 0);
    unsigned n = out.size();
    EXPECT_EQ(BZ2_bzBuffToBuffCompress(out.data(), &n, text.data(), text.size(), 1, 0, 0), BZ_OK);
    return out.substr(0, n);
}

std::string zstd(std::string text)
{
    std::string out(ZSTD_compressBound(text.size()), 0);
    return out.substr(0, ZSTD_compress(out.data(), out.size(), text.data(), text.size(), 1));
}

std::string be32(uint32_t n)
{
    uint8_t bytes[4];
    put_be32(bytes, n);
    return text_of(slice_make(bytes, 4));
}

std::string lz4(std::string text)
{
    constexpr size_t block = 65536;
    std::string out = "Dovecot-LZ4\x0d\x2a\x9b\xc5" + be32(block);
    for (size_t at = 0; at < text.size(); at += block) {
        std::string to(2 * block, 0);
        const int n = LZ4_compress_default(&text[at], to.data(), std::min(block, text.size() - at), to.size());
        out += be32(n) + to.substr(0, n);
    }
    return out;
}

std::string decode(const std::string &file, size_t bytes_max = 1 << 20)
{
    SCOPED(octets_fini) struct octets o;
    octets_init(&o, bytes_max);
    SCOPED_BUF(why, 1000);
    struct slice out;
    const enum err e = octets_decode(&o, slice_make(file.data(), file.size()), &out, &why);
    return e == OK ? text_of(out) : err_name(e) + (": " + text_of(why));
}

const auto compressors = {gzip, bzip2, zstd, lz4};

TEST(Octets, EachCompressionGivesTheMessageWithCrlf)
{
    for (auto compress : compressors) {
        for (size_t bytes : {1, 32767, 65535, 200000}) {
            const std::string line(bytes, 'x');
            EXPECT_TRUE(decode(compress(line + "\n")) == line + "\r\n") << bytes;
        }
    }
    for (auto compress : {gzip, bzip2, zstd}) {
        EXPECT_EQ(decode(compress("a\r") + compress("\nb")), "a\r\nb");
    }
    EXPECT_EQ(decode("BZh is no magic"), "BZh is no magic");
}

TEST(Octets, AFileThatIsCutOrFollowedByJunkIsDamaged)
{
    for (auto compress : compressors) {
        const std::string file = compress("Subject: something that is long enough\n\nand a body\n");
        for (size_t n = 20; n < file.size(); n++) {
            EXPECT_TRUE(has(decode(file.substr(0, n)), "ERR_CORRUPT")) << n;
        }
        EXPECT_TRUE(has(decode(file + "junk"), "ERR_CORRUPT"));
    }
}

TEST(Octets, TheMessageIsBounded)
{
    for (auto compress : compressors) {
        EXPECT_EQ(decode(compress(std::string(1000, 'x')), 1000).size(), 1000u);
        EXPECT_TRUE(has(decode(compress(std::string(1001, 'x')), 1000), "ERR_LIMIT: the message has more than 1000"));
    }
    EXPECT_TRUE(has(decode(std::string(501, '\n'), 1000), "ERR_LIMIT"));
    EXPECT_TRUE(has(decode("Dovecot-LZ4\x0d\x2a\x9b\xc5" + be32(UINT32_MAX)), "ERR_CORRUPT"));
}

TEST(Octets, WhatOnlyDovecotCanReadIsRefused)
{
    EXPECT_TRUE(has(decode("CRYPTED\x03\x07"), "encrypted, so it can only be read by --imap"));
    EXPECT_TRUE(has(decode("\xfd\x37zXZ"), "xz"));
}

} // namespace
