/* The cluster that is saved. */
#include <filesystem>

extern "C" {
#include "proto/base/minmax.h"
}

#include "../storage/wire.h"
#include "restoring.h"

namespace restoring
{

constexpr int MOVES_PER_MIN = 300;
constexpr uint64_t NOTE_MS = 100;
constexpr uint64_t SLOW_MS = 15000;
constexpr uint64_t PIN_MS = 60000, RENEW_MS = 5000; /* as in log_pin.c */

Saved::Saved() : dir(testing::TempDir() + "pb-sim-backup-XXXXXX")
{
    EXPECT_NE(mkdtemp(dir.data()), nullptr);
    backup_set_init(&set);
}

Saved::~Saved()
{
    backup_set_fini(&set);
    std::filesystem::remove_all(dir);
}

std::string address_of(uint64_t account)
{
    return "u" + std::to_string(account) + "@sim.test";
}

void Source::prepare()
{
    Post::prepare();
    partners_make();
}

uint64_t Source::node_wall_ms(bool latest) const
{
    uint64_t ms = nodes[0]->clock.wall_ms;
    for (const auto &n : nodes) {
        ms = latest ? std::max(ms, n->clock.wall_ms) : std::min(ms, n->clock.wall_ms);
    }
    return ms;
}

void Source::move_somebody()
{
    Pb__OpMoveStart op = PB__OP_MOVE_START__INIT;
    op.account = 1 + below(accounts_.size());
    op.to = 1 + static_cast<uint32_t>(below(shards_told_));
    const uint32_t from = where(*accounts_[op.account], nullptr);
    if (from != 0 && from != op.to) {
        send_own(own_call(nodes[0].get(), from, METHOD_MOVE_START, op.account, mail::pack(&op.base)),
                 [this](const post::Answer &a) { happened["moves begun"] += a.status == OK; });
    }
}

void Source::note_modseqs()
{
    for (uint32_t shard = 1; shard < options.shards; shard++) {
        look(leader_of(shard), shard, [&](const struct store *s) {
            for (const auto &[id, a] : accounts_) {
                struct account_row row;
                if (account_get(s, {id}, &row) == OK && account_readable(row.state) == OK) {
                    saved_->modseqs[node_wall_ms(true) + 1][id] = row.modseq;
                }
            }
        });
    }
}

/* As ctl's round of ReadBackupHold. */
void Source::logs_pin(uint64_t ms)
{
    for (const auto &n : nodes) {
        if (!n->alive()) {
            continue;
        }
        volume_logs_pin(n->volume, n->clock.mono_ms + ms);
        pinning_.erase(n->id);
        if (ms > 0) {
            pinning_.insert(n->id);
        }
    }
    renews_at_ = ms > 0 ? now() + RENEW_MS : UINT64_MAX;
}

void Source::opened(cluster::Node *n, uint32_t shard, const uint8_t *prefix)
{
    Post::opened(n, shard, prefix);
    if (pinning_.count(n->id) != 0) {
        volume_logs_pin(n->volume, n->clock.mono_ms + PIN_MS);
    }
}

void Source::clients()
{
    Post::clients();
    if (saved_ == nullptr) {
        return;
    }
    if (now() >= renews_at_) {
        logs_pin(PIN_MS);
    }
    if (now() >= grows_at_) {
        shards_told_ = options.shards - 1;
    }
    if (per_min(MOVES_PER_MIN)) {
        move_somebody();
    }
    if (!partners_busy_) {
        partners_move(below(2));
    }
    if (now() % NOTE_MS == 0) {
        note_modseqs();
    }
}

/* A large shard takes long enough for whole moves, and for a short log to be trimmed. But a ctl that stays slower
 * than the logs grow would never catch up with them. */
void Source::calling()
{
    if (now() < slow_until_ && chance(options.log_entries_max < 100 ? 30 : 10)) {
        step_ms(below(1500));
    }
}

void Source::take(bool incremental)
{
    slow_until_ = now() + SLOW_MS;
    logs_pin(PIN_MS);
    const struct backup_taken taken = back_up(saved_, incremental, node_wall_ms(false));
    logs_pin(0);
    happened["bases taken again in full backups"] +=
        incremental ? 0 : u64_minus(taken.full_backups, saved_->set.shards + 1);
    happened["bases in increments"] += incremental ? taken.full_backups : 0;
}

/* The bucket forgets something of the last runs, and the next has to make up for it. */
void Source::take_often()
{
    slow_until_ = 0;
    for (int i = 0; i < 17; i++) {
        logs_pin(PIN_MS);
        step_ms(below(200));
        back_up(saved_, true, node_wall_ms(false));
    }
    saved_->bucket->crash();
}

void Source::save(Saved *out)
{
    begin();
    saved_ = out;
    out->set.shards = shards_told_;
    step_ms(options.ms);
    grows_at_ = now() + below(3 * options.ms);
    out->to_ms = node_wall_ms(false);
    take(false);
    out->from_ms = node_wall_ms(true);
    if (out->bucket != nullptr) {
        take_often();
    }
    for (uint64_t n = 1 + below(2); n > 0; n--) {
        step_ms(options.skew_ms + below(2 * options.ms));
        out->to_ms = node_wall_ms(false);
        take(true);
    }
    if (out->bucket != nullptr) {
        packed_mail::Buffer why;
        out->bucket->faults = sim::Bucket::NOISY;
        EXPECT_EQ(out->bucket->load(BACKUP_NOW, &out->set, &why.b), OK) << why.str();
    }
    happened["backups with an added shard"] += post.empty_shards > 0 && out->set.shards == options.shards - 1;
    saved_ = nullptr;
    end();
}

} // namespace restoring
