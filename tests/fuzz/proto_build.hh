/* Packed messages out of fuzz input. Random bytes seldom are a message whose lengths fit and whose ids are there; here
 * a few bytes choose what each field of a descriptor holds, likely values first. */
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <protobuf-c/protobuf-c.h>

namespace proto_build
{

/* The input; zeros behind its end. */
struct Input {
    const uint8_t *p;
    size_t n;
    bool done() const;
    uint8_t u8();
    uint16_t u16();
    uint64_t u64();
    std::string bytes(size_t want);
};

/* What the fields of some names hold most of the time. */
struct Words {
    std::vector<std::string> strings;
    std::vector<std::string> records;
    std::vector<std::string> rows;
    uint64_t size = 0;        /* of the body that comes with the message */
    size_t unknown_bytes = 0; /* of an unknown field in each inner message. 0: it has none */
};

void varint(std::string *out, uint64_t v);
std::string uid_runs(Input *in, unsigned choice);
std::string text_of(const std::string &name, uint8_t choice, Input *in, const Words &w);

/* protobuf-c keeps such a field, and packs it into any row that is made from the message. */
std::string unknown_field(const Words &w);

void field_put(const ProtobufCFieldDescriptor *f, uint8_t choice, Input *in, const Words &w, unsigned depth,
               std::string *out);

/* The fields that say what is compressed take no byte: bytes that fit them cannot be guessed, so the fuzzer sets them.
 */
bool is_about_compression(const std::string &name);

/* Nor do those of outcomes and parts, which only count together with a body and a record that fit. */
bool is_about_outcomes(const ProtobufCMessageDescriptor *d, const std::string &name);

/* A field is a byte: 0 leaves it out, others choose what it holds, or how many of it there are. */
std::string build(const ProtobufCMessageDescriptor *d, Input *in, const Words &w, unsigned depth);

} // namespace proto_build
