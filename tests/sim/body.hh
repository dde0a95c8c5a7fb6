/* The bytes of a body in the toy state machines. */
#pragma once

#include <cstdint>
#include <cstring>
#include <string>

/* A longer body begins with the shorter one of its id. By words, since tests are built without optimisation. */
inline std::string body_of(uint64_t id, size_t n)
{
    std::string body(n + sizeof(uint64_t), '\0');
    uint64_t x = id * 0x9e3779b97f4a7c15u + 1;
    for (char *p = body.data(), *end = p + n; p < end; p += sizeof(x)) {
        x ^= x << 13;
        x ^= x >> 7;
        x ^= x << 17;
        memcpy(p, &x, sizeof(x));
    }
    body.resize(n);
    return body;
}
