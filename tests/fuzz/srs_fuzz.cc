/* Any text as a recipient is refused or reversed. Any sender that SMTP takes is rewritten to a path that SMTP takes,
 * and that leads back to such a path: the sender's, unless another forwarder had rewritten it. */
#include <string>

extern "C" {
#include "frontend/sign/srs_address.h"
#include "frontend/smtp/syntax/smtp_path.h"
#include "proto/base/assert.h"
#include "proto/base/scope.h"
}

static bool parse(const std::string &address, struct smtp_path *out)
{
    struct slice rest;
    return smtp_path_parse(slice_str(("<" + address + ">").c_str()), false, out, &rest) == OK && rest.n == 0;
}

/* What may be sent to is a path that SMTP takes. */
static void evaluate(const std::string &text)
{
    struct smtp_path path;
    const struct slice all = slice_make(text.data(), text.size());
    (void)mail_address_valid(all, MAIL_ADDRESS_HOSTED);
    ASSERT(!mail_address_valid(all, MAIL_ADDRESS_PLAIN) || mail_address_valid(all, MAIL_ADDRESS_REMOTE));
    if (mail_address_valid(all, MAIL_ADDRESS_REMOTE)) {
        char *ascii;
        SCOPED_ARENA(arena, 16384);
        ASSERT(mail_address_to_ascii(&arena, all, &ascii) == OK && parse(ascii, &path));
    }
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const std::string text(data, data + size);
    uint8_t secret[] = "key";
    ProtobufCBinaryData key = {sizeof(secret), secret};
    Pb__SrsKeys keys = PB__SRS_KEYS__INIT;
    keys.keys = &key;
    keys.n_keys = 1;
    const struct srs srs = {&keys, 20000, size % 2 == 0, {size % 3, 1}};
    struct smtp_path sender, path;
    const char *address;
    SCOPED_ARENA(arena, 16384);
    evaluate(text);
    ASSERT(srs_address_reverse(&srs, text.c_str(), &arena, &address) != ERR_NOMEM);
    if (!parse(text, &sender) ||
        srs_address_forward(&srs, sender.mailbox, slice_str("b.test"), &arena, &address) != OK) {
        return 0;
    }
    ASSERT(parse(address, &path));
    ASSERT(srs.without_tokens || (!path.utf8 && mail_address_split_str(address).local.n <= MAIL_LOCAL_RFC_BYTES_MAX));
    ASSERT(srs_address_reverse(&srs, path.mailbox, &arena, &address) == OK);
    ASSERT(parse(address, &path));
    ASSERT(slice_istarts_with(slice_str(sender.lookup), "SRS") ||
           mail_address_same(&arena, slice_str(path.lookup), slice_str(sender.lookup)));
    return 0;
}
