/* A request that adds a token. */
#pragma once

extern "C" {
#include "proto/schema/token.pb-c.h"
}

struct TokenOp {
    TokenOp(uint64_t id, Pb__TokenKind kind, Pb__TokenRole role, const char *scope = "", const char *mailbox = "",
            int64_t expires_s = 0)
    {
        token.id = id;
        token.kind = kind;
        token.role = role;
        token.scope = const_cast<char *>(scope);
        token.mailbox = const_cast<char *>(mailbox);
        token.expires_s = expires_s;
        token.digest = {sizeof(digest), digest};
        op.add = &token;
    }
    TokenOp(const TokenOp &) = delete;

    uint8_t digest[32] = {};
    Pb__Token token = PB__TOKEN__INIT;
    Pb__OpTokenSet op = PB__OP_TOKEN_SET__INIT;
};
