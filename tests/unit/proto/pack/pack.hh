/* What the tests of this folder share: octets of several kinds, and the codecs with strings in and out. */
#pragma once

#include <random>

extern "C" {
#include "proto/base/b64.h"
#include "proto/pack/blob.h"
#include "proto/pack/record.h"
}

#include "tests/unit/proto/message/parse.h"
#include "tests/unit/proto/pack/forge.hh"

inline std::string noise(size_t n, unsigned seed = 1)
{
    std::mt19937 random(seed);
    std::string out(n, 0);
    std::generate(out.begin(), out.end(), [&] { return static_cast<char>(random()); });
    return out;
}

inline std::string prose(size_t n)
{
    static const char *const words[] = {"the ", "meeting ", "is ", "on ", "Tuesday, ", "please ", "bring ", "it.\r\n"};
    std::mt19937 random(1);
    std::string out;
    while (out.size() < n) {
        out += words[random() % std::size(words)];
    }
    return out.substr(0, n);
}

inline std::string base64_lines(const std::string &data, size_t width = 76, const char *end = "\r\n")
{
    Buf letters;
    EXPECT_EQ(OK, b64_encode(&letters.b, to_slice(data)));
    std::string all = letters.str();
    std::string out;
    for (size_t off = 0; off < all.size(); off += width) {
        out += all.substr(off, width) + end;
    }
    return out;
}

inline std::string make_message()
{
    return read_file(PB_TEST_DATA "/packed/letter.eml");
}

/* Memory of exactly this size, so that ASan sees a step past it. */
struct Exact {
    std::vector<uint8_t> bytes;
    explicit Exact(const std::string &s) : bytes(s.begin(), s.end())
    {
    }
    operator slice() const
    {
        return slice_make(bytes.data(), bytes.size());
    }
};

inline std::string flipped(std::string bytes, size_t bit)
{
    bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ 1 << bit % 8);
    return bytes;
}

struct Pack : testing::Test {
    pack_encoder *encoder = nullptr;
    pack_decoder *decoder = nullptr;
    Buf scratch{PACK_RECORD_RAW_MAX};

    void SetUp() override
    {
        ASSERT_EQ(OK, pack_encoder_new(&encoder));
        ASSERT_EQ(OK, pack_decoder_new(&decoder));
    }

    void TearDown() override
    {
        pack_encoder_free(encoder);
        pack_decoder_free(decoder);
    }

    std::string blob_of(const std::string &octets)
    {
        Buf out(PACK_BLOB_STORED_MAX);
        EXPECT_EQ(OK, pack_blob_encode(encoder, Exact(octets), &out.b));
        return out.str();
    }

    /* The octets, or the error's name. */
    std::string decoded(const std::string &blob)
    {
        Buf out;
        err e = pack_blob_decode(decoder, Exact(blob), &out.b);
        return e == OK ? out.str() : err_name(e) + out.str();
    }

    std::string packed_of(const std::string &record, std::string *out_threading = nullptr)
    {
        Buf out(record.size());
        Buf threading(PACK_THREADING_BYTES_MAX);
        EXPECT_EQ(OK, pack_record(encoder, Exact(record), &out.b, &threading.b));
        if (out_threading != nullptr) {
            *out_threading = threading.str();
        }
        return out.str();
    }

    /* The plain record, or the error's name. */
    std::string expanded(const std::string &packed)
    {
        Buf out;
        err e = pack_record_expand(Exact(packed), &scratch.b, &out.b);
        return e == OK ? out.str() : err_name(e) + out.str();
    }
};

inline const std::string CORRUPT = err_name(ERR_CORRUPT);
