/* A password hash of another server. One that is taken fits into Credentials, and its spelling for an export is the
 * same hash. */
extern "C" {
#include "frontend/auth/credentials_hash.h"
#include "proto/base/assert.h"
#include "proto/base/scope.h"
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct password_hash h, again;
    if (hash_parse(slice_make(data, size), "CRYPT", &h) != OK) {
        return 0;
    }
    SCOPED_BUF(text, h.kind == HASH_CLEAR ? 2 * HASH_CLEAR_BYTES_MAX : HASH_TEXT_BYTES_MAX - 1);
    ASSERT(hash_format(&h, &text) == OK && hash_parse(buf_slice(&text), nullptr, &again) == OK);
    ASSERT(strcmp(again.scheme, h.scheme) == 0 && again.kind == h.kind && again.rounds == h.rounds);
    ASSERT(slice_eq(slice_make(again.text, again.text_n), slice_make(h.text, h.text_n)));
    return 0;
}
