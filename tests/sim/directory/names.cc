#include "names.h"

extern "C" {
#include "proto/base/bytes.h"
#include "proto/cluster/level.h"
#include "proto/schema/read.pb-c.h"
#include "storage/apply/context/entry.h"
#include "storage/method/directory_replica.h"
}

namespace names
{

constexpr uint64_t MARK_MS = 1000;
constexpr uint64_t UNKNOWN = UINT64_MAX; /* the account of a change that is under way */
/* In all.test a catch-all gets what nobody has. */
const std::vector<std::string> NAMES = {"ann@one.test", "bob@one.test", "ann+x@one.test", "cat@all.test"};

cluster::Options faults(uint64_t seed)
{
    cluster::Options o;
    o.nodes = 4 + seed % 2;
    o.shards = 1;
    o.ms = 20000;
    o.log_entries_max = seed % 3 == 0 ? 8 : 1000;
    o.dead_ms = 2000;
    o.partition_per_min = 4;
    o.crash_per_min = 2;
    o.full_per_min = 1;
    o.stall_per_min = 2;
    o.stall_ms = 3000;
    o.lag_per_min = 1;
    o.change_per_min = 10;
    return o;
}

static std::string packed(const ProtobufCMessage *m)
{
    std::string bytes(protobuf_c_message_get_packed_size(m), 0);
    protobuf_c_message_pack(m, reinterpret_cast<uint8_t *>(bytes.data()));
    return bytes;
}

static char *text(const char *z)
{
    return const_cast<char *>(z);
}

static std::string account_add(const std::string &name)
{
    Pb__OpDirAccountAdd op = PB__OP_DIR_ACCOUNT_ADD__INIT;
    op.name = text(name.c_str());
    op.shards = 1;
    return packed(&op.base);
}

/* --- the state machine --- */

struct repl_fsm Names::open(cluster::Node *n, uint32_t)
{
    const struct storage_fsm_config cfg = {};
    struct repl_fsm fsm = {};
    EXPECT_EQ(storage_fsm_new(&cfg, &machines_[n->id]), OK);
    storage_fsm_bind(machines_[n->id], &fsm);
    fsm.moved = [](void *ctx, const uint8_t *prefix) {
        storage_fsm_set_prefix(static_cast<struct storage_fsm *>(ctx), prefix);
    };
    return fsm;
}

void Names::opened(cluster::Node *n, uint32_t, const uint8_t *prefix)
{
    storage_fsm_set_prefix(machines_[n->id], prefix);
}

void Names::stopped(cluster::Node *n)
{
    storage_fsm_free(machines_[n->id]);
    machines_.erase(n->id);
}

/* --- the operator: one change at a time, repeated until it is answered --- */

void Names::prepare()
{
    for (const char *name : {"one.test", "all.test"}) {
        Pb__OpDomainSet domain = PB__OP_DOMAIN_SET__INIT;
        domain.name = text(name);
        writes_.push_back({METHOD_DOMAIN_SET, packed(&domain.base), "", ""});
    }
    Pb__OpAliasSet alias = PB__OP_ALIAS_SET__INIT;
    char *target = text("boss@all.test");
    alias.address = text("@all.test");
    alias.targets = &target;
    alias.n_targets = 1;
    writes_.push_back({METHOD_DIR_ACCOUNT_ADD, account_add(target), "", ""});
    writes_.push_back({METHOD_ALIAS_SET, packed(&alias.base), "", ""});
    for (const std::string &name : NAMES) {
        owners_[name] = {{0, 0, UINT64_MAX}};
    }
}

void Names::change_something()
{
    const std::string &name = NAMES[below(NAMES.size())];
    std::vector<Owner> &owners = owners_[name];
    Pb__OpDirAccountRemove remove = PB__OP_DIR_ACCOUNT_REMOVE__INIT;
    remove.name = text(name.c_str());
    if (owners.back().account == 0) {
        writes_.push_back({METHOD_DIR_ACCOUNT_ADD, account_add(name), name, ""});
        owners.push_back({UNKNOWN, now(), UINT64_MAX});
    } else {
        writes_.push_back({METHOD_DIR_ACCOUNT_REMOVE, packed(&remove.base), name, ""});
        owners.push_back({0, now(), UINT64_MAX});
    }
}

void Names::write_first()
{
    Write &w = writes_.front();
    cluster::Node *n = leader_of(0);
    if (n == nullptr) {
        return;
    }
    if (w.entry.empty()) {
        struct entry_head h = {};
        uint8_t head[ENTRY_HEAD_BYTES];
        h.method = static_cast<uint16_t>(w.method);
        h.level = LEVEL_NOW;
        h.entry_ms = h.issue_ms = n->clock.wall_ms;
        h.request_id = rng_u128(rng());
        entry_head_encode(&h, head);
        w.entry = std::string(reinterpret_cast<char *>(head), sizeof(head)) + w.op;
    }
    cluster::Proposal p;
    p.data = w.entry;
    p.done = [this](enum err status, const std::string &result) {
        writing_ = false;
        if (status == OK) {
            written(result);
        }
    };
    writing_ = true;
    n->submit(p);
}

void Names::written(const std::string &result)
{
    const Write w = writes_.front();
    const uint8_t *bytes = reinterpret_cast<const uint8_t *>(result.data());
    writes_.pop_front();
    ASSERT_EQ(err_from_wire(get_le32(bytes)), OK) << w.name;
    if (w.name.empty()) {
        return;
    }
    std::vector<Owner> &owners = owners_[w.name];
    owners[owners.size() - 2].until = now();
    changes++;
    if (w.method == METHOD_DIR_ACCOUNT_ADD) {
        Pb__OpDirAccountAddResult *added = pb__op_dir_account_add_result__unpack(
            nullptr, result.size() - APPLY_RESULT_HEAD_BYTES, bytes + APPLY_RESULT_HEAD_BYTES);
        owners.back().account = added->account;
        pb__op_dir_account_add_result__free_unpacked(added, nullptr);
    }
}

/* --- the frontend --- */

/* Ends the context's transaction. *out_account: 0 unless an account has exactly this name. */
enum err Names::resolve(struct read_context *rc, const std::string &name, uint64_t *out_account)
{
    Pb__ReadResolve req = PB__READ_RESOLVE__INIT;
    struct arena arena;
    struct buf meta;
    req.address = text(name.c_str());
    const std::string bytes = packed(&req.base);
    arena_init(&arena, 1 << 20);
    buf_init(&meta, 1 << 20);
    rc->arena = &arena;
    enum err e = storage_method_run(rc, METHOD_RESOLVE, slice_make(bytes.data(), bytes.size()), &meta, nullptr);
    if (e == OK) {
        Pb__ReadResolveResult *r = pb__read_resolve_result__unpack(nullptr, meta.len, buf_slice(&meta).p);
        *out_account = r->n_targets == 1 && name == r->targets[0]->name ? r->targets[0]->account : 0;
        pb__read_resolve_result__free_unpacked(r, nullptr);
    }
    kv_abort(rc->txn);
    buf_fini(&meta);
    arena_fini(&arena);
    return e;
}

void Names::evaluate(const std::string &name, uint64_t account, uint64_t since)
{
    for (const Owner &o : owners_[name]) {
        if (o.until >= since && (o.account == account || (o.account == UNKNOWN && account != 0))) {
            return;
        }
    }
    ADD_FAILURE() << "at " << now() << " " << name
                  << (account == 0 ? " is said to be nobody's" : " leads to an account that has lost the name")
                  << ", which has not been so since " << since;
}

void Names::ask_leader(const std::string &name)
{
    cluster::Node *n = nodes[below(nodes.size())].get();
    n = chance(80) || !n->alive() ? leader_of(0) : n; /* a deposed leader is asked too */
    if (n == nullptr) {
        return;
    }
    n->read(0, 2000, [this, n, name, asked = now()](enum err status) {
        struct read_context rc = {};
        uint64_t account = 0;
        if (status != OK || volume_state_prefix(n->volume, shard_id{0}, rc.prefix) != OK ||
            volume_snapshot(n->volume, shard_id{0}, &rc.txn) != OK || resolve(&rc, name, &account) != OK) {
            return;
        }
        evaluate(name, account, asked);
        by_leader++;
        if (asked > mark_ms_) {
            mark_ms_ = asked;
            mark_index_ = volume_applied(n->volume, shard_id{0});
        }
    });
}

void Names::look_up(const std::string &name)
{
    cluster::Node *n = nodes[below(nodes.size())].get();
    struct read_context rc = {};
    uint64_t account = 0;
    if (now() - mark_ms_ >= MARK_MS || chance(2)) {
        ask_leader(name);
    } else if (n->alive() && directory_replica_begin(n->volume, mark_index_, &rc) == OK &&
               resolve(&rc, name, &account) == OK) {
        evaluate(name, account, account == 0 ? now() : mark_ms_);
        by_replica++;
    } else {
        declined++;
    }
}

void Names::clients()
{
    if (owners_.empty() || quiet()) {
        return;
    }
    if (writes_.empty() && per_min(200)) {
        change_something();
    }
    if (!writing_ && !writes_.empty()) {
        write_first();
    }
    if (chance(10)) {
        look_up(NAMES[below(NAMES.size())]);
    }
}

} // namespace names
