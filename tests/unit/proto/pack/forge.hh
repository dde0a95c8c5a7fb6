/* Packed records that no encoder writes, with checksums that are right. */
#pragma once

#include <string>
#include <vector>

extern "C" {
#include "proto/base/bytes.h"
#include "proto/base/hash.h"
}

inline std::string varint(uint64_t v)
{
    uint8_t b[VARINT_BYTES_MAX];
    return std::string(reinterpret_cast<char *>(b), varint_put(b, v));
}

inline std::string le32(uint32_t v)
{
    return std::string(reinterpret_cast<char *>(&v), sizeof(v));
}

/* A packed record taken apart, by the layout in proto/pack/README.md. */
struct Forged {
    enum {
        CODING,
        FLAGS,
        ZONE,
        SENT,
        SIZE,
        HEADER,
        LINES,
        CUT,
        PARTS,
        ENVELOPE_BYTES,
        PARTS_BYTES = 13,
        FRONT_BYTES,
        N
    };
    std::vector<uint64_t> numbers;
    std::string blocks;

    explicit Forged(slice packed)
    {
        reader in = reader_make(slice_sub(packed, 4, packed.n < 4 ? 0 : packed.n - 4));
        for (int i = 0; i < N; i++) {
            numbers.push_back(reader_varint(&in));
        }
        blocks.assign(in.p, in.p + reader_left(&in));
    }

    std::string sealed() const
    {
        size_t front_bytes = std::min<uint64_t>(numbers[FRONT_BYTES], blocks.size());
        std::string front;
        for (uint64_t number : numbers) {
            front += varint(number);
        }
        front += blocks.substr(0, front_bytes);
        std::string back = blocks.substr(front_bytes);
        uint32_t crc = crc32c(0, front.data(), front.size());
        return le32(crc) + front + back + le32(crc32c(crc, back.data(), back.size()));
    }
};
