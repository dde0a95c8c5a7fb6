#include "proto/base/hex.h"

int hex_octet(struct slice text, size_t at)
{
    if (at + 1 >= text.n) {
        return -1;
    }
    int high = hex_value(text.p[at]);
    int low = hex_value(text.p[at + 1]);
    if (high < 0 || low < 0) {
        return -1;
    }
    return high << 4 | low;
}

void hex_encode(struct slice bytes, char *out)
{
    for (size_t i = 0; i < bytes.n; i++) {
        out[2 * i] = hex_lower(bytes.p[i] >> 4);
        out[2 * i + 1] = hex_lower(bytes.p[i]);
    }
}

bool hex_decode(struct slice text, uint8_t *out)
{
    for (size_t at = 0; at < text.n; at += 2) {
        int octet = hex_octet(text, at);
        if (octet < 0) {
            return false;
        }
        out[at / 2] = (uint8_t)octet;
    }
    return true;
}
