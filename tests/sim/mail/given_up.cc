/* Mail for recipients in several shards, of whom some are full or gone, and how each of them has ended. */
extern "C" {
#include "storage/apply/queue/queue_failure.h"
}

#include "../storage/wire.h"
#include "post.h"
#include "tests/unit/storage/apply/outcome_requests.h"

namespace post
{

constexpr uint64_t GONE_ACCOUNT = 9999;

static std::string address_of(uint64_t marker, uint64_t account)
{
    return std::to_string(marker) + ".u" + std::to_string(account) + "@sim.test";
}

static bool has_proven_sender(uint64_t marker)
{
    return marker % 2 == 0;
}

/* The device's own account takes the mail, so the answer can refuse nobody. */
void Post::deliver_widely(Device *d)
{
    uint64_t marker = next_marker_++;
    const Mail &m = ledger.mail(marker, below(post.mail_max / 4));
    uint32_t home = believed(*d, *d->account);
    outcome_requests::Delivery delivery;
    delivery.outcomes = false;
    delivery.origin_flags = QUEUE_FLAG_FORWARDED | (has_proven_sender(marker) ? 0 : QUEUE_FLAG_NO_DSN);
    auto add = [&](Account *a, uint32_t shard) {
        delivery.to.push_back({a->id, {}, {}, shard == home ? 0 : shard, address_of(marker, a->id), 0});
        a->expectations[marker];
    };
    for (auto &[id, a] : accounts_) {
        if (a.get() == d->account || (a->shard != 0 && chance(a->small ? 60 : 10))) {
            add(a.get(), believed(*d, *a));
        }
    }
    if (chance(30)) {
        gone_.id = GONE_ACCOUNT;
        add(&gone_, 1 + static_cast<uint32_t>(below(options.shards - 1)));
    }
    Pb__OpPurge empty = PB__OP_PURGE__INIT;
    CallRef c = call(d, METHOD_DELIVER, &empty.base);
    c->op = outcome_requests::delivery_op(delivery, m.body.size(), m.record);
    c->body = m.body;
    c->done = [this, d, marker, to = delivery.to](const Answer &r, Span) {
        d->busy = false;
        EXPECT_TRUE(r.status == OK || r.status == ERR_TIMEOUT) << "a delivery was refused: " << err_name(r.status);
        for (const auto &recipient : to) {
            Expectation &f =
                (recipient.account == GONE_ACCOUNT ? gone_ : *accounts_.at(recipient.account)).expectations[marker];
            f.acked = r.status == OK;
            f.impossible = r.status != OK && r.sure;
        }
    };
    d->busy = true;
    start(c);
}

/* --- the end --- */

void Post::each_parcel(uint32_t shard, uint64_t account,
                       const std::function<void(const struct parcel_row &, const Pb__QueueParcel &)> &see)
{
    cluster::Node *n = leader_of(shard);
    struct store s = {};
    struct parcel p;
    struct arena arena;
    ASSERT_EQ(volume_state_prefix(n->volume, {shard}, s.prefix), OK);
    ASSERT_EQ(kv_begin(n->kv, false, &s.t), OK);
    arena_init(&arena, SIZE_MAX / 2);
    for (struct parcel_id from = {{account}, 0, 0}; parcel_next(&s, from, &p) == OK; from.number = p.id.number + 1) {
        Pb__QueueParcel *content = nullptr;
        EXPECT_EQ(parcel_unpack(&p, &arena, &content), OK);
        see(p.row, *content);
        from.email = p.id.email;
    }
    arena_fini(&arena);
    kv_abort(s.t);
}

/* The failures of copies are in their shard's own queue. */
GivenUp Post::given_up()
{
    GivenUp all;
    for (uint32_t shard = 1; shard < options.shards; shard++) {
        each_parcel(shard, 0, [&](const struct parcel_row &row, const Pb__QueueParcel &p) {
            Failure f = {End::HELD, 0};
            if (p.action == PB__QUEUE_ACTION__ACTION_FAILED) {
                f = p.for_owner ? Failure{End::OWNER_TOLD, p.owner} : Failure{End::SENDER_TOLD, 0};
            } else {
                EXPECT_TRUE(queue_is_undeliverable(&row)) << p.rcpts[0]->address << " is neither told nor held";
            }
            const char *const names[] = {"whose sender is told", "whose owner is told", "held as undeliverable"};
            happened[std::string("recipients ") + names[static_cast<int>(f.end)]] += p.n_rcpts;
            happened["recipients given up"] += p.n_rcpts;
            for (size_t i = 0; i < p.n_rcpts; i++) {
                all[p.rcpts[i]->address].push_back(f);
            }
        });
    }
    return all;
}

/* Tells the ledger which mail the account need not have. */
void Post::check_given_up(Account *a, const GivenUp &all)
{
    for (auto &[marker, f] : a->expectations) {
        auto found = all.find(address_of(marker, a->id));
        f.given_up = found != all.end();
        if (f.given_up) {
            SCOPED_TRACE(found->first);
            EXPECT_TRUE(a->small || a == &gone_) << "it has failed without a cause";
            EXPECT_TRUE(found->second == failure_of(has_proven_sender(marker), a == &gone_ ? 0 : a->id))
                << "its failure has taken " << found->second.size() << " steps, the first of kind "
                << static_cast<int>(found->second[0].end) << " for account " << found->second[0].owner;
        }
    }
}

} // namespace post
