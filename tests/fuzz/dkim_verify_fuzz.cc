/* Any bytes as a message, whose X-Key fields are the records in DNS: however its body is cut, the results are the same,
 * and their names are harmless. And as a body: it hashes as the model says. */
extern "C" {
#include "frontend/verify/dkim/dkim_header.h"
}

#include "tests/unit/frontend/verify/signatures_fixture.hh"

using namespace signed_mail;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const std::string message(data, data + size);
    Keys keys({{"brisbane._domainkey.football.example.com", {ED25519_RECORD}}});
    struct slice rest = of(message);
    for (struct dkim_header_field f; dkim_header_next(&rest, &f);) {
        if (slice_eq_str(f.name, "X-Key")) {
            keys.records["*"].emplace_back(f.value.p, f.value.p + f.value.n);
        }
    }
    keys.records["*"].push_back(RSA_RECORD);
    const Checked whole = check(message, keys);
    ASSERT(whole.begun == OK && whole.dkim.find("none") == std::string::npos);
    ASSERT(whole == check(message, keys, size % 5, 1 + size % 37));
    for (char c : whole.names) {
        ASSERT(isalnum(static_cast<uint8_t>(c)) || strchr("-_.+/, ", c) != nullptr);
    }
    for (enum dkim_form form : {DKIM_SIMPLE, DKIM_RELAXED}) {
        ASSERT(sha256(model_body(message, form)) == body_hash(message, form, size % 5, 1 + size % 61));
    }
    return 0;
}
