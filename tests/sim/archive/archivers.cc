/* Each node's archiver, as storage/node/jobs/archive_job.c runs it. The world goes on inside its calls. */
#include <optional>

extern "C" {
#include "storage/archive/archive_strays.h"
}

#include "site.h"

namespace archiving
{

constexpr uint64_t ANSWER_MS = 1000;
constexpr uint64_t IDLE_MS = 600;
constexpr uint64_t BUSY_MS_MAX = 60000;

struct Archiver {
    /* The process's connection to a bucket. */
    struct Client : bucket {
        Archiver *me;
        Bucket *to;
        bool is_cancelled;
    };

    Archiver(Site *site, cluster::Node *node);
    ~Archiver()
    {
        archive_orders_free(schedule.orders);
        archiver_fini(&x);
    }
    static Archiver *of(void *ctx)
    {
        return static_cast<Archiver *>(ctx);
    }
    static enum err request(bucket *b, const std::function<enum err(Archiver *, Bucket *)> &send);
    void connect(Client *c, Bucket *to);
    bool is_lost();
    bool leads(uint32_t shard) const;
    void stall();
    enum err pause();
    post::Answer await(const std::function<void(const Site::Reply &)> &send);
    enum err snapshot(shard_id shard, struct store *out);
    enum err read(uint32_t shard, method_call call, arena *memory);
    post::CallRef call_of(const archive_write &what);
    enum err write(const archive_write &what, buf *result);
    void count(const post::Call &c);
    void stepped();

