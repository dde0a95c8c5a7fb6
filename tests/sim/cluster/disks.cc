#include "disks.h"

#include <algorithm>
#include <cstring>
#include <utility>

extern "C" {
#include "proto/base/bytes.h"
#include "replication/copy/copy_row.h"
#include "replication/log/kv_checked.h"
}

namespace cluster
{

namespace
{

/* As in replication/log/key.h, whose names clash with those of storage. */
constexpr size_t KEY_REPLICA_BYTES = 4;
constexpr size_t KEY_BODY_BYTES = 15;

constexpr size_t SCRUB_BYTES = 16 << 10;
constexpr size_t SCRUB_BYTES_AT_END = 256 << 10;
constexpr uint64_t SCRUB_AT_END_MS = 10;
constexpr uint64_t DISKS_LOOK_MS = 50;

struct slice view(const std::string &s)
{
    return slice_make(s.data(), s.size());
}

/* Rows as they lie on a disk. */
std::map<std::string, std::string> rows_under(struct kv *disk, const std::string &prefix, bool with_values)
{
    std::map<std::string, std::string> rows;
    struct kv_txn *t;
    struct kv_cursor *c;
    struct slice k;
    struct slice v;
    EXPECT_EQ(kv_begin(disk, false, &t), OK);
    EXPECT_EQ(kv_cursor_open(t, &c), OK);
    enum err e = kv_cursor_seek(c, view(prefix), &k, &v);
    for (; e == OK && k.n >= prefix.size() && memcmp(k.p, prefix.data(), prefix.size()) == 0;
         e = kv_cursor_next(c, &k, &v)) {
        rows.emplace_hint(rows.end(), text(k), with_values ? text(v) : "");
    }
    kv_cursor_close(c);
    kv_abort(t);
    return rows;
}

/* Whether another key can take a row's place without a change of the order. */
bool stays_in_place(struct kv *disk, const std::string &key, const std::string &other)
{
    struct kv_txn *t;
    struct kv_cursor *c;
    struct slice k;
    struct slice v;
    EXPECT_EQ(kv_begin(disk, false, &t), OK);
    EXPECT_EQ(kv_cursor_open(t, &c), OK);
    EXPECT_EQ(kv_cursor_seek(c, view(key), &k, &v), OK);
    bool stays = other > key ? kv_cursor_next(c, &k, &v) != OK || other < text(k)
                             : kv_cursor_prev(c, &k, &v) != OK || other > text(k);
    kv_cursor_close(c);
    kv_abort(t);
    return stays;
}

/* The prefix of a replica's rows of one letter. 'R' stands for all of the volume's own rows. */
std::string prefix_of(Node *n, uint32_t shard, char letter)
{
    uint8_t prefix[5] = {};
    if (letter == 'R' || volume_state_prefix(n->volume, shard_id{shard}, prefix) != OK) {
        return std::string(KEY_REPLICA_BYTES, '\0');
    }
    return text(slice_make(prefix, KEY_REPLICA_BYTES)) + letter;
}

void flip(std::string *s, uint64_t bit)
{
    (*s)[bit / 8] = static_cast<char>((*s)[bit / 8] ^ 1 << bit % 8);
}

} // namespace

/* --- what leaves a node --- */

void expect_sound_chunks(struct slice rows)
{
    struct reader r = reader_make(rows);
    struct slice key;
    struct slice value;
    bool gone;
    while (reader_left(&r) >= COPY_ROW_HEAD_BYTES) {
        const bool is_row = r.p[2] == 0; /* not a mark, which may have a chunk's key */
        ASSERT_EQ(copy_row_get_any(&r, &key, &value, &gone), OK);
        const std::string whole = std::string(KEY_REPLICA_BYTES, '\0') + text(key);
        struct slice data;
        if (is_row && key.p[0] == 'B') {
            EXPECT_EQ(body_chunk_decode(view(whole), value, &data), OK)
                << "a copy carries the damaged chunk " << text_of(text(key));
        }
    }
}

void Promises::voted(const World &w, const struct repl_message &m, Replica *r)
{
    const uint64_t candidate = m.type == REPL_MESSAGE_VOTE ? m.from.v : m.to.v;
    EXPECT_TRUE(r->vote == 0 || r->vote == candidate)
        << "node " << m.from.v << " votes twice in term " << m.term << " of shard " << m.shard.v;
    r->vote = candidate;
    const Position end = replicas_[{candidate, m.shard.v}].stood[m.term];
    const auto &seen = w.seen[m.shard.v];
    for (const auto &[term, index] : r->acknowledged) {
        auto after = seen.upper_bound(index); /* the entry before it is committed */
        if (after != seen.begin() && std::prev(after)->second.term == term) {
            EXPECT_GE(end, Position(term, std::prev(after)->first))
                << "node " << m.from.v << " votes for node " << candidate << " in term " << m.term << " of shard "
                << m.shard.v << ", whose log lacks an entry that it has acknowledged";
        }
    }
}

void Promises::sent(const World &w, const struct repl_message &m)
{
    if (m.type > REPL_MESSAGE_VOTE_RESULT || m.pre_vote) {
        return;
    }
    Replica &r = replicas_[{m.from.v, m.shard.v}];
    /* Entries for a spare voter leave late: messages to other nodes pass them, and so do acknowledgements. */
    EXPECT_GE(m.term, m.type == REPL_MESSAGE_APPEND ? r.told[m.to.v] : r.term)
        << "the term of node " << m.from.v << " has gone back in shard " << m.shard.v;
    if (m.type != REPL_MESSAGE_APPEND_RESULT) {
        r.told[m.to.v] = m.term;
    }
    if (m.term > r.term) {
        r.term = m.term;
        r.vote = 0;
    }
    if (m.type == REPL_MESSAGE_APPEND_RESULT && m.rejected == 0) {
        r.acknowledged[m.term] = std::max(r.acknowledged[m.term], m.index);
    } else if (m.type == REPL_MESSAGE_VOTE) {
        r.stood[m.term] = {m.index_term, m.index};
    }
    if (m.type == REPL_MESSAGE_VOTE || m.granted) {
        voted(w, m, &r);
    }
}

void Promises::rolled_back(uint64_t node)
{
    for (auto &[who, r] : replicas_) {
        if (who.first == node) {
            r.term = r.vote = 0;
            r.told.clear();
        }
    }
}

void Disks::sent(const std::string &message)
{
    struct repl_message m;
    if (world_->options.damage_per_min == 0 && world_->options.rollback_percent == 0) {
        return;
    }
    ASSERT_EQ(repl_message_get(view(message), &m), OK);
    promises_.sent(*world_, m);
    if (m.type == REPL_MESSAGE_COPY_ROWS) {
        expect_sound_chunks(m.rows);
    }
}

/* --- checksums and scrubs --- */

/* In half of the runs the stores have checksums from the start. In the others each node begins to add them at a time of
 * its own. */
Disks::Disks(World *w, uint64_t seed) : world_(w), disks_(w->nodes.size())
{
    rng_seeded_init(&rng_, seed * 7919 + 1);
    const bool from_start = below(2) == 0;
    const uint64_t from = w->now() + below(w->options.ms / (w->options.damage_per_min > 0 ? 8 : 2) + 1);
    for (auto &n : w->nodes) {
        n->checksums = from_start;
        disk_of(n.get()).checksums_at = from + below(3000);
    }
}

uint64_t Disks::below(uint64_t n)
{
    return rng_below(&rng_, n);
}

Disks::Disk &Disks::disk_of(const Node *n)
{
    return disks_[n->id - 1];
}

void Disks::count(Node *n)
{
    struct volume_health &before = disk_of(n).health;
    struct volume_health h;
    volume_health(n->volume, &h);
    if (world_->options.damage_per_min == 0 && !n->damaged) {
        EXPECT_EQ(h.found, before.found) << "node " << n->id << " has found damage, and there is none";
    }
    if (!n->damaged) {
        EXPECT_EQ(h.rebuilt, before.rebuilt) << "node " << n->id << " has rebuilt a sound replica";
    }
    world_->counts.found += h.found - before.found;
    world_->counts.repaired += h.repaired - before.repaired;
    world_->counts.rebuilt += h.rebuilt - before.rebuilt;
    before = h;
}

void Disks::stopping(Node *n)
{
    Disk &d = disk_of(n);
    count(n);
    d.health = {};
    d.scrubbing = false;
}

/* One step. The replicas take turns by chance; on a damaged node those come first that may have damage. */
void Disks::scrub(Node *n)
{
    Disk &d = disk_of(n);
    const bool hurry = world_->quiet() && n->damaged;
    d.scrub_at = world_->now() + (hurry ? SCRUB_AT_END_MS : below(2 * world_->options.scrub_ms));
    if (!d.scrubbing) {
        const std::set<uint32_t> &some = d.unscrubbed.empty() ? n->shards : d.unscrubbed;
        if (some.empty()) {
            return;
        }
        d.scrub = {};
        d.scrub.shard.v = *std::next(some.begin(), static_cast<long>(below(some.size())));
        d.scrub.ctx = world_;
        d.scrub.state_row = [](void *ctx, struct kv_txn *t, const uint8_t *prefix, struct slice key, struct slice row) {
            return static_cast<World *>(ctx)->scrub_row(t, prefix, key, row);
        };
    }
    enum err e = volume_scrub_step(n->volume, &d.scrub, n->damaged ? SCRUB_BYTES_AT_END : SCRUB_BYTES);
    ASSERT_TRUE(e == OK || e == ERR_LOCKED || e == ERR_NOTFOUND) << "the scrub of node " << n->id << ": " << e;
    const bool clean = d.scrub.damaged == 0 && !d.scrub.differs;
    EXPECT_TRUE(
        clean || n->damaged ||
        (d.scrub.damaged > 0 && (world_->options.damage & LOST_BODY) != 0 && world_->options.damage_per_min > 0))
        << "the scrub of node " << n->id << " has found damage in shard " << d.scrub.shard.v << ", and there is none";
    d.scrubbing = e != ERR_NOTFOUND && !d.scrub.done;
    world_->counts.scrubs += d.scrub.done;
    struct volume_damage known; /* a scrub does not count it again */
    if (d.scrub.done && clean && !volume_damage_get(n->volume, 0, &known)) {
        d.unscrubbed.erase(d.scrub.shard.v);
    }
}

/* --- damage --- */

/* value NULL: the row goes. The disk's faults are not for this write. */
void Disks::write(Node *n, const char *what, const std::string &key, const std::string *value)
{
    Disk &d = disk_of(n);
    const struct kv_mem_faults faults = std::exchange(*kv_mem_faults(n->disk), {});
    struct kv_txn *t;
    ASSERT_EQ(kv_begin(n->disk, true, &t), OK);
    ASSERT_EQ(value == nullptr ? kv_del(t, view(key)) : kv_put(t, view(key), view(*value)), OK);
    ASSERT_EQ(kv_commit(t), OK);
    *kv_mem_faults(n->disk) = faults;
    d.hit.insert(key);
    d.unscrubbed = n->shards;
    d.scrubbing = false;
    world_->counts.damaged++;
    if (world_->options.trace) {
        printf("%llu node %llu: %s at %s\n", static_cast<unsigned long long>(world_->now()),
               static_cast<unsigned long long>(n->id), what, text_of(key).c_str());
    }
}

/* A kv_mem sorts its rows, and a page of a file does not. So only bits are flipped that leave the order as it is. */
void Disks::flip_key(Node *n, const std::string &key, const std::string &value)
{
    for (size_t tries = 0; tries < 8 * key.size(); tries++) {
        std::string other = key;
        flip(&other, below(8 * key.size()));
        if (stays_in_place(n->disk, key, other)) {
            write(n, "a key is flipped", key, nullptr);
            write(n, "and is now", other, &value);
            return;
        }
    }
}

/* Hits a row under the prefix, often one of the last ones, which are about to be read. */
void Disks::spoil(Node *n, Damage how, const std::string &prefix)
{
    Disk &d = disk_of(n);
    const Rows keys = rows_under(n->disk, prefix, false);
    if (keys.empty()) {
        return;
    }
    const uint64_t among = below(2) == 0 ? keys.size() : std::min<uint64_t>(keys.size(), 4);
    const std::string key = std::next(keys.rbegin(), static_cast<long>(below(among)))->first;
    std::string value = rows_under(n->disk, key, true).at(key);
    const bool has_no_spare = prefix.size() == KEY_REPLICA_BYTES || prefix.back() == 'M';
    auto beside = d.hit.lower_bound(prefix);
    if (d.hit.count(key) != 0 || (has_no_spare && beside != d.hit.end() && beside->rfind(prefix, 0) == 0)) {
        return; /* term and vote lie in two rows, and the volume's own rows survive one wrong bit */
    }
    if (how == FLIPPED_KEY) {
        flip_key(n, key, value);
    } else if (how == FLIPPED_VALUE || prefix.size() == KEY_REPLICA_BYTES) {
        flip(&value, below(8 * value.size()));
        write(n, "a bit is flipped", key, &value);
    } else if (how == GARBAGE) {
        for (uint64_t at = below(value.size()), left = 2 + below(8); left > 0; left--, at++) {
            char &c = value[at % value.size()];
            c = static_cast<char>(c + 1 + static_cast<char>(below(127)));
        }
        write(n, "garbage", key, &value);
    } else {
        const std::string other = std::next(keys.begin(), static_cast<long>(below(keys.size())))->first;
        write(n, "another row's value", key, &rows_under(n->disk, other, true).at(other));
    }
}

/* One chunk is absent, or all of its body. */
void Disks::lose_body(Node *n, const std::string &prefix)
{
    const Rows keys = rows_under(n->disk, prefix, false);
    if (keys.empty()) {
        return;
    }
    const std::string key = std::next(keys.begin(), static_cast<long>(below(keys.size())))->first;
    for (const auto &chunk : rows_under(n->disk, below(2) == 0 ? key : key.substr(0, KEY_BODY_BYTES), false)) {
        write(n, "a chunk is lost", chunk.first, nullptr);
    }
}

/* A row of the state goes back to what it was a moment ago: mostly one that was overwritten, else a new or deleted one.
 */
void Disks::lose_write(Node *n)
{
    Disk &d = disk_of(n);
    const Rows earlier = std::exchange(d.earlier, {});
    const Rows now = rows_under(n->disk, d.earlier_prefix, true);
    std::vector<std::string> overwritten;
    std::vector<std::string> others;
    for (const auto &[key, value] : now) {
        auto before = earlier.find(key);
        if (before == earlier.end() || before->second != value) {
            (before == earlier.end() ? others : overwritten).push_back(key);
        }
    }
    for (const auto &[key, value] : earlier) {
        if (now.count(key) == 0) {
            others.push_back(key);
        }
    }
    d.lose_at = 0;
    const std::vector<std::string> &some = !overwritten.empty() && below(3) != 0 ? overwritten : others;
    if (!some.empty() && !now.empty()) {
        const std::string &key = some[below(some.size())];
        n->diverges = true;
        write(n, "a write is lost", key, earlier.count(key) != 0 ? &earlier.at(key) : nullptr);
    }
}

void Disks::hit(Node *n)
{
    const Options &o = world_->options;
    Disk &d = disk_of(n);
    const uint32_t shard = static_cast<uint32_t>(below(o.shards));
    unsigned how = 0;
    while ((how & o.damage) == 0) {
        how = 1u << below(6);
    }
    d.hits_left--;
    if (how == LOST_BODY) {
        lose_body(n, prefix_of(n, shard, 'B'));
    } else if (how == LOST_ROW) {
        d.earlier_prefix = prefix_of(n, shard, 'S');
        d.earlier = rows_under(n->disk, d.earlier_prefix, true);
        d.lose_at = world_->now() + 1 + below(2000);
    } else {
        const std::string prefix = prefix_of(n, shard, o.damage_letters[below(strlen(o.damage_letters))]);
        if (below(4) == 0) {
            d.when_down.emplace_back(static_cast<Damage>(how), prefix);
            kv_mem_crash(n->disk);
        } else {
            spoil(n, static_cast<Damage>(how), prefix);
        }
    }
}

void Disks::roll_back(Node *n)
{
    Disk &d = disk_of(n);
    const Rows now = rows_under(n->disk, std::string(1, '\0'), false);
    struct kv_txn *t;
    ASSERT_EQ(kv_begin(n->disk, true, &t), OK);
    for (const auto &row : now) {
        ASSERT_EQ(kv_del(t, view(row.first)), OK);
    }
    for (const auto &[key, value] : d.copy) {
        ASSERT_EQ(kv_put(t, view(key), view(value)), OK);
    }
    ASSERT_EQ(kv_commit(t), OK);
    promises_.rolled_back(n->id);
    n->damaged = d.is_rolled_back = true;
    world_->counts.rollbacks++;
}

void Disks::starting(Node *n)
{
    Disk &d = disk_of(n);
    const auto percent = static_cast<uint64_t>(world_->options.rollback_percent);
    for (const auto &[how, prefix] : std::exchange(d.when_down, {})) {
        spoil(n, how, prefix);
    }
    if (percent == 0 || world_->quiet() || !may_be_damaged(n)) {
        return;
    }
    if (!d.copy.empty() && below(100) < percent) {
        roll_back(n);
    } else {
        d.copy = rows_under(n->disk, std::string(1, '\0'), true);
    }
}

/* The first message of any peer would tell it. */
void Disks::started(Node *n)
{
    if (disk_of(n).is_rolled_back) {
        volume_abstain(n->volume);
    }
}

/* Until all rows have checksums, a wrong bit is not seen. */
bool Disks::may_be_damaged(const Node *n) const
{
    const auto &nodes = world_->nodes;
    const long damaged = std::count_if(nodes.begin(), nodes.end(), [](const auto &x) { return x->damaged; });
    const bool checked = std::all_of(nodes.begin(), nodes.end(), [](const auto &x) { return x->checksums; });
    return !n->damaged && 2 * static_cast<size_t>(damaged + 1) < nodes.size() && checked &&
           kv_checked_is_complete(n->kv);
}

void Disks::choose()
{
    auto &nodes = world_->nodes;
    Node *n = world_->leader_of(static_cast<uint32_t>(below(world_->options.shards)));
    if (n == nullptr || below(100) >= static_cast<uint64_t>(world_->options.damage_leader_percent)) {
        n = nodes[below(nodes.size())].get();
    }
    if (n->alive() && may_be_damaged(n)) {
        count(n);
        n->damaged = true;
        disk_of(n).hits_left = 1 + static_cast<int>(below(3));
    }
}

/* --- healing --- */

bool Disks::equals_a_sound_one(Node *n, uint32_t shard)
{
    for (auto &other : world_->nodes) {
        if (!other->damaged && other->alive() && !kv_mem_crashed(other->disk) &&
            volume_applied(other->volume, shard_id{shard}) == volume_applied(n->volume, shard_id{shard})) {
            if (world_->rows_of(other.get(), shard) == world_->rows_of(n, shard)) {
                return true;
            }
            disk_of(n).unscrubbed.insert(shard);
            return false;
        }
    }
    return false;
}

bool Disks::has_healed(Node *n, std::string *why)
{
    Disk &d = disk_of(n);
    struct volume_damage damage;
    *why = "it is down, or more damage is to come";
    if (!n->alive() || kv_mem_crashed(n->disk) || d.hits_left > 0 || d.lose_at != 0 || !d.when_down.empty()) {
        return false;
    }
    if (volume_abstains(n->volume)) {
        *why = "it abstains";
        return false;
    }
    if (volume_damage_get(n->volume, 0, &damage)) {
        *why = "damage in state " + std::to_string(damage.state) + " at " +
               (damage.is_body ? "body " + std::to_string(damage.index)
                               : text_of(text(slice_make(damage.key, damage.key_n))));
        return false;
    }
    for (uint32_t s : n->shards) {
        const enum volume_replica_health health = volume_replica_health(n->volume, shard_id{s});
        *why = "shard " + std::to_string(s) + " has health " + std::to_string(health) + ", and " +
               (d.unscrubbed.count(s) != 0 ? "no" : "a") + " clean scrub";
        if (health != VOLUME_REPLICA_SOUND || !d.unscrubbed.empty() || !equals_a_sound_one(n, s)) {
            return false;
        }
    }
    *why = "a row has a wrong checksum";
    bool sound = true;
    auto found = [](void *ctx, struct slice) { *static_cast<bool *>(ctx) = false; };
    return kv_checked_verify(n->kv, found, &sound) == OK && sound;
}

bool Disks::rests(std::string *why)
{
    for (auto &n : world_->nodes) {
        if (n->damaged) {
            has_healed(n.get(), why);
            *why = "node " + std::to_string(n->id) + " has not healed: " + *why;
            return false;
        }
        if (n->checksums && !kv_checked_is_complete(n->kv)) {
            *why = "node " + std::to_string(n->id) + " has rows without checksums";
            return false;
        }
    }
    return true;
}

void Disks::look_at_damaged(Node *n)
{
    Disk &d = disk_of(n);
    std::string why;
    if (world_->quiet()) {
        d.hits_left = 0;
    }
    if (d.lose_at != 0 && world_->now() >= d.lose_at) {
        lose_write(n);
    } else if (d.hits_left > 0 && d.lose_at == 0 && below(500) == 0) {
        hit(n);
    } else if (world_->now() % DISKS_LOOK_MS == 0 && has_healed(n, &why)) {
        count(n);
        n->damaged = n->diverges = d.is_rolled_back = false;
        /* The volume's own rows stay listed: a wrong bit in a row's check of its key shows only with a second one. */
        d.hit.erase(d.hit.lower_bound(std::string("\0\0\0\1", KEY_REPLICA_BYTES)), d.hit.end());
        d.scrubbing = false; /* it may have counted some of the damage */
        world_->counts.healed++;
    }
}

void Disks::tick()
{
    const int per_min = world_->options.damage_per_min;
    if (per_min > 0 && !world_->quiet() && below(60000) < static_cast<uint64_t>(per_min)) {
        choose();
    }
    for (auto &node : world_->nodes) {
        Node *n = node.get();
        const Disk &d = disk_of(n);
        if (!n->alive() || kv_mem_crashed(n->disk)) {
            continue;
        }
        if (!n->checksums && world_->now() >= d.checksums_at) {
            n->checksums = true;
            volume_checksums_enable(n->volume);
            n->wake_at = 0;
            world_->counts.converted++;
        }
        if (world_->now() >= d.scrub_at) {
            scrub(n);
        }
        if (n->damaged) {
            look_at_damaged(n);
        }
    }
}

} // namespace cluster
