/* Any bytes as a message: however they are cut, the canonicaliser hashes what a verifier hashes. And as a key file:
 * they are refused with a reason, or the key can be published. */
extern "C" {
#include "frontend/sign/dkim_key.h"
}

#include "tests/unit/frontend/sign/dkim_model.hh"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const std::string message(data, data + size);
    const dkim_model::Hashes whole = dkim_model::signer(message);
    ASSERT(whole == dkim_model::verifier(message, whole.names));
    ASSERT(whole == dkim_model::signer(message, size % 5, 1 + size % 7));

    Pb__DkimKey key = PB__DKIM_KEY__INIT;
    SCOPED_ARENA(arena, 1 << 20);
    SCOPED_BUF(said, 4096);
    if (dkim_key_import(slice_make(data, size), &arena, &key, &said) == OK) {
        ASSERT(dkim_key_record(&key, &said) == OK);
    }
    ASSERT(said.len > 0);
    return 0;
}
