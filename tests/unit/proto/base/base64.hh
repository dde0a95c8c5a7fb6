/* base64 as a client writes it: the program only reads it. */
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

inline std::string base64(const std::string &in)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    std::string out;
    for (size_t i = 0; i < in.size(); i += 3) {
        size_t n = std::min<size_t>(3, in.size() - i);
        uint32_t v = 0;
        for (size_t k = 0; k < 3; k++) {
            v = v << 8 | (k < n ? static_cast<uint8_t>(in[i + k]) : 0);
        }
        for (size_t k = 0; k < 4; k++) {
            out += k <= n ? digits[v >> (18 - 6 * k) & 63] : '=';
        }
    }
    return out;
}

/* In lines of 76 characters, as MIME wants it (RFC 2045, 6.8). */
inline std::string base64_lines(const std::string &in)
{
    std::string out;
    for (size_t i = 0; i < in.size(); i += 57) {
        out += base64(in.substr(i, 57)) + "\r\n";
    }
    return out;
}
