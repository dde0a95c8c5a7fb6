/* A shard without Raft that keeps its log, and writes the files of a backup. */
#pragma once

extern "C" {
#include "replication/log/saved.h"
}

#include "files.h"
#include "tests/unit/storage/apply/shard.h"

namespace backup_test
{

using shard_test::simple_mail;
using Rows = std::map<std::string, std::string>;

inline std::string row(const std::string &key, const std::string &value)
{
    std::string s(7, '\0');
    uint8_t *p = reinterpret_cast<uint8_t *>(&s[0]);
    put_le16(p, static_cast<uint16_t>(key.size()));
    put_le32(p + 3, static_cast<uint32_t>(value.size()));
    return s + key + value;
}

inline std::string entry_bytes(uint64_t index, uint64_t term, const std::string &data, const std::string &body)
{
    struct repl_entry e = {};
    struct buf b;
    e.head.index = index;
    e.head.term = term;
    e.head.type = data.empty() ? REPL_ENTRY_BARRIER : REPL_ENTRY_COMMAND;
    e.head.data = slice_of(data);
    e.body = slice_of(body);
    buf_init(&b, SAVED_ENTRY_BYTES_MAX);
    EXPECT_EQ(OK, saved_entry_put(&b, &e));
    std::string s = string_of(buf_slice(&b));
    buf_fini(&b);
    return s;
}

/* Without the log and what is not the state's. */
inline Rows state_rows(const Rows &all)
{
    Rows r;
    for (const auto &x : all) {
        if (strchr("BPQS", x.first[0]) != nullptr) {
            r.insert(x);
        }
    }
    return r;
}

class Source
{
  public:
    explicit Source(uint32_t number, uint64_t seed) : s(number), shard(number)
    {
        rng_seeded_init(&dice, seed);
        s.on_entry = [this](uint64_t index, const struct entry_head &h, const std::string &op,
                            const std::string &body) {
            std::string data(ENTRY_HEAD_BYTES, '\0');
            entry_head_encode(&h, reinterpret_cast<uint8_t *>(&data[0]));
            log.push_back(entry_bytes(index, s.term, data + op, body));
            last_ms = h.entry_ms;
        };
    }
    void make_account(uint64_t id)
    {
        ASSERT_EQ(OK, s.create_account(id));
        accounts.push_back(id);
    }
    /* Carries out a random operation. Most of them change something. */
    void something()
    {
        uint64_t id = accounts[rng_below(&dice, accounts.size())];
        std::string box = rng_below(&dice, 2) == 0 ? "INBOX" : "Sent";
        uint64_t mailbox = s.mailbox_id(id, box);
        uint32_t uid = static_cast<uint32_t>(1 + rng_below(&dice, 20));
        std::string text(rng_below(&dice, 9000), static_cast<char>('a' + rng_below(&dice, 26)));
        shard_test::Mail mail = simple_mail(static_cast<int>(rng_below(&dice, 40)), text + "\r\n");
        s.now_ms += rng_below(&dice, 60000);
        if (s.index > 30) { /* from here on the forms of mail are mixed */
            s.level = LEVEL_PACKED;
            s.packs = s.index % (PACKED_ALL + 1);
        }
        switch (rng_below(&dice, 9)) {
        case 0:
            s.store(id, mailbox, shard_test::uids({uid}), 1, FLAG_SEEN);
            break;
        case 1:
            s.expunge(id, mailbox, shard_test::uids({uid}), false);
            break;
        case 2:
            s.copy(id, mailbox, shard_test::uids({uid}), "Archive");
            break;
        case 3:
            s.move(id, mailbox, shard_test::uids({uid}), "Trash");
            break;
        case 4:
            s.create(id, "F" + std::to_string(rng_below(&dice, 6)));
            break;
        case 5:
            s.remove(id, "F" + std::to_string(rng_below(&dice, 6)));
            break;
        case 6:
            s.append(id, box, mail, FLAG_FLAGGED);
            break;
        default:
            s.deliver(accounts, mail);
            break;
        }
    }
    Rows state()
    {
        return state_rows(s.rows());
    }
    uint64_t index() const
    {
        return s.index - 1;
    }
    File full(uint64_t wall_ms)
    {
        std::vector<std::string> records;
        struct backup_end end = {};
        for (const auto &x : state()) {
            records.push_back(row(x.first, x.second));
        }
        end.index = index();
        end.term = s.term;
        end.wall_ms = wall_ms;
        end.records = records.size();
        log.clear();
        first = s.index;
        return write_file(head_of(BACKUP_FULL, shard, 0, 0, shards), records, end);
    }
    File logged(uint64_t wall_ms)
    {
        struct backup_end end = {};
        end.index = index();
        end.term = s.term;
        end.wall_ms = wall_ms;
        end.records = log.size();
        File f = write_file(head_of(BACKUP_LOG, shard, first, s.term, shards), log, end);
        log.clear();
        first = s.index;
        return f;
    }
    shard_test::Shard s;
    uint32_t shard;
    struct rng dice;
    std::vector<uint64_t> accounts;
    std::vector<std::string> log;
    uint64_t first = 0;
    uint64_t last_ms = 0;
    uint32_t shards = 4;
};

} // namespace backup_test
