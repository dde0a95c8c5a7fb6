/* Packed requests about Sieve scripts. */
#pragma once

extern "C" {
#include "proto/mail/script.h"
#include "proto/schema/script.pb-c.h"
}

#include "tests/unit/storage/apply/shard.h"

namespace script_requests
{

using namespace shard_test;

/* The piece of a script at an offset. */
inline std::string piece(uint64_t account, std::string name, const std::string &program, const std::string &text,
                         uint64_t version = 0, uint32_t offset = 0)
{
    Pb__OpScriptPut op = PB__OP_SCRIPT_PUT__INIT;
    std::string bytes = (program + text).substr(offset, SCRIPT_PIECE_BYTES);
    op.account = account;
    op.name = name.data();
    op.program_bytes = static_cast<uint32_t>(program.size());
    op.text_bytes = static_cast<uint32_t>(text.size());
    op.version = version;
    op.offset = offset;
    op.piece = bin(bytes);
    return packed(&op.base);
}

/* To be appended to a piece. */
inline std::string comparing(uint64_t replaced, uint64_t active, bool activate)
{
    Pb__OpScriptPut op = PB__OP_SCRIPT_PUT__INIT;
    Pb__ScriptCompare compare = PB__SCRIPT_COMPARE__INIT;
    compare.replaced = replaced;
    compare.active = active;
    compare.activate = activate;
    op.compare = &compare;
    return packed(&op.base);
}

inline std::string activation(uint64_t account, std::string name)
{
    Pb__OpScriptActivate op = PB__OP_SCRIPT_ACTIVATE__INIT;
    op.account = account;
    op.name = name.data();
    return packed(&op.base);
}

inline std::string renaming(uint64_t account, std::string from, std::string to)
{
    Pb__OpScriptRename op = PB__OP_SCRIPT_RENAME__INIT;
    op.account = account;
    op.from = from.data();
    op.to = to.data();
    return packed(&op.base);
}

inline std::string deletion(uint64_t account, std::string name)
{
    Pb__OpScriptDelete op = PB__OP_SCRIPT_DELETE__INIT;
    op.account = account;
    op.name = name.data();
    return packed(&op.base);
}

/* "on" is active, "off" is not, and "draft" lacks its last byte. Returns the draft's version. */
inline uint64_t give_scripts(Shard &s, uint64_t account)
{
    for (const char *name : {"on", "off"}) {
        EXPECT_EQ(
            OK, apply_packed(s, METHOD_SCRIPT_PUT, account, piece(account, name, "p", std::string(5000, 't'))).status);
    }
    EXPECT_EQ(OK, apply_packed(s, METHOD_SCRIPT_ACTIVATE, account, activation(account, "on")).status);
    Result r =
        apply_packed(s, METHOD_SCRIPT_PUT, account, piece(account, "draft", "p", std::string(SCRIPT_PIECE_BYTES, 'd')));
    EXPECT_EQ(OK, r.status);
    return UNPACK(Pb__OpScriptPutResult, pb__op_script_put_result, r)->version;
}

} // namespace script_requests
