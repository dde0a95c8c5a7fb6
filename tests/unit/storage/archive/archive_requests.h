/* Requests of the archiver, made by hand. A pack's id is one letter, repeated. */
#pragma once

extern "C" {
#include "proto/schema/archive.pb-c.h"
}

#include "tests/unit/storage/apply/shard.h"

namespace archive_requests
{

using shard_test::bin;
using shard_test::packed;

struct Request {
    enum method method;
    std::string op;
    std::string body = {};
};

inline Request pack_step(uint64_t account, char pack, Pb__OpArchivePack__Step step)
{
    const std::string id(16, pack), sha256(32, 's');
    Pb__OpArchivePack op = PB__OP_ARCHIVE_PACK__INIT;
    op.account = account;
    op.pack = bin(id);
    op.step = step;
    op.bytes = 100;
    op.sha256 = op.contents = bin(sha256);
    op.copies = 1;
    return {METHOD_ARCHIVE_PACK, packed(&op.base)};
}

/* The hole is the octets 10 to 14. Pack 0 is a recall, and an empty body keeps the stub. */
inline Request email_step(uint64_t account, uint64_t email, char pack, const std::string &body,
                          const std::function<void(Pb__ArchiveLocation &)> &vary = nullptr)
{
    const std::string id(16, pack), key(32, 'k');
    uint32_t holes[] = {10, 5}, frame_end = 30;
    Pb__ArchiveLocation l = PB__ARCHIVE_LOCATION__INIT;
    Pb__BodySource source = PB__BODY_SOURCE__INIT;
    Pb__OpArchiveEmail op = PB__OP_ARCHIVE_EMAIL__INIT;
    l.email = op.email = email;
    l.pack = bin(id);
    l.pack_bytes = 100;
    l.key = bin(key);
    l.holes = holes;
    l.n_holes = 2;
    l.frame_ends = &frame_end;
    l.n_frame_ends = 1;
    if (vary) {
        vary(l);
    }
    source.size = static_cast<uint32_t>(body.size());
    op.account = account;
    op.location = pack == 0 ? nullptr : &l;
    op.body = body.empty() ? nullptr : &source;
    return {METHOD_ARCHIVE_EMAIL, packed(&op.base), body};
}

inline Request dead_step(char pack, Pb__OpArchiveDead__Step step)
{
    const std::string id(16, pack);
    Pb__OpArchiveDead op = PB__OP_ARCHIVE_DEAD__INIT;
    op.owner = 5;
    op.pack = bin(id);
    op.step = step;
    return {METHOD_ARCHIVE_DEAD, packed(&op.base)};
}

/* An email is archived, packed anew and recalled. */
inline std::vector<Request> story(uint64_t account, uint64_t email, const std::string &mail)
{
    Pb__OpArchiveRecall recall = PB__OP_ARCHIVE_RECALL__INIT;
    recall.account = account;
    recall.recalled = true;
    return {pack_step(account, 'a', PB__OP_ARCHIVE_PACK__STEP__OPEN),
            pack_step(account, 'a', PB__OP_ARCHIVE_PACK__STEP__UPLOADED),
            email_step(account, email, 'a', std::string(mail).erase(10, 5)),
            pack_step(account, 'a', PB__OP_ARCHIVE_PACK__STEP__CLOSE),
            pack_step(account, 'b', PB__OP_ARCHIVE_PACK__STEP__OPEN),
            pack_step(account, 'b', PB__OP_ARCHIVE_PACK__STEP__UPLOADED),
            email_step(account, email, 'b', ""),
            pack_step(account, 'a', PB__OP_ARCHIVE_PACK__STEP__KILL),
            {METHOD_ARCHIVE_RECALL, packed(&recall.base)},
            email_step(account, email, 0, mail),
            dead_step('c', PB__OP_ARCHIVE_DEAD__STEP__ADOPT),
            dead_step('c', PB__OP_ARCHIVE_DEAD__STEP__FORGET),
            {METHOD_ARCHIVE_PASS, ""}};
}

} // namespace archive_requests
