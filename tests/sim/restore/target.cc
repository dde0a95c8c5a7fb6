/* The empty cluster that is restored into. */
extern "C" {
#include "proto/schema/restore.pb-c.h"
}

#include "../storage/wire.h"
#include "restoring.h"

namespace restoring
{

constexpr uint64_t GROUPS_MS = 50;
constexpr uint64_t CALLS_MAX = 60; /* of a ctl that is killed */
constexpr int KILLS_MAX = 3;

/* As storage/node/writer/groups.c: the log skips, and then the standbys get their votes back. */
void Target::regroup(cluster::Node *n, uint32_t shard)
{
    struct restoring_row row = {};
    struct volume_status st;
    look(n, shard, [&](const struct store *s) { EXPECT_EQ(restoring_get(s, &row), OK); });
    n->wake_at = 0;
    if (row.phase == RESTORING_WIPING && volume_skip(n->volume, {shard}, row.floor) != OK) {
        return;
    }
    for (size_t i = 0; n->status(shard, &st) && !st.changing && i < st.n_servers; i++) {
        if (st.servers[i].role == RAFT_ROLE_STANDBY && st.match[i] + 10 >= st.log_last && st.match[i] != 0) {
            st.servers[i].role = RAFT_ROLE_VOTER;
            counts.changes += volume_change(n->volume, {shard}, st.servers, st.n_servers) == OK;
            return;
        }
    }
}

/* What a frontend asks, of any replica that has heard of the restore. */
void Target::probe(cluster::Node *n, uint32_t shard)
{
    Pb__ReadResolve resolve = PB__READ_RESOLVE__INIT;
    Pb__ReadMailboxes mailboxes = PB__READ_MAILBOXES__INIT;
    const std::string address = address_of(1);
    struct restoring_row row = {};
    post::Answer answer;
    post::Call c;
    look(n, shard, [&](const struct store *s) { EXPECT_EQ(restoring_get(s, &row), OK); });
    if (row.phase == RESTORING_NONE) {
        return;
    }
    resolve.address = mail::text(address);
    mailboxes.account = 1;
    c.shard = shard;
    c.method = shard == 0 ? METHOD_RESOLVE : METHOD_MAILBOXES;
    c.account = shard == 0 ? 0 : mailboxes.account;
    c.op = mail::pack(shard == 0 ? &resolve.base : &mailboxes.base);
    if (read(n, c, &answer) == ERR_UNAVAILABLE) {
        happened["requests turned away"]++;
        return;
    }
    for (uint32_t s = 0; s < options.shards; s++) {
        const uint32_t needed = shard == 0 && s != 0 ? RESTORING_OPEN : RESTORING_READY;
        ASSERT_GE(phases_[s], needed) << "shard " << shard << " serves, and shard " << s << " is not ready";
    }
}

void Target::clients()
{
    while (!later_.empty() && later_.begin()->first <= now()) {
        auto what = std::move(later_.begin()->second);
        later_.erase(later_.begin());
        what();
    }
    for (uint32_t shard = 0; now() % GROUPS_MS == 0 && shard < options.shards; shard++) {
        cluster::Node *n = leader_of(shard);
        if (n != nullptr && now() >= n->busy_until && !kv_mem_crashed(n->disk)) {
            regroup(n, shard);
        }
    }
    if (chance(10)) {
        probe(nodes[below(nodes.size())].get(), static_cast<uint32_t>(below(options.shards)));
    }
}

enum err Target::load(uint64_t calls)
{
    Ctl ctl(this, calls);
    struct backup_loaded loaded;
    packed_mail::Buffer why;
    const enum err e = backup_load(&ctl.connection, &cfg_, &loaded, &why.b);
    EXPECT_TRUE(e == OK || e == ERR_EXISTS || ctl.calls_left == 0) << err_name(e) << ": " << why.str();
    happened["runs of ctl killed"] += e == ERR_CLOSED;
    return e;
}

/* While one ctl is between two calls, another one runs. */
void Target::calling()
{
    if (chance(20)) {
        step_ms(below(300));
    }
    if (may_overlap_ && chance(2)) {
        may_overlap_ = false;
        EXPECT_NE(load(below(CALLS_MAX)), ERR_EXISTS);
        happened["runs of ctl that overlap"]++;
        may_overlap_ = true;
    }
}

void Target::replied(Ctl *ctl, uint32_t shard, enum method m, const ProtobufCMessage *reply)
{
    if (m != METHOD_RESTORE) {
        return;
    }
    const auto *result = reinterpret_cast<const Pb__OpRestoreResult *>(reply);
    if (!to_be_dropped_) {
        phases_[shard] = result->until_ms == cfg_.until_ms ? std::max(phases_[shard], result->phase) : 0;
    } else if (result->phase >= RESTORING_LOADED && (chance(30) || result->phase == RESTORING_READY)) {
        ctl->calls_left = 0;
    }
}

void Target::restore(const Saved &saved, uint64_t until_ms, uint64_t other_ms)
{
    begin();
    cfg_.set = &saved.set;
    cfg_.dir = saved.dir.c_str();
    if (other_ms != 0) {
        cfg_.until_ms = other_ms;
        to_be_dropped_ = true;
        ASSERT_EQ(load(UINT64_MAX), ERR_CLOSED);
        to_be_dropped_ = false;
        cfg_.afresh = true;
        happened["restores begun afresh"]++;
    }
    cfg_.until_ms = until_ms;
    may_overlap_ = true;
    for (uint64_t kills = below(KILLS_MAX + 1); kills > 0; kills--) {
        (void)load(below(CALLS_MAX));
    }
    ASSERT_EQ(load(UINT64_MAX), OK);
    end();
}

void Target::each_shard(const std::function<void(uint32_t, const struct store *)> &look_at)
{
    for (uint32_t shard = 0; shard < options.shards; shard++) {
        EXPECT_TRUE(look(leader_of(shard), shard, [&](const struct store *s) { look_at(shard, s); }));
    }
}

} // namespace restoring
