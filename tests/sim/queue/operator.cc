/* The operator gives random commands while the faults last. Afterwards the operator releases what is held, and the
 * queue must become empty by itself. */
#include <algorithm>

extern "C" {
#include "storage/apply/queue/queue_failure.h"
#include "storage/queue/hold.h"
#include "storage/queue/queue_index.h"
#include "storage/queue/queue_totals.h"
}

#include "sending.h"

namespace sending
{

constexpr uint64_t STOPPED_MS = 15000;
constexpr uint64_t SUSPECT_SILENT = 3;

/* At the state of the shard's leader. False: there is none. */
bool Sending::look(uint32_t shard, const std::function<void(const struct store *)> &at)
{
    cluster::Node *n = leader_of(shard);
    struct store s = {};
    if (n == nullptr || kv_mem_crashed(n->disk) || kv_begin(n->kv, false, &s.t) != OK) {
        return false;
    }
    EXPECT_EQ(volume_state_prefix(n->volume, {shard}, s.prefix), OK);
    at(&s);
    kv_abort(s.t);
    return true;
}

std::vector<Sending::Listed> Sending::parcels(uint32_t shard)
{
    std::vector<Listed> all;
    look(shard, [&](const struct store *s) {
        struct scan scan;
        struct queue_index_entry entry;
        ASSERT_EQ(queue_index_open(&scan, s), OK);
        while (queue_index_next(&scan, &entry) == OK) {
            struct parcel p = {};
            EXPECT_EQ(parcel_get(s, entry.id, &p), OK);
            all.push_back({shard, p.id, p.row, std::string(p.packed.p, p.packed.p + p.packed.n)});
        }
        scan_close(&scan);
    });
    return all;
}

/* It is scheduled, or was deferred by a clock that was days ahead. The next leaps bring its time. */
bool Sending::has_only_later_mail(uint32_t shard)
{
    if (!has_long_time()) {
        return false;
    }
    const std::vector<Listed> all = parcels(shard);
    return std::all_of(all.begin(), all.end(), [this](const Listed &p) {
        return p.row.state == PARCEL_WAITING && p.row.due_ms > wall_ms() + options.skew_ms + queue.lease_ms;
    });
}

bool Sending::is_empty()
{
    for (uint32_t shard = 1; shard < options.shards; shard++) {
        struct queue_totals totals = {};
        if (!look(shard, [&](const struct store *s) { EXPECT_EQ(queue_totals_get(s, &totals), OK); }) ||
            (totals.messages > 0 && !has_only_later_mail(shard))) {
            return false;
        }
    }
    return true;
}

void Sending::change(const Listed &p, Pb__OpQueueChange__How how)
{
    mail::Msg<Pb__QueueParcel> parcel(&pb__queue_parcel__descriptor, p.packed);
    for (size_t i = 0; i < parcel->n_rcpts; i++) {
        RecipientStatus &f = checker.recipients.at(parcel->rcpts[i]->address);
        f.dropped |= how == PB__OP_QUEUE_CHANGE__HOW__DROP;
        f.refused |= how == PB__OP_QUEUE_CHANGE__HOW__BOUNCE;
        trace(std::string(parcel->rcpts[i]->address) + " " + pb__op_queue_change__how__descriptor.values[how].name);
    }
    Parts parts;
    Pb__QueueRef ref = PB__QUEUE_REF__INIT;
    ref.account = p.id.account.v;
    ref.email = p.id.email;
    ref.parcel = p.id.number;
    Pb__OpQueueChange op = PB__OP_QUEUE_CHANGE__INIT;
    op.how = how;
    op.reason = parts.text("by the operator");
    parts.list(&op.refs, &op.n_refs, {&ref});
    start(call_at(operator_, p.shard, 0, METHOD_QUEUE_CHANGE, &op.base));
}

void Sending::set_switch(uint32_t shard, uint64_t account, bool stop)
{
    Parts parts;
    Pb__OpQueueSwitch op = PB__OP_QUEUE_SWITCH__INIT;
    op.account = account;
    op.stop = stop;
    op.reason = parts.text("by the operator");
    start(call_at(operator_, shard, account, METHOD_QUEUE_SWITCH, &op.base));
}

void Sending::command()
{
    const post::Account &a = *some_account();
    if (chance(97)) {
        std::vector<Listed> all = parcels(a.shard);
        auto how = static_cast<Pb__OpQueueChange__How>(below(PB__OP_QUEUE_CHANGE__HOW__BOUNCE + 1));
        if (!all.empty()) {
            change(all[below(all.size())], how);
        }
        return;
    }
    /* A release begins an account's counting anew, so accounts with limits are left alone. */
    uint64_t account = chance(30) ? 0 : a.id;
    if (!is_limited(account)) {
        set_switch(a.shard, account, true);
        later(below(STOPPED_MS), [this, shard = a.shard, account] { set_switch(shard, account, false); });
    }
}

void Sending::drop_undeliverable(const Listed &p)
{
    mail::Msg<Pb__QueueParcel> parcel(&pb__queue_parcel__descriptor, p.packed);
    for (size_t i = 0; i < parcel->n_rcpts; i++) {
        checker.recipients.at(parcel->rcpts[i]->address).held = true;
    }
    change(p, PB__OP_QUEUE_CHANGE__HOW__DROP);
}

/* The operator hears the alert and does nothing, so such mail may be dropped after 30 days. */
void Sending::see_undeliverable()
{
    for (uint32_t shard = 1; shard < options.shards; shard++) {
        for (const Listed &p : parcels(shard)) {
            if (!queue_is_undeliverable(&p.row)) {
                continue;
            }
            mail::Msg<Pb__QueueParcel> parcel(&pb__queue_parcel__descriptor, p.packed);
            for (size_t i = 0; i < parcel->n_rcpts; i++) {
                checker.recipients.at(parcel->rcpts[i]->address).dropped = true;
            }
        }
    }
}

/* Only what waits for an operator gets a command: any other would hide a parcel that the scheduler has forgotten. */
void Sending::release_all(uint32_t shard)
{
    look(shard, [&](const struct store *s) {
        struct account_id held = {0};
        for (; hold_next(s, held.v, &held) == OK; held.v++) {
            set_switch(shard, held.v, false);
        }
    });
    for (const Listed &p : parcels(shard)) {
        if (queue_is_undeliverable(&p.row)) {
            drop_undeliverable(p);
        } else if (p.row.state == PARCEL_HELD) {
            change(p, PB__OP_QUEUE_CHANGE__HOW__RELEASE);
        } else if (p.row.state == PARCEL_WAITING && p.row.silent >= SUSPECT_SILENT) {
            happened["suspects retried"]++;
            change(p, PB__OP_QUEUE_CHANGE__HOW__RETRY);
        }
        ASSERT_LT(now(), faults_ended_at_ + options.converge_ms * 3 / 4)
            << "a parcel does not leave: shard " << shard << ", account " << p.id.account.v << ", email " << p.id.email
            << ", parcel " << p.id.number << ", site " << p.row.site << ", state " << int{p.row.state} << ", attempt "
            << p.row.attempt;
    }
}

void Sending::wind_up()
{
    if (faults_ended_at_ == 0) {
        faults_ended_at_ = now();
        for (auto &n : nodes) {
            n->clock.wall_ms =
                std::max(n->clock.wall_ms, latest_wall_ms_); /* or retries wait for a clock that went back */
        }
    }
    housekeep(); /* purges the rows that moves have left */
    if (!limits_checked_) {
        auto is_home = [this](const auto &entry) { return where(*accounts_.at(entry.first), nullptr) != 0; };
        if (unanswered_ > 0 || moving_ || !std::all_of(submitted_.begin(), submitted_.end(), is_home)) {
            return;
        }
        check_limits();
        limits_checked_ = true;
    }
    drained_ = is_empty();
    for (uint32_t shard = 1; shard < options.shards && !drained_; shard++) {
        release_all(shard);
    }
}

} // namespace sending
