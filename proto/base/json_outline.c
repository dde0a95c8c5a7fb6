#include "proto/base/json_outline.h"

#include "proto/base/minmax.h"

/* What Jansson 2.14 allocates for each, with malloc's overhead. */
#define OBJECT_BYTES 224
#define ARRAY_BYTES 128
#define STRING_BYTES 80 /* or a member's name */
#define NUMBER_BYTES 32
#define SLOT_BYTES 16 /* in an array, or in an object's table */

struct json_outline json_outline_of(struct slice text)
{
    struct json_outline o = {.tree_bytes = text.n};
    size_t depth = 0;
    bool in_string = false;
    bool in_number = false;
    for (size_t i = 0; i < text.n; i++) {
        const uint8_t c = text.p[i];
        if (in_string) {
            i += c == '\\';
            in_string = c != '"';
            continue;
        }
        const bool is_digit = c >= '0' && c <= '9';
        o.tree_bytes += (uint64_t)((c == '{') * OBJECT_BYTES + (c == '[') * ARRAY_BYTES + (c == '"') * STRING_BYTES +
                                   (is_digit && !in_number) * NUMBER_BYTES + (c == ',') * SLOT_BYTES);
        in_number = is_digit;
        in_string = c == '"';
        depth += c == '[' || c == '{';
        depth -= (c == ']' || c == '}') && depth > 0;
        o.depth = size_max(o.depth, depth);
    }
    return o;
}
