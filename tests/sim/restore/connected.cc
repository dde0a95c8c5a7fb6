#include "connected.h"

#include <optional>

extern "C" {
#include "proto/schema/restore.pb-c.h"
#include "replication/log/saved.h"
}

#include "../storage/wire.h"
#include "restoring.h"

namespace restoring
{

namespace
{

constexpr uint64_t ATTEMPT_MS = 2000;
constexpr uint64_t TIMEOUT_MS = 600000;
constexpr uint64_t AGAIN_MS = 50;
constexpr uint64_t PAUSE_MS = 250;

struct Pull {
    struct volume_pull p = {}; /* first */
    uint64_t sequence = 0;
    cluster::Node *node = nullptr;
    std::function<void(const post::Answer &)> reply;

    static void done(struct volume_pull *p, enum err status, const struct volume_batch *b)
    {
        std::unique_ptr<Pull> me(reinterpret_cast<Pull *>(p));
        Pb__ReadBackupRowsResult result = PB__READ_BACKUP_ROWS_RESULT__INIT;
        post::Answer a;
        a.status = status;
        if (b != nullptr) {
            result.sequence = me->sequence;
            result.last = b->last;
            result.index = b->index;
            result.term = b->term;
            result.wall_ms = me->node->clock.wall_ms;
            a.meta = mail::pack(&result.base);
            a.attach.assign(reinterpret_cast<const char *>(b->rows.p), b->rows.n);
        }
        me->reply(a);
    }
};

bool is_temporary(enum err e)
{
    return e == ERR_TIMEOUT || e == ERR_NOT_LEADER || e == ERR_UNAVAILABLE || e == ERR_LOCKED || e == ERR_CLOSED ||
           e == ERR_FULL || e == ERR_OVERLOAD || e == ERR_IO || e == ERR_EXPIRED || e == ERR_SHUTDOWN;
}

} // namespace

Connected::Ctl::Ctl(Connected *w, uint64_t calls) : connection(), world(w), calls_left(calls)
{
    connection.ctx = this;
    connection.call = connection_call;
    connection.each = backup_each_in_order;
    connection.shards = [](const struct backup_connection *l, uint32_t *out) {
        *out = static_cast<Ctl *>(l->ctx)->world->shards_told_;
        return OK;
    };
    connection.pause = [](const struct backup_connection *l) { static_cast<Ctl *>(l->ctx)->world->step_ms(PAUSE_MS); };
    if (!w->delegates_) {
        return;
    }
    connection.leaders = [](const struct backup_connection *l, uint32_t shards, uint64_t *out) {
        Connected *me = static_cast<Ctl *>(l->ctx)->world;
        for (uint32_t shard = 0; shard <= shards && shard < me->options.shards; shard++) {
            const cluster::Node *n = me->leader_of(shard);
            out[shard] = n != nullptr ? n->id : 0;
        }
    };
    connection.delegate = [](const struct backup_connection *l, struct transfer *t, struct buf *why) {
        Ctl *ctl = static_cast<Ctl *>(l->ctx);
        return ctl->world->delegate(ctl, t, why);
    };
}

bool Connected::look(cluster::Node *n, uint32_t shard, const std::function<void(const struct store *)> &at)
{
    struct store s = {};
    if (n == nullptr || !n->alive() || kv_mem_crashed(n->disk) ||
        volume_state_prefix(n->volume, {shard}, s.prefix) != OK || kv_begin(n->kv, false, &s.t) != OK) {
        return false;
    }
    at(&s);
    kv_abort(s.t);
    return true;
}

post::Answer Connected::group_of(cluster::Node *n, uint32_t shard)
{
    Pb__ReadShardResult result = PB__READ_SHARD_RESULT__INIT;
    Pb__ShardServer servers[RAFT_SERVERS_MAX];
    Pb__ShardServer *all[RAFT_SERVERS_MAX];
    struct volume_status st = {};
    post::Answer a;
    a.status = n->status(shard, &st) ? OK : ERR_NOT_LEADER;
    result.leader = n->id;
    result.log_last = st.log_last;
    result.settled = true;
    for (size_t i = 0; i < st.n_servers; i++) {
        pb__shard_server__init(&servers[i]);
        servers[i].node = st.servers[i].node.v;
        servers[i].behind = st.log_last - st.match[i];
        servers[i].down = !nodes[servers[i].node - 1]->alive();
        result.settled = result.settled && st.servers[i].role == RAFT_ROLE_VOTER;
        all[i] = &servers[i];
    }
    result.servers = all;
    result.n_servers = st.n_servers;
    a.meta = mail::pack(&result.base);
    return a;
}

void Connected::serve_ctl(cluster::Node *n, const post::CallRef &c, const Reply &reply)
{
    if (c->method == METHOD_SHARD) {
        return reply(group_of(n, c->shard));
    }
    if (c->method == METHOD_HANDOFFS_ENDED || c->method == METHOD_FAILOVER) {
        return serve(n, c, reply);
    }
    if (c->method == METHOD_BACKUP_LOG) {
        return serve(n, c, [n, reply](post::Answer a) { /* the simulated node has no facts */
                                                        Pb__ReadBackupLogResult time = PB__READ_BACKUP_LOG_RESULT__INIT;
                                                        time.wall_ms = n->clock.wall_ms;
                                                        a.meta += mail::pack(&time.base);
                                                        reply(a);
        });
    }
    if (c->method == METHOD_BACKUP_EFFECTS) {
        return serve(n, c, [n, reply](post::Answer a) {
            Pb__ReadBackupEffectsResult time = PB__READ_BACKUP_EFFECTS_RESULT__INIT;
            time.wall_ms = n->clock.wall_ms;
            a.meta += mail::pack(&time.base);
            reply(a);
        });
    }
    mail::Msg<Pb__ReadBackupRows> request(&pb__read_backup_rows__descriptor, c->op);
    Pull *pull = new Pull;
    pull->sequence = request->arrived + 1;
    pull->node = n;
    pull->reply = reply;
    pull->p.shard = {c->shard};
    pull->p.copy = request->copy;
    pull->p.arrived = request->arrived;
    pull->p.done = Pull::done;
    volume_pull(n->volume, &pull->p);
    n->wake_at = 0;
}

/* Some writes arrive once more, much later. */
post::Answer Connected::ask(uint32_t shard, enum method m, const ProtobufCMessage *request, uint64_t account,
                            const std::string &body)
{
    const post::CallRef c = own_call(nodes[0].get(), shard, m, account, mail::pack(request));
    c->body = body;
    for (const uint64_t until = now() + TIMEOUT_MS; now() < until && !testing::Test::HasFailure(); step_ms(AGAIN_MS)) {
        auto answer = std::make_shared<std::optional<post::Answer>>();
        const Reply reply = [answer](const post::Answer &a) { *answer = a; };
        cluster::Node *n = leader_of(shard);
        if (n == nullptr || kv_mem_crashed(n->disk)) {
            continue;
        }
        if (method_is_write(m)) {
            send_own(c, reply);
        } else {
            serve_ctl(n, c, reply);
        }
        for (uint64_t ms = 0; ms < ATTEMPT_MS && !answer->has_value(); ms++) {
            step_ms(1);
        }
        if (answer->has_value() && !is_temporary((*answer)->status)) {
            return **answer;
        }
    }
    ADD_FAILURE() << "shard " << shard << " does not answer method " << m << summary();
    return {};
}

/* A follower answers at once, from what it has applied. */
post::Answer Connected::follower_ask(uint32_t shard, const Pb__ReadBackupFollowerLog *request)
{
    cluster::Node *n = nodes[request->node - 1].get();
    const post::CallRef c = own_call(nodes[0].get(), shard, METHOD_BACKUP_FOLLOWER_LOG, 0, mail::pack(&request->base));
    post::Answer a;
    a.status = ERR_UNAVAILABLE;
    if (look(n, shard, [](const struct store *) {})) {
        a.status = read(n, *c, &a);
    }
    if (a.status == OK) {
        mail::Msg<Pb__ReadBackupFollowerLogResult> reply(&pb__read_backup_follower_log_result__descriptor, a.meta);
        const uint64_t last_sent = reply->next_index - (reply->next_offset == 0);
        EXPECT_LE(last_sent, volume_applied(n->volume, {shard})) << "node " << n->id << " returns an unapplied entry";
        happened["log reads from followers"] += !a.attach.empty();
    }
    return a;
}

/* The leader acts like one that has just received its replica as a copy, unless that would cause a gap. */
bool Connected::leader_lacks(uint32_t shard, uint64_t index)
{
    const cluster::Node *leader = leader_of(shard);
    size_t having = 0;
    if (!leaders_lack_logs || leader == nullptr) {
        return false;
    }
    for (const auto &n : nodes) {
        look(n.get(), shard, [&](const struct store *s) {
            struct saved_span span = {};
            having += saved_span_get(s->t, s->prefix, &span) == OK && span.first <= index && index <= span.last;
        });
    }
    return having == nodes.size();
}

/* The first log entry that a request asks for, or 0. */
static uint64_t log_index_of(const method_call &call)
{
    if (call.method == METHOD_BACKUP_LOG) {
        return reinterpret_cast<const Pb__ReadBackupLog *>(call.request)->index;
    }
    if (call.method == METHOD_BACKUP_FOLLOWER_LOG) {
        return reinterpret_cast<const Pb__ReadBackupFollowerLog *>(call.request)->index;
    }
    if (call.method == METHOD_BACKUP_EFFECTS) {
        return reinterpret_cast<const Pb__ReadBackupEffects *>(call.request)->index;
    }
    return 0;
}

post::Answer Connected::route(uint32_t shard, const method_call &call)
{
    const uint64_t index = log_index_of(call);
    post::Answer refusal;
    refusal.status = unreachable_.count(shard) != 0 ? ERR_UNAVAILABLE : ERR_NOTFOUND;
    if (refusal.status == ERR_UNAVAILABLE || (index != 0 && index < trimmed_[shard])) {
        return refusal;
    }
    if (call.method == METHOD_BACKUP_FOLLOWER_LOG) {
        return follower_ask(shard, reinterpret_cast<const Pb__ReadBackupFollowerLog *>(call.request));
    }
    if (index != 0 && leader_lacks(shard, index)) {
        return refusal;
    }
    return ask(shard, call.method, call.request);
}

struct backup_taken Connected::back_up(Saved *saved, bool incremental, uint64_t ctl_ms)
{
    Ctl ctl(this);
    struct backup_take_config cfg = {};
    struct backup_taken taken = {};
    packed_mail::Buffer why;
    const uint64_t began = now();
    cfg.set = &saved->set;
    cfg.dir = saved->dir.c_str();
    cfg.incremental = incremental;
    cfg.wall_ms = ctl_ms;
    cfg.logs_pinned = true;
    cfg.level = level();
    cfg.ctx = this;
    cfg.unsure = [](void *ctx, struct shard_id shard, const char *reason) {
        Connected *me = static_cast<Connected *>(ctx);
        /* With long time nobody pins the logs, and they end by their age. The caller looks at the set. */
        EXPECT_TRUE(me->has_long_time()) << "the run is unsure of shard " << shard.v << ": " << reason;
        me->happened[std::string("unsure backups: ") + reason]++;
    };
    if (saved->bucket != nullptr) {
        saved->bucket->stall = [this] { step_ms(below(1500)); };
        saved->bucket->persist([&] {
            cfg.wall_ms = ctl_ms + now() - began;
            return saved->bucket->run(&ctl.connection, cfg, &taken, &why.b);
        });
        saved->bucket->stall = [] {};
        return taken;
    }
    EXPECT_EQ(backup_take(&ctl.connection, &cfg, &taken, &why.b), OK) << why.str();
    return taken;
}

enum err Connected::connection_call(const struct backup_connection *l, struct shard_id shard, method_call call,
                                    struct buf *attach)
{
    Ctl *ctl = static_cast<Ctl *>(l->ctx);
    if (ctl->calls_left == 0) {
        return ERR_CLOSED;
    }
    ctl->calls_left--;
    ctl->world->calling();
    const enum method m = call.method;
    const post::Answer a = ctl->world->route(shard.v, call);
    TRY(a.status);
    ctl->reply.reset(protobuf_c_message_unpack(method_info(m)->reply, nullptr, a.meta.size(),
                                               reinterpret_cast<const uint8_t *>(a.meta.data())),
                     [](ProtobufCMessage *p) { protobuf_c_message_free_unpacked(p, nullptr); });
    method_reply_store(call.out_reply, ctl->reply.get());
    ctl->world->replied(ctl, shard.v, m, ctl->reply.get());
    if (attach == nullptr) {
        return OK;
    }
    buf_reset(attach);
    return buf_append(attach, a.attach.data(), a.attach.size());
}

} // namespace restoring
