/* An OpMetadataSet for tests. */
#pragma once

#include <optional>

extern "C" {
#include "proto/mail/metadata.h"
#include "proto/schema/metadata.pb-c.h"
}

#include "tests/unit/storage/apply/shard.h"

namespace shard_test
{

/* Without a value the entry is removed. */
using Changes = std::vector<std::pair<std::string, std::optional<std::string>>>;

inline std::string metadata_op(uint64_t account, const std::string &mailbox, const Changes &changes)
{
    Pb__OpMetadataSet op = PB__OP_METADATA_SET__INIT;
    std::vector<Pb__MetadataChange> list(changes.size());
    std::vector<Pb__MetadataChange *> pointers;
    for (size_t i = 0; i < changes.size(); i++) {
        pb__metadata_change__init(&list[i]);
        list[i].name = const_cast<char *>(changes[i].first.c_str());
        list[i].remove = !changes[i].second;
        if (changes[i].second) {
            list[i].value = bin(*changes[i].second);
        }
        pointers.push_back(&list[i]);
    }
    op.account = account;
    op.mailbox = const_cast<char *>(mailbox.c_str());
    op.changes = pointers.data();
    op.n_changes = pointers.size();
    return packed(&op.base);
}

inline enum err metadata_set(Shard &s, uint64_t account, const std::string &mailbox, const Changes &changes)
{
    Result r =
        s.apply_head(s.head_of(METHOD_METADATA_SET, account, {}), s.front + metadata_op(account, mailbox, changes));
    EXPECT_EQ(OK, r.error);
    return r.status;
}

} // namespace shard_test
