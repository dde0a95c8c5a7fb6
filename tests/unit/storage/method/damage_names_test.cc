/* Damaged bodies and rows get the names of their messages, and a scrub finds bodies that are not all there. */
extern "C" {
#include "proto/schema/damage.pb-c.h"
#include "replication/log/kv_checked.h"
#include "storage/apply/scrub_row.h"
}

#include "tests/unit/storage/apply/shard.h"

using namespace shard_test;

namespace
{

constexpr uint64_t kFirstAccount = 5;
constexpr uint64_t kSecondAccount = 6;
using Names = std::vector<std::string>;

struct Store {
    struct kv *inner = nullptr;
    struct kv *checked = nullptr;
    Store()
    {
        EXPECT_EQ(OK, kv_mem_new(&inner));
        EXPECT_EQ(OK, kv_checked_open(inner, &checked));
        EXPECT_EQ(OK, kv_checked_start(checked));
    }
    ~Store()
    {
        kv_close(checked);
    }
    Store(const Store &) = delete;
};

std::string be(uint64_t v, size_t bytes)
{
    uint8_t b[8];
    put_be64(b, v);
    return std::string(reinterpret_cast<const char *>(b) + 8 - bytes, bytes);
}

class Damage : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(OK, s.create_account(kFirstAccount));
        ASSERT_EQ(OK, s.create_account(kSecondAccount));
        inbox = s.mailbox_id(kFirstAccount, "INBOX");
    }

    /* Returns the index of its body. */
    uint64_t append_staged()
    {
        const Mail mail = simple_mail(1, std::string(300000, 'x') + "\r\n");
        Pb__OpStageBegin begin = PB__OP_STAGE_BEGIN__INIT;
        Pb__BodySource body = PB__BODY_SOURCE__INIT;
        Pb__OpAppend op = PB__OP_APPEND__INIT;
        op.account = begin.account = kFirstAccount;
        body.size = begin.size = static_cast<uint32_t>(mail.raw.size());
        body.staged_index = s.index;
        EXPECT_EQ(OK, s.apply(METHOD_STAGE_BEGIN, &begin.base, kFirstAccount).status);
        for (size_t off = 0; off < mail.raw.size(); off += STAGE_CHUNK_BYTES) {
            s.put_staged(body.staged_index, mail.raw.substr(off, STAGE_CHUNK_BYTES), off);
        }
        op.mailbox = const_cast<char *>("INBOX");
        op.body = &body;
        op.record = bin(mail.record);
        EXPECT_EQ(OK, s.apply(METHOD_APPEND, &op.base, kFirstAccount).status);
        return body.staged_index;
    }

    /* Behind the checksums' back. An empty value deletes the row. */
    void overwrite(const std::string &key, const std::string &value)
    {
        const std::string whole = std::string(reinterpret_cast<const char *>(s.prefix), 4) + key;
        const struct slice k = slice_make(whole.data(), whole.size());
        struct kv_txn *t = nullptr;
        ASSERT_EQ(OK, kv_begin(store.inner, true, &t));
        EXPECT_EQ(OK, value.empty() ? kv_del(t, k) : kv_put(t, k, slice_make(value.data(), value.size())));
        ASSERT_EQ(OK, kv_commit(t));
    }

    Names names_of(Pb__Damage damage)
    {
        Names names;
        std::string position;
        Pb__Damage *list = &damage;
        Pb__ReadDamageNames req = PB__READ_DAMAGE_NAMES__INIT;
        req.damage = &list;
        req.n_damage = 1;
        pages = 0;
        do {
            req.position = bin(position);
            const Result r = s.read(METHOD_DAMAGE_NAMES, &req.base);
            EXPECT_EQ(OK, r.status);
            const auto page = UNPACK(Pb__ReadDamageNamesResult, pb__read_damage_names_result, r);
            for (size_t i = 0; i < page->n_names; i++) {
                const Pb__DamageName *n = page->names[i];
                names.push_back(std::string(n->name) + " " + n->folder + " " + std::to_string(n->uid) +
                                (n->kind == PB__DAMAGE_NAME__KIND__KEPT ? " kept" : ""));
            }
            position = page->next_position.len > 0 ? str(page->next_position) : "";
        } while (!position.empty() && ++pages < 100);
        return names;
    }

    Names names_of_body(uint64_t index, uint32_t ordinal = 0)
    {
        Pb__Damage d = PB__DAMAGE__INIT;
        d.is_body = true;
        d.index = index;
        d.ordinal = ordinal;
        return names_of(d);
    }

    Names names_of_row(const std::string &key)
    {
        Pb__Damage d = PB__DAMAGE__INIT;
        d.key = bin(key);
        return names_of(d);
    }

    /* How many rows name a body that is not all there. */
    int scrub()
    {
        int found = 0;
        struct kv_txn *t = nullptr;
        const auto rows = s.state();
        EXPECT_EQ(OK, kv_begin(store.checked, false, &t));
        for (const auto &row : rows) {
            const std::string key = std::string(reinterpret_cast<const char *>(s.prefix), 5) + row.first;
            found += storage_scrub_row(nullptr, t, s.prefix, slice_make(key.data(), key.size()),
                                       slice_make(row.second.data(), row.second.size())) == ERR_CORRUPT;
        }
        kv_abort(t);
        return found;
    }

    std::string message_key(uint32_t uid) const
    {
        return "Sa" + be(kFirstAccount, 8) + "m" + be(inbox, 4) + be(uid, 4);
    }

    Store store;
    Shard s{1, 7, store.checked};
    uint64_t inbox = 0;
    int pages = 0;
};

