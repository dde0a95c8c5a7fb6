/* What pillarbox-ldap reads: a request, a user's name in the filter, and its configuration. */
#include <string>

extern "C" {
#include "deploy/ldap/ldapd_config.h"
#include "deploy/ldap/ldapd_filter.h"
#include "deploy/ldap/ldapd_request.h"
#include "proto/base/assert.h"
#include "proto/base/scope.h"
}

/* The value has nothing that a filter gives a meaning to, and reads back as the name. */
static void filter_check(struct slice user)
{
    std::string value;
    SCOPED_BUF(filter, 3 * user.n + 1);
    ASSERT(ldapd_filter_write("%u", user, &filter) == OK);
    const std::string text(buf_slice(&filter).p, buf_slice(&filter).p + filter.len);
    ASSERT(text.find_first_of(std::string("()*=&|!\0", 8)) == std::string::npos);
    for (size_t i = 0; i < text.size(); i++) {
        value += text[i];
        if (text[i] == '\\') {
            value.back() = (char)std::stoi(text.substr(i + 1, 2), nullptr, 16);
            i += 2;
        }
    }
    ASSERT(slice_eq(user, slice_make(value.data(), value.size())));
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct slice input = slice_make(data, size);
    struct ldapd_request request, half;
    struct ldapd_config config;
    SCOPED_ARENA(arena, 1024 * 1024);
    SCOPED_BUF(why, 1024);
    filter_check(input);
    if (ldapd_request_parse(input, &arena, &request) == OK) {
        ASSERT(!request.complete || request.user[0] != '\0');
        ASSERT(ldapd_request_parse(slice_sub(input, 0, size / 2), &arena, &half) == OK);
    }
    if (ldapd_config_parse(slice_sub(input, 0, 2048), &arena, &config, &why) == OK) {
        SCOPED_BUF(filter, 64 * 1024);
        ASSERT(ldapd_filter_write(config.filter, slice_str("a@example.test"), &filter) == OK);
    }
    return 0;
}
