/* An OAuth login. The first line of the input is read as a SASL message, as a token and as claims; the rest as an
 * issuer's keys. The first line is also read as a token of the API, and as a TOTP code. */
#include <initializer_list>

extern "C" {
#include "frontend/auth/credentials_token.h"
#include "frontend/auth/sasl_token.h"
#include "frontend/external/external.h"
#include "frontend/external/jwt.h"
#include "frontend/external/token_claims.h"
#include "proto/base/assert.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
}

static void claims_check(const json_t *claims, enum token_kind kind)
{
    Pb__Issuer issuer = PB__ISSUER__INIT;
    issuer.url = const_cast<char *>("https://sso.test");
    issuer.audience = const_cast<char *>("mail");
    issuer.claim = const_cast<char *>("email");
    const struct token_demands demands = {&issuer, "a@example.test", 1000};
    for (auto check : {token_claims_check, token_claims_check_introspected}) {
        SCOPED_BUF(why, 1024);
        enum err e = check(claims, kind, &demands, &why);
        ASSERT(e != OK || kind != TOKEN_REFRESH);
        if (e == OK) {
            e = token_claims_check_userinfo(claims, claims, &demands, &why);
        }
        ASSERT(e == OK || (e == ERR_AUTH && why.len > 0));
        ASSERT(e != OK || slice_istarts_with(slice_str(http_json_text(claims, "email")), "a@"));
    }
}

static void token_check(struct slice token, const json_t *keys)
{
    SCOPED(jwt_fini) struct jwt jwt = {};
    SCOPED_BUF(why, 1024);
    SCOPED_ARENA(arena, 64 * 1024);
    (void)external_token_user(token, &arena);
    if (jwt_parse(token, &jwt, &why) == OK) {
        claims_check(jwt.claims, token_kind_of(token, &jwt, nullptr));
        ASSERT(jwt_verify(&jwt, nullptr) != OK);
        const enum err e = jwt_verify(&jwt, keys);
        ASSERT(e == OK || e == ERR_AUTH || e == ERR_NOTFOUND);
    }
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice rest = slice_make(data, size);
    const struct slice line = piece_cut(&rest, '\n');
    struct auth_request request = {};
    SCOPED_BUF(user, 1024);
    SCOPED_JSON(keys) = http_json_parse(rest, 0);
    SCOPED_JSON(claims) = http_json_parse(line, JSON_REJECT_DUPLICATES);
    if (sasl_oauthbearer_parse(line, &user, &request) == OK || sasl_xoauth2_parse(line, &request) == OK) {
        for (size_t i = 0; i < request.token.n; i++) {
            ASSERT(request.token.p[i] > ' ' && request.token.p[i] <= '~');
        }
        token_check(request.token, keys);
    }
    token_check(line, keys);
    const struct jwt opaque = {};
    claims_check(claims, token_kind_of(rest, &opaque, claims));
    ASSERT(token_secret_id(line) == 0 || line.n == TOKEN_TEXT_BYTES);
    ASSERT(totp_step_find(rest, line, 0, 0) <= 1);
    return 0;
}