TEST_F(Damage, ABodyHasTheNamesOfAllItsMessages)
{
    ASSERT_EQ(OK, s.append(kFirstAccount, "INBOX", simple_mail(1)).status);
    const uint64_t body = s.index;
    ASSERT_EQ(OK, s.deliver({kFirstAccount, kSecondAccount}, simple_mail(2)).status);
    ASSERT_EQ(OK, s.create(kFirstAccount, "Work/2026").status);
    ASSERT_EQ(OK, s.copy(kFirstAccount, inbox, uids({2}), "Work/2026").status);
    s.keeps = true;
    ASSERT_EQ(OK, s.expunge(kFirstAccount, inbox, uids({2})).status);
    EXPECT_EQ(
        Names({"user5@example.test Work/2026 1", "user5@example.test INBOX 2 kept", "user6@example.test INBOX 1"}),
        names_of_body(body));
    EXPECT_EQ(Names(), names_of_body(body + 1));
}

TEST_F(Damage, APieceHasTheNameOfItsMessage)
{
    append_staged();
    const uint64_t staged = append_staged();
    const uint64_t piece = staged << 32 | STAGE_CHUNK_BYTES; /* as put_staged numbers them */
    append_staged();
    EXPECT_EQ(Names({"user5@example.test INBOX 2"}), names_of_body(piece, REPL_ORDINAL_PIECE));
    EXPECT_EQ(Names({"user5@example.test INBOX 2"}), names_of_row("P" + be(staged, 8) + be(0, 8)));
}

TEST_F(Damage, DamagedRowsAreNamedAndSteppedOver)
{
    const std::string email = "Sa" + be(kFirstAccount, 8) + "e" + be(2, 8);
    for (int i = 1; i <= 3; i++) {
        ASSERT_EQ(OK, s.append(kFirstAccount, "INBOX", simple_mail(i)).status);
    }
    overwrite(message_key(1), std::string(62, 'x'));
    overwrite(email, std::string(200, 'x'));
    EXPECT_EQ(Names({"user5@example.test INBOX 1"}), names_of_row(message_key(1)));
    EXPECT_EQ(Names({"user5@example.test INBOX 2"}), names_of_row(email));
    EXPECT_EQ(Names({"user5@example.test INBOX 3"}), names_of_body(s.index - 1));
}

TEST_F(Damage, ALargeShardIsNamedInPagesWithoutAGapOrADouble)
{
    const uint64_t body = s.index;
    ASSERT_EQ(OK, s.append(kFirstAccount, "INBOX", simple_mail(1)).status);
    for (uint32_t n = 1; n < 4608; n += std::min(n, 512u)) {
        ASSERT_EQ(OK, s.copy(kFirstAccount, inbox, uid_range(1, std::min(n, 512u)), "INBOX").status);
    }
    const Names names = names_of_body(body);
    EXPECT_GT(pages, 1);
    ASSERT_EQ(4608u, names.size());
    for (size_t i = 0; i < names.size(); i++) {
        ASSERT_EQ("user5@example.test INBOX " + std::to_string(i + 1), names[i]);
    }
}

TEST_F(Damage, AScrubFindsEveryChunkAndPieceThatIsMissing)
{
    struct rng dice;
    std::string noise(10000, 'x');
    rng_seeded_init(&dice, 1);
    for (char &c : noise) {
        c = static_cast<char>('0' + rng_below(&dice, 200));
    }
    append_staged();
    s.level = LEVEL_PACKED;
    for (uint32_t packs : {0u, PACKED_ALL}) {
        s.packs = packs;
        ASSERT_EQ(OK, s.append(kFirstAccount, "INBOX", simple_mail(1, noise)).status);
        ASSERT_EQ(OK, s.append(kFirstAccount, "INBOX", simple_mail(2, noise.substr(0, 2000))).status);
    }
    ASSERT_EQ(0, scrub());
    Shard stored(1, 7, store.inner);
    for (const auto &row : stored.rows()) {
        if (row.first[0] == 'B' || row.first[0] == 'P') {
            overwrite(row.first, "");
            EXPECT_EQ(1, scrub()) << testing::PrintToString(row.first);
            overwrite(row.first, row.second);
        }
    }
}

} // namespace