    Site *w;
    cluster::Node *n;
    const uint64_t starts;
    Client clients[ARCHIVE_BUCKETS_MAX] = {};
    struct archiver x = {};
    archive_schedule schedule = {};
    uint64_t next_at = 0;
    bool is_killed = false;
    bool in_turn = false;
};

Archiver::Archiver(Site *site, cluster::Node *node) : w(site), n(node), starts(node->starts)
{
    for (Bucket &b : w->outside_->buckets) {
        connect(&clients[x.buckets.n], &b);
    }
    x.cfg = CONFIG;
    x.host.cluster = {
        this, [](void *me) { return of(me)->w->options.shards - 1; },
        [](void *me, shard_id shard, method_call call, arena *memory) { return of(me)->read(shard.v, call, memory); }};
    x.host.cluster_id.b[0] = w->id_;
    x.host.origin = &w->node_origin_;
    x.has_records = true;
    x.host.clock = &n->clock.base;
    x.host.rng = &n->rng;
    x.host.snapshot = [](void *me, shard_id shard, struct store *out) { return of(me)->snapshot(shard, out); };
    x.host.write = [](void *me, const archive_write *what, buf *result) { return of(me)->write(*what, result); };
    x.host.has_room = [](void *me) { return of(me)->w->has_room_; };
    const archive_orders_config orders = {static_cast<uint32_t>(x.buckets.n), CONFIG.keep_ms,
                                          [](void *me) { of(me)->next_at = 0; }, this};
    EXPECT_EQ(archiver_init(&x), OK);
    EXPECT_EQ(archive_orders_new(&orders, &schedule.orders), OK);
    schedule.archiver = &x;
    schedule.stepped = [](void *me, const struct archiver *) { of(me)->stepped(); };
    schedule.ctx = this;
}

void Archiver::stepped()
{
    w->happened["packs deleted"] += x.report.deleted;
    w->happened["packs repaired"] += x.report.repaired;
    w->happened["failures of archivers"] += x.report.failures;
    if (w->options.trace && x.report.reasons[0] != '\0') {
        std::cout << w->now() << " archiver " << n->id << ": " << x.report.reasons;
    }
}

/* --- faults --- */

bool Archiver::is_lost()
{
    is_killed =
        is_killed || !n->alive() || kv_mem_crashed(n->disk) || n->starts != starts || testing::Test::HasFailure();
    if (is_killed) {
        archive_buckets_cancel(&x.buckets);
    }
    return is_killed;
}

/* Meanwhile another node may get the shard and do the same work, for weeks. */
void Archiver::stall()
{
    w->stalls_ = true;
    if (leads(x.shard.v) && volume_transfer(n->volume, x.shard, node_id{0}) == OK) {
        w->happened["archivers overtaken"]++;
        n->wake_at = 0;
    }
    w->work(w->below(400));
    if (w->chance(30)) {
        w->pass_time();
        w->work(400);
    }
    w->stalls_ = false;
}

/* Before and after all that blocks. */
enum err Archiver::pause()
{
    if (!is_lost() && !w->quiet()) {
        const uint64_t draw = w->below(1000);
        w->step_ms(w->below(3));
        if (draw < 4 && !is_lost()) {
            w->happened["archivers lost in a call"]++;
            is_killed = true;
        } else if (draw < 8 && !w->stalls_ && !is_lost()) {
            stall();
        }
    }
    return is_lost() ? ERR_SHUTDOWN : OK;
}

/* --- the buckets --- */

enum err Archiver::request(bucket *b, const std::function<enum err(Archiver *, Bucket *)> &send)
{
    const Client *c = static_cast<Client *>(b);
    if (c->is_cancelled || c->me->pause() != OK) {
        return ERR_UNAVAILABLE;
    }
    return send(c->me, c->to);
}

void Archiver::connect(Client *c, Bucket *bucket_of_client)
{
    x.buckets.at[x.buckets.n++] = c;
    c->me = this;
    c->to = bucket_of_client;
    c->cancel = [](bucket *b) { static_cast<Client *>(b)->is_cancelled = true; };
    c->get = [](bucket *b, const char *key, buf *out, buf *why) {
        return b->get_range(b, {key, 0, SIZE_MAX}, out, why);
    };
    c->get_range = [](bucket *b, bucket_range range, buf *out, buf *why) {
        return request(b, [&](Archiver *, Bucket *to) { return to->download(range, out, why); });
    };
    c->list = [](bucket *b, const bucket_listing *l, buf *why) {
        return request(b, [&](Archiver *, Bucket *to) { return to->list(to, l, why); });
    };
    c->put = [](bucket *b, const char *key, slice bytes, buf *why) {
        return request(b, [&](Archiver *me, Bucket *to) {
            EXPECT_TRUE(me->w->id_ == me->w->outside_->owner) << "a cluster without the claim writes " << key;
            return to->upload(key, bytes, me->w->now(), why);
        });
    };
    c->remove = [](bucket *b, const char *key, buf *why) {
        return request(b, [&](Archiver *me, Bucket *to) {
            if (is_pack(key)) {
                me->w->check_deletion(key);
            }
            return to->remove(to, key, why);
        });
    };
}

/* --- the host --- */

bool Archiver::leads(uint32_t shard) const
{
    uint64_t term;
    return volume_leads(n->volume, {shard}, &term);
}

enum err Archiver::snapshot(shard_id shard, struct store *out)
{
    if (is_lost() || (w->chance(5) && pause() != OK)) {
        return ERR_SHUTDOWN;
    }
    if (!leads(shard.v) || w->doubts_clock(n)) {
        return ERR_NOT_LEADER;
    }
    TRY(volume_state_prefix(n->volume, shard, out->prefix));
    return kv_begin(n->kv, false, &out->t);
}

post::Answer Archiver::await(const std::function<void(const Site::Reply &)> &send)
{
    auto answer = std::make_shared<std::optional<post::Answer>>();
    send([answer](const post::Answer &a) { *answer = a; });
    for (uint64_t ms = 0; ms < ANSWER_MS && !answer->has_value() && !is_lost(); ms++) {
        w->step_ms(1);
    }
    return answer->value_or(post::Answer());
}

/* A node that believes it leads asks no other. */
enum err Archiver::read(uint32_t shard, method_call call, arena *memory)
{
    TRY(pause());
    const post::CallRef c = w->own_call(n, shard, call.method, 0, mail::pack(call.request));
    cluster::Node *leader = w->leader_of(shard);
    post::Answer a;
    if (leads(shard)) {
        a.status = w->read(n, *c, &a);
    } else if (leader != nullptr) {
        a = await([&](const Site::Reply &reply) { w->serve(leader, c, reply); });
    }
    TRY(a.status);
    return pb_unpack_reply(call, packed_mail::view(a.meta), memory);
}

post::CallRef Archiver::call_of(const archive_write &what)
{
    auto string_of = [](slice s) { return s.n == 0 ? "" : std::string(reinterpret_cast<const char *>(s.p), s.n); };
    const post::CallRef c = w->own_call(n, what.shard.v, what.method, what.account.v, string_of(what.op));
    c->body = string_of(what.body);
    if (what.staged_index != 0) {
        Pb__OpStageChunk op = PB__OP_STAGE_CHUNK__INIT;
        c->staged_index = op.staged_index = what.staged_index;
        c->staged_offset = op.offset = what.staged_offset;
        c->staged_raw_bytes = op.raw_bytes = what.staged_raw_bytes;
        c->op = mail::pack(&op.base);
    }
    return c;
}

void Archiver::count(const post::Call &c)
{
    const mail::Msg<Pb__OpArchiveEmail> op(&pb__op_archive_email__descriptor, c.op);
    if (op->location == nullptr) {
        w->happened["emails recalled"]++;
    } else if (op->body == nullptr) {
        w->happened["emails repacked"]++;
    } else {
        w->happened["emails archived"]++;
        w->happened["stubs staged"] += op->body->staged_index != 0;
        w->happened["emails with several holes"] += op->location->n_holes > 2;
        w->happened["holes with several frames"] += op->location->n_frame_ends > op->location->n_holes / 2;
    }
}

enum err Archiver::write(const archive_write &what, buf *result)
{
    const bool is_email = what.method == METHOD_ARCHIVE_EMAIL;
    if (!w->quiet() && what.account.v != 0 && w->chance(3)) {
        w->move(what.account.v);
        w->step_ms(w->below(200));
    }
    TRY(pause());
    const post::CallRef c = call_of(what);
    if (!w->quiet() && w->chance(is_email ? 12 : 2)) {
        w->late_.push_back(c);
        is_killed = w->chance(70);
        return ERR_TIMEOUT;
    }
    const post::Answer a =
        await([&](const Site::Reply &reply) { leads(c->shard) ? w->propose(n, c, reply) : w->send_own(c, reply); });
    EXPECT_TRUE(a.status != ERR_INVAL && a.status != ERR_CORRUPT)
        << mail::method_name(c->method) << ": " << err_name(a.status);
    w->happened[std::string("archivers' ") + mail::method_name(c->method) + " " + err_name(a.status)]++;
    TRY(a.status);
    if (is_email) {
        count(*c);
    }
    return result == nullptr ? OK : buf_append(result, a.meta.data(), a.meta.size());
}

/* --- all of them --- */

Archiver *Site::archiver_of(cluster::Node *n)
{
    if (n == nullptr || !n->alive() || kv_mem_crashed(n->disk)) {
        return nullptr;
    }
    auto &a = archivers_[n->id];
    if (a == nullptr || (!a->in_turn && a->is_lost())) {
        a = std::make_shared<Archiver>(this, n);
    }
    return a.get();
}

void Site::work(uint64_t ms)
{
    const bool before = std::exchange(users_work_, true);
    for (const uint64_t until = now() + ms; now() < until && !testing::Test::HasFailure(); step_ms(2)) {
        for (auto &n : nodes) {
            Archiver *a = archiver_of(n.get());
            if (a == nullptr || a->in_turn || now() < a->next_at) {
                continue;
            }
            a->in_turn = true;
            const uint64_t wait_ms = archive_schedule_turn(&a->schedule);
            a->in_turn = false;
            a->next_at = now() + wait_ms;
            busy_at_ = wait_ms == 0 ? now() : busy_at_;
        }
    }
    users_work_ = before;
}

void Site::work_until_idle()
{
    const uint64_t from = busy_at_ = now();
    while (now() < busy_at_ + IDLE_MS && !testing::Test::HasFailure()) {
        ASSERT_LT(now(), from + BUSY_MS_MAX) << "the archivers do not come to rest";
        work(100);
    }
}

/* Its thread has stood still just before it proposed, so the request has not expired. */
void Site::land_late_proposal()
{
    if (late_.empty()) {
        return;
    }
    std::swap(late_.back(), late_[below(late_.size())]);
    late_.back()->issue_ms = wall_ms();
    send_own(late_.back(),
             [this](const post::Answer &a) { happened[std::string("late proposals ") + err_name(a.status)]++; });
    late_.pop_back();
}

std::string Site::order(uint32_t shard, const Pb__ReadArchiveOrder &what)
{
    packed_mail::Buffer result;
    Archiver *a = archiver_of(leader_of(shard));
    if (a == nullptr) {
        return "";
    }
    EXPECT_EQ(archive_orders_answer(a->schedule.orders, {shard}, &what, a->n->clock.mono_ms, &result.b), OK);
    return result.str();
}

std::vector<archive_name> Site::strays()
{
    Archiver ctl(this, nodes[below(nodes.size())].get());
    packed_mail::Buffer found, why;
    std::vector<archive_name> names;
    const enum err e = archive_strays_find(&ctl.x.host.cluster, &ctl.x.buckets, &found.b, &why.b);
    for (size_t i = 0; e == OK && i < found.b.len / sizeof(archive_stray); i++) {
        names.push_back(reinterpret_cast<const archive_stray *>(found.b.base)[i].name);
    }
    return names;
}

} // namespace archiving
