/* What parsing a JSON text would take, found in one pass without allocating. Pure. */
#pragma once

#include <stdint.h>

#include "proto/base/slice.h"

struct json_outline {
    size_t depth;        /* of the deepest value */
    uint64_t tree_bytes; /* an estimate of Jansson's memory, which can be eighty times the text's size */
};

/* The text need not be valid. */
struct json_outline json_outline_of(struct slice text);
