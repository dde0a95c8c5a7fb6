#include "world.h"

extern "C" {
#include "proto/base/assert.h"
#include "proto/base/scope.h"
#include "storage/node/gossip/tables_file.h"
}

namespace exchanging
{

namespace
{

constexpr uint64_t STEP_MS = 100;
constexpr uint64_t TIMEOUT_MS = 2000;
constexpr uint64_t WALL_MS = 1700000000000;
constexpr size_t HEAD_BYTES = 72;
constexpr size_t DIRECTORY_REPLICAS = 5;
constexpr auto NODE = PB__TABLE_KIND__TABLE_NODE;
const struct u128 CLUSTER = {{7}};

std::string packed(const ProtobufCMessage *m)
{
    std::string bytes(protobuf_c_message_get_packed_size(m), '\0');
    protobuf_c_message_pack(m, reinterpret_cast<uint8_t *>(bytes.data()));
    return bytes;
}

const uint8_t *bytes_of(const std::string &s)
{
    return reinterpret_cast<const uint8_t *>(s.data());
}

template <typename Rows> struct tables tables_of(const Rows &rows)
{
    struct tables t = {};
    for (const auto &[key, value] : rows) {
        ASSERT(tables_append(&t, key.first, key.second, slice_make(value.data(), value.size())) == OK);
    }
    return t;
}

} // namespace

World::World(uint64_t seed, size_t n_nodes, uint32_t n_shards, size_t page_bytes)
    : shards(n_shards), rng_(seed), page_bytes_(page_bytes)
{
    Rows rows;
    for (uint64_t id = 1; id <= n_nodes; id++) {
        nodes.emplace_back().id = id;
        node(id).applied = id <= DIRECTORY_REPLICAS;
        rows[{NODE, id}] = "member";
    }
    for (uint32_t i = 0; i < n_shards; i++) {
        for (uint64_t k = 0; k < 3; k++) {
            shards[i].members.push_back(1 + (i * 3 + k) % n_nodes);
            node(shards[i].members.back()).shards.push_back(i);
        }
        rows[{PB__TABLE_KIND__TABLE_PLAN, i}] = "a plan";
    }
    struct tables t = tables_of(rows);
    versions_[index_] = {rows, t.digest};
    tables_fini(&t);
    for (Node &n : nodes) {
        start(n);
    }
}

World::~World()
{
    for (Node &n : nodes) {
        stop(n);
    }
}

bool World::chance(unsigned in_1000)
{
    return rng_() % 1000 < in_1000;
}

Node &World::any_node()
{
    return nodes[rng_() % nodes.size()];
}

bool World::reaches(const Node &a, const Node &b) const
{
    return b.x != nullptr && a.side == b.side;
}

/* --- the directory and the shards --- */

/* An empty value deletes the row. */
void World::change(Pb__TableKind kind, uint64_t id, const std::string &value)
{
    Rows rows = versions_.rbegin()->second.rows;
    rows[{kind, id}] = value;
    if (value.empty()) {
        rows.erase({kind, id});
    }
    struct tables t = tables_of(rows);
    versions_[++index_] = {std::move(rows), t.digest};
    tables_fini(&t);
}

const World::Version &World::version_at(uint64_t index) const
{
    return std::prev(versions_.upper_bound(index))->second;
}

void World::elect(Shard &s)
{
    std::vector<uint64_t> up;
    for (uint64_t id : s.members) {
        if (node(id).x != nullptr && node(id).side == 0) {
            up.push_back(id);
        }
    }
    s.leader = up.size() >= 2 ? up[rng_() % up.size()] : 0;
    s.term += s.leader != 0;
}

/* As node_table_refresh. The replica takes some entries at once, and so does not see each version. */
void World::replica_apply(Node &n)
{
    n.applied += rng_() % (index_ - n.applied + 1);
    if (n.applied <= n.have.version) {
        return;
    }
    if (version_at(n.applied).digest != n.have.digest) {
        struct tables fresh = tables_of(version_at(n.applied).rows);
        ASSERT(tables_advance(&n.have, &fresh, n.applied) == OK);
    }
    n.have.checked = n.applied;
}

/* --- a node --- */

void World::start(Node &n)
{
    const struct gossip_config cfg = {.self = {n.id},
                                      .run = rng_() | 1,
                                      .sequence = 1 + rng_() % 1000, /* its clock may have been set back */
                                      .level = 9,
                                      .shards_max = static_cast<uint32_t>(shards.size()),
                                      .page_bytes = page_bytes_};
    SCOPED(tables_fini) struct tables fresh = {};
    uint64_t version;
    ASSERT(gossip_new(&cfg, &n.x) == OK);
    n.run = cfg.run;
    n.members_seq = 0;
    if (tables_file_decode(slice_make(n.file.data(), n.file.size()), &CLUSTER, &fresh, &version) == OK) {
        ASSERT(tables_advance(&n.have, &fresh, version) == OK);
    }
}

void World::stop(Node &n)
{
    gossip_free(n.x);
    tables_fini(&n.have);
    n.x = nullptr;
}

void World::join()
{
    nodes.emplace_back();
    nodes.back().id = nodes.size();
    change(NODE, nodes.size(), "member");
    start(nodes.back());
}

/* Checks the tables, writes them to the file, and gives gossip their nodes. */
void World::tables_keep(Node &n)
{
    const struct tables &t = n.have;
    if (violation.empty() &&
        (t.version < n.least_version || (t.version != 0 && t.digest != version_at(t.version).digest))) {
        violation = "node " + std::to_string(n.id) + " has gone back, or has tables that the directory never had";
    }
    if (t.version <= n.least_version && n.members_seq != 0) {
        return;
    }
    if (t.version > n.least_version) {
        SCOPED_BUF(bytes, TABLES_FILE_BYTES_MAX);
        ASSERT(tables_file_encode(&t, t.version, &CLUSTER, &bytes) == OK);
        n.file.assign(reinterpret_cast<const char *>(buf_slice(&bytes).p), bytes.len);
        n.least_version = t.version;
    }
    std::vector<struct gossip_row> rows;
    uint64_t seq = 0;
    for (size_t i = tables_seek(&t, NODE, 0); i < t.n && t.rows[i].kind == NODE; i++) {
        const bool removed = slice_eq_str(t.rows[i].value, "removed");
        rows.push_back({{t.rows[i].id}, removed, !removed, true});
        seq = std::max(seq, t.rows[i].seq);
    }
    if (seq != n.members_seq) {
        const struct gossip_table table = {rows.data(), rows.size(), false, "tcp://node.example.test:2100"};
        ASSERT(gossip_set_table(n.x, &table, now_ms_) == OK);
        n.members_seq = seq;
    }
}

void World::tick(Node &n)
{
    std::pair<World *, Node *> ctx = {this, &n};
    const struct gossip_view view = {.full = n.full,
                                     .damage = n.damage,
                                     .link =
                                         [](void *p, struct node_id to, struct rpc_ip *out_ip) {
                                             auto [w, from] = *static_cast<std::pair<World *, Node *> *>(p);
                                             *out_ip = rpc_ip{"192.0.2.1"};
                                             return w->reaches(*from, w->node(to.v));
                                         },
                                     .ctx = &ctx};
    for (uint32_t i : n.shards) {
        gossip_see_leader(n.x, {i}, {n.side == 0 ? shards[i].leader : 0}, shards[i].term);
    }
    tables_keep(n);
    gossip_tick(n.x, &view, now_ms_);
    requests_send(n);
}

/* --- messages --- */

void World::post(Message m)
{
    uint64_t at_ms = now_ms_ + (chance(100) ? STEP_MS : 0);
    if (chance(loss_)) {
        m.kind = Message::FAILURE;
        at_ms = m.sent_ms + TIMEOUT_MS;
    }
    wire_.emplace(at_ms, std::move(m));
}

void World::requests_send(Node &n)
{
    for (struct gossip_request r; gossip_next(n.x, &n.have, &r);) {
        const bool knows_address = tables_find(&n.have, NODE, r.to.v) != nullptr || r.to_rpc[0] != '\0';
        post({n.id, r.to.v, n.run, now_ms_, knows_address ? Message::REQUEST : Message::FAILURE, packed(&r.map.base)});
    }
}

void World::answer(const Message &m)
{
    Node &n = node(m.to);
    if (!reaches(node(m.from), n)) {
        post({m.from, m.to, m.run, m.sent_ms, Message::FAILURE, ""});
        return;
    }
    Pb__ReadMap *request = pb__read_map__unpack(nullptr, m.bytes.size(), bytes_of(m.bytes));
    Pb__ReadMapResult map = PB__READ_MAP_RESULT__INIT;
    SCOPED_ARENA(arena, 16 << 20);
    map.node = n.id;
    map.level = 9;
    map.wall_ms = WALL_MS + now_ms_ + static_cast<uint64_t>(n.clock_ahead_ms);
    ASSERT(gossip_answer(n.x, &n.have, request->since, &arena, &map) == OK);
    pb__read_map__free_unpacked(request, nullptr);
    std::string bytes = packed(&map.base);
    ASSERT(bytes.size() < 256 * 1024 - HEAD_BYTES);
    for (Node *end : {&n, &node(m.from)}) {
        end->bytes += 2 * HEAD_BYTES + m.bytes.size() + bytes.size();
    }
    post({m.from, m.to, m.run, m.sent_ms, Message::ANSWER, std::move(bytes)});
    if (n.have.version == 0) {
        requests_send(n);
    }
}

void World::answer_take(const Message &m)
{
    Node &n = node(m.from);
    if (n.x == nullptr || n.run != m.run) {
        return;
    }
    Pb__ReadMapResult *map =
        m.kind == Message::ANSWER ? pb__read_map_result__unpack(nullptr, m.bytes.size(), bytes_of(m.bytes)) : nullptr;
    const struct gossip_reply reply = {
        {m.to}, map, now_ms_ - m.sent_ms, now_ms_, WALL_MS + now_ms_ + static_cast<uint64_t>(n.clock_ahead_ms)};
    gossip_take(n.x, &n.have, &reply);
    pb__read_map_result__free_unpacked(map, nullptr);
    SCOPED(tables_fini) struct tables fresh = {};
    uint64_t version;
    if (gossip_fetched(n.x, &fresh, &version) && tables_compare(&n.have, version, fresh.digest)) {
        ASSERT(tables_advance(&n.have, &fresh, version) == OK);
    }
    tables_keep(n);
    requests_send(n);
}

/* --- time --- */

void World::faults_draw(const Faults &f)
{
    if (Node &n = any_node(); chance(f.crash) && !n.removed) {
        n.x != nullptr ? stop(n) : start(n);
        if (n.x == nullptr && chance(300) && !n.file.empty()) {
            n.file[rng_() % n.file.size()] ^= 1;
            n.least_version = 0;
        }
    }
    if (Node &n = any_node(); chance(f.join) && n.applied == 0 && !n.removed) {
        n.removed = chance(400);
        n.removed ? (stop(n), change(NODE, n.id, "removed")) : join();
    }
    if (chance(f.rows)) {
        change(PB__TABLE_KIND__TABLE_PIN, rng_() % 4, chance(500) ? "a pin" : "");
    }
    if (chance(f.elections)) {
        elect(shards[rng_() % shards.size()]);
    }
    if (Node &to = any_node(); chance(f.directory) && to.applied == 0 && !to.removed) {
        Node *from = &any_node();
        while (from->applied == 0) {
            from = &any_node();
        }
        from->applied = 0;
        to.applied = 1; /* it takes the whole log */
    }
}

void World::run(uint64_t ms, const Faults &faults)
{
    loss_ = faults.loss;
    for (const uint64_t end = now_ms_ + ms; now_ms_ < end; now_ms_ += STEP_MS) {
        index_++; /* entries about other things */
        faults_draw(faults);
        for (size_t i = now_ms_ / STEP_MS % 10; i < shards.size(); i += 10) {
            Shard &s = shards[i];
            if (s.leader == 0 || node(s.leader).x == nullptr || node(s.leader).side != 0) {
                elect(s);
            }
        }
        for (Node &n : nodes) {
            if (n.x != nullptr && n.applied != 0 && n.side == 0 && chance(300)) {
                replica_apply(n);
                tables_keep(n);
            }
            if (n.x != nullptr && (n.run / 2 + now_ms_ / STEP_MS) % 10 == 0) {
                tick(n);
            }
        }
        while (!wire_.empty() && wire_.begin()->first <= now_ms_) {
            const Message m = std::move(wire_.extract(wire_.begin()).mapped());
            m.kind == Message::REQUEST ? answer(m) : answer_take(m);
        }
    }
}

/* --- what must come to hold --- */

std::string World::node_disagreement(Node &n)
{
    if (n.side == 0 && n.have.digest != version_at(index_).digest) {
        return "has old tables";
    }
    for (Node &other : nodes) {
        const struct condition c = gossip_condition(n.x, {other.id});
        const bool up = reaches(n, other);
        const bool off = std::abs(other.clock_ahead_ms) > CONDITION_CLOCK_MS;
        if (!other.removed && (c.down == up || c.reached != up ||
                               (up && (c.full != other.full || c.damage != other.damage || c.clock_off != off)))) {
            return "misjudges node " + std::to_string(other.id);
        }
        if (&other != &n && up && gossip_level(n.x, {other.id}, now_ms_) != 9) {
            return "lacks the level of node " + std::to_string(other.id);
        }
    }
    for (uint32_t i = 0; i < shards.size() && n.side == 0; i++) {
        uint64_t term;
        if (gossip_leader(n.x, {i}, &term).v != shards[i].leader) {
            return "has another leader of shard " + std::to_string(i);
        }
    }
    return "";
}

std::string World::disagreement()
{
    for (Node &n : nodes) {
        const std::string what = n.x != nullptr ? node_disagreement(n) : "";
        if (!what.empty()) {
            return "node " + std::to_string(n.id) + " " + what;
        }
    }
    return "";
}

uint64_t World::settle(uint64_t max_ms)
{
    uint64_t ms = 0;
    do {
        run(1000);
        ms += 1000;
    } while (ms <= max_ms && !disagreement().empty());
    return ms;
}

} // namespace exchanging
