/* What the accounts hold at the end, against what the devices were told. */
extern "C" {
#include "storage/apply/copy/cross_receipt.h"
}

#include "../storage/wire.h"
#include "sharing.h"

namespace sharing
{

Sharing::Listing Sharing::read_folder(Account *a, const std::string &folder)
{
    auto read_now = [&](enum method m, const ProtobufCMessage *op) {
        post::Call c;
        Answer answer;
        c.shard = where(*a, nullptr);
        c.method = m;
        c.account = a->id;
        c.op = mail::pack(op);
        EXPECT_EQ(read(leader_of(c.shard), c, &answer), OK);
        return answer;
    };
    const Pb__ReadFetch fetch = fetch_of_dates(*a, folder);
    const Listing found = listing_of(read_now(METHOD_FETCH, &fetch.base));
    for (const auto &[uid, marker] : found) {
        Pb__ReadBody body = PB__READ_BODY__INIT;
        body.account = a->id;
        body.mailbox = fetch.mailbox;
        body.uid = uid;
        body.length = UINT32_MAX;
        EXPECT_TRUE(read_now(METHOD_BODY, &body.base).attach == messages_[marker].octets) << "message " << marker;
        EXPECT_EQ(moved_away_[Place(a->id, folder)].count(uid), 0u) << "UID " << uid << " was reported as moved";
    }
    return found;
}

void Sharing::check_copies(const Place &place, const Listing &found)
{
    std::map<uint64_t, unsigned> instances;
    for (const auto &[uid, marker] : found) {
        instances[marker]++;
    }
    for (const auto &[uid, marker] : promised_[place]) {
        EXPECT_TRUE(found.count(uid) != 0 && found.at(uid) == marker) << "COPYUID has named UID " << uid;
    }
    for (const auto &[account, originals] : originals_) {
        const Copies &copies = copies_[place][account];
        const unsigned n = instances[originals.begin()->second];
        EXPECT_TRUE(n >= copies.least && n <= copies.most)
            << n << " copies, not " << copies.least << " to " << copies.most;
        for (const auto &[uid, marker] : originals) {
            EXPECT_EQ(instances[marker], n) << "a COPY has made only some of its copies";
        }
    }
}

void Sharing::check_nothing_is_left(uint32_t shard)
{
    cluster::Node *n = leader_of(shard);
    struct store s = {};
    struct cross_key name = {};
    ASSERT_EQ(kv_begin(n->kv, false, &s.t), OK);
    EXPECT_EQ(volume_state_prefix(n->volume, shard_id{shard}, s.prefix), OK);
    while (cross_copy_next(&s, &name) == OK) {
        EXPECT_NE(where(*accounts_[name.account.v], nullptr), shard) << "a cross copy is left";
    }
    for (const auto &[id, a] : accounts_) {
        struct key prefix;
        struct scan sc = {};
        struct slice rest, value;
        key_account(&prefix, &s, {id}, ACCOUNT_RECEIPTS);
        EXPECT_EQ(scan_open(&sc, &s, &prefix), OK);
        while (where(*a, nullptr) == shard && scan_next(&sc, &rest, &value) == OK) {
            EXPECT_NE(get_le64(value.p), UINT64_MAX) << "a receipt was never released";
        }
        scan_close(&sc);
    }
    kv_abort(s.t);
}

void Sharing::check_end()
{
    std::map<uint64_t, unsigned> instances;
    for (auto &[id, a] : accounts_) {
        SCOPED_TRACE("account " + std::to_string(id));
        for (const char *folder : {options_.inbox.c_str(), "Drafts", "Sent"}) {
            for (const auto &[uid, marker] : read_folder(a.get(), folder)) {
                instances[marker]++;
            }
        }
        for (const char *folder : {"Archive", "Junk"}) {
            check_copies({id, folder}, read_folder(a.get(), folder));
        }
    }
    for (const auto &[marker, m] : messages_) {
        EXPECT_GE(instances[marker], m.least) << "message " << marker << " is lost";
        EXPECT_LE(instances[marker], m.most) << "message " << marker << " is there too often";
    }
    for (uint32_t shard = 0; shard < options.shards; shard++) {
        check_nothing_is_left(shard);
    }
}

} // namespace sharing
