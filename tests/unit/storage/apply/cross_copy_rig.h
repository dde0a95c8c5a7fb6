/* A cross copy between two shards without Raft, which may be the same one: its frontend and its driver. */
#pragma once

extern "C" {
#include "proto/mail/actor.h"
#include "storage/driver/cross_driver.h"
}

#include "tests/unit/storage/apply/shard.h"

namespace cross_copy_test
{

using namespace shard_test;

struct Sent {
    enum method method;
    uint64_t account;
    std::string op, body;
};

inline Pb__Actor actor_of(uint64_t user)
{
    Pb__Actor actor = PB__ACTOR__INIT;
    actor.account = user;
    actor.domain = const_cast<char *>("example.test");
    return actor;
}

class CrossCopy
{
  public:
    /* The user is a guest in each account that is not its own; 0: in none. */
    CrossCopy(Shard &source, uint64_t from, Shard &target, uint64_t to, uint64_t user = 0)
        : source_(source), target_(target), user_(user)
    {
        struct cross_key name = {{from}, rng_u128(&source.rng)};
        id.assign(name.id.b, name.id.b + sizeof(name.id.b));
        cross_driver_init(&driver, source.shard, &name);
        opening.id = starting.id = bin(id);
        opening.account = starting.to_account = to;
        opening.to = const_cast<char *>("Archive");
        starting.account = from;
        starting.mailbox = source.mailbox_id(from, "INBOX");
        starting.to_shard = target.shard.v;
        starting.move = true;
    }
    ~CrossCopy()
    {
        cross_driver_fini(&driver);
    }
    CrossCopy(const CrossCopy &) = delete;

    enum err open()
    {
        return send({METHOD_CROSS_COPY_OPEN, opening.account, acting(opening.account) + packed(&opening.base), ""})
            .status;
    }
    enum err start(const std::string &set)
    {
        starting.uids = bin(set);
        return send({METHOD_CROSS_COPY_START, starting.account, acting(starting.account) + packed(&starting.base), ""})
            .status;
    }
    enum err begin(const std::string &set)
    {
        const enum err e = open();
        return e == OK ? start(set) : e;
    }

    /* One batch of the driver. False: the cross copy is over. */
    bool step()
    {
        struct store s = {};
        EXPECT_EQ(OK, kv_begin(source_.kv, false, &s.t));
        memcpy(s.prefix, source_.prefix, sizeof(s.prefix));
        const enum err e = cross_driver_next(&driver, &s, shards, source_.now_ms);
        kv_abort(s.t);
        EXPECT_EQ(OK, store_optional(e));
        for (size_t i = 0; e == OK && i < driver.n; i++) {
            const Result r = request(driver.batch[i]);
            cross_driver_answered(&driver, &driver.batch[i], r.status, packed_mail::view(r.bytes));
        }
        return e == OK && cross_driver_batch_end(&driver, source_.now_ms);
    }
    void until_sent(enum method method)
    {
        while (sent.back().method != method) {
            ASSERT_TRUE(step());
        }
    }
    /* Drives it to its end, and gives the refusal. */
    enum err finish()
    {
        for (int i = 0; i < 100 && (step() || driver.failed); i++) {
            source_.now_ms += driver.failed ? 1000 : 0;
        }
        EXPECT_EQ("", source_.check());
        EXPECT_EQ("", target_.check());
        auto r = UNPACK(Pb__OpCrossCopyEndResult, pb__op_cross_copy_end_result, decision_);
        if (r->copied != nullptr) {
            source_uids = uid_list(str(r->copied->source_uids));
            dest_uids = uid_list(str(r->copied->dest_uids));
            uidvalidity = r->copied->uidvalidity;
        }
        EXPECT_FALSE(decision_.bytes.empty());
        return err_from_wire(r->refusal);
    }

    Result send(const Sent &what, const Options &o = {})
    {
        Shard &s = what.account == starting.account ? source_ : target_;
        return send_to(s, what, o);
    }
    Result send_to(Shard &s, const Sent &what, const Options &o)
    {
        sent.push_back(what);
        const Result r = s.apply_head(s.head_of(what.method, what.account, o), what.op, what.body);
        EXPECT_EQ(OK, r.error);
        return r;
    }

    std::string id;
    Pb__OpCrossCopyOpen opening = PB__OP_CROSS_COPY_OPEN__INIT;
    Pb__OpCrossCopyStart starting = PB__OP_CROSS_COPY_START__INIT;
    struct cross_driver driver;
    std::vector<Sent> sent;
    std::vector<uint32_t> source_uids, dest_uids;
    uint32_t uidvalidity = 0;
    uint32_t shards = 2;
    std::map<uint32_t, Shard *> others; /* shards in which the driver may look for the target */

  private:
    static std::string text(const struct buf &b)
    {
        return std::string(reinterpret_cast<const char *>(buf_slice(&b).p), b.len);
    }
    std::string acting(uint64_t account) const
    {
        const Pb__Actor actor = actor_of(user_);
        packed_mail::Buffer front;
        if (user_ != 0 && user_ != account) {
            EXPECT_EQ(OK, actor_pack(&actor, &front.b));
        }
        return front.str();
    }
    Result request(const struct cross_request &r)
    {
        Result got;
        Options o;
        if (r.staged_index != 0) {
            got.status = target_.chunk(r.staged_index, text(r.body), r.staged_offset, r.staged_raw_bytes);
            return got;
        }
        o.request_id = r.own_id ? id.data() : nullptr;
        const Sent what = {r.method, r.account.v, text(r.op), text(r.body)};
        got = others.count(r.shard.v) != 0 ? send_to(*others[r.shard.v], what, o) : send(what, o);
        if (r.own_id) {
            decision_ = got;
        }
        return got;
    }

    Shard &source_, &target_;
    uint64_t user_;
    Result decision_;
};

} // namespace cross_copy_test
