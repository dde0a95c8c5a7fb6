/* A directory and three shards without Raft. A test takes their moves, cross copies and handoffs step by step, saves
 * them as `ctl backup` does, and lets a restored cluster finish what was under way. */
#pragma once

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

extern "C" {
#include "proto/base/clock.h"
#include "proto/schema/backup_read.pb-c.h"
#include "proto/schema/handoff_receipt.pb-c.h"
#include "proto/schema/restore.pb-c.h"
#include "storage/apply/copy/copy_record.h"
#include "storage/apply/delivery/handoff_receipt.h"
#include "storage/apply/restoring.h"
#include "storage/backup/restore/backup_account.h"
#include "storage/backup/restore/backup_load.h"
#include "storage/backup/take/backup_take.h"
#include "storage/driver/cross_driver.h"
#include "storage/driver/handoff_driver.h"
#include "storage/driver/mover.h"
#include "storage/mailbox/moving.h"
}

#include "source.h"
#include "tests/sim/bucket.hh"

namespace backup_test
{

using shard_test::packed;
using shard_test::Result;

constexpr uint32_t kShards = 3;
constexpr uint64_t kAccounts = 4; /* the odd ones begin in shard 1, the even ones in shard 2 */

/* Messages are told apart by their sizes. */
using Owners = std::multimap<uint32_t, uint64_t>;

inline enum err shards_count(const struct backup_connection *, uint32_t *out)
{
    *out = kShards;
    return OK;
}

class Cluster
{
  public:
    shard_test::Shard &at(uint32_t shard)
    {
        return *shards.at(shard);
    }
    void tick(uint64_t ms)
    {
        for (shard_test::Shard *s : shards) {
            s->now_ms += ms;
        }
    }
    Result send(uint32_t shard, enum method method, uint64_t account, const std::string &op,
                const std::string &body = "", const struct u128 *id = nullptr)
    {
        shard_test::Options o;
        o.request_id = id == nullptr ? nullptr : reinterpret_cast<const char *>(id->b);
        tick(10);
        const Result r = at(shard).apply_head(at(shard).head_of(method, account, o), op, body);
        EXPECT_EQ(OK, r.error);
        return r;
    }
    template <class F> enum err look(uint32_t shard, F f)
    {
        struct store s = {};
        memcpy(s.prefix, at(shard).prefix, sizeof(s.prefix));
        TRY(kv_begin(at(shard).kv, false, &s.t));
        const enum err e = f(&s);
        kv_abort(s.t);
        return e;
    }
    /* The shards that serve the account. */
    std::vector<uint32_t> homes(uint64_t account)
    {
        std::vector<uint32_t> found;
        for (uint32_t shard = 1; shard <= kShards; shard++) {
            struct account_row row;
            if (look(shard, [&](const struct store *s) { return account_get_live(s, {account}, &row); }) == OK) {
                found.push_back(shard);
            }
        }
        return found;
    }

    /* These three take one step as the shard's leader does. False: it has none to take. */
    bool move_step(uint32_t shard, uint64_t account)
    {
        const auto [it, is_new] = movers_.try_emplace({shard, account});
        struct mover *m = &it->second;
        struct mover_request r;
        enum mover_next next = MOVER_OVER;
        if (is_new) {
            mover_init(m, {shard}, {account}, kShards + 1);
        }
        mover_request_init(&r);
        EXPECT_EQ(OK,
                  look(shard, [&](const struct store *s) { return mover_next(m, s, at(shard).now_ms, &r, &next); }));
        if (next == MOVER_SEND) {
            const Result got = send(r.shard.v, r.method, r.shard.v == 0 ? 0 : account, text(r.op), text(r.body),
                                    r.own_id ? &r.request_id : nullptr);
            if (r.method == METHOD_ARRIVE_END) {
                attempt_again = [this, to = r.shard.v, account, op = text(r.op)] {
                    return send(to, METHOD_ARRIVE_END, account, op);
                };
            }
            if (!mover_answered(m, &r, got.status, slice_of(got.bytes), at(shard).now_ms)) {
                at(r.shard.v).purge_all(); /* of an earlier stay */
            }
        }
        mover_request_fini(&r);
        return next != MOVER_OVER;
    }
    bool cross_step(uint32_t shard)
    {
        struct cross_driver *d = nullptr;
        const enum err e = look(shard, [&](const struct store *s) {
            enum err next = ERR_NOTFOUND;
            for (struct cross_key name = {}; next == ERR_NOTFOUND && cross_copy_next(s, &name) == OK;) {
                d = &drivers_.try_emplace({shard, get_le64(name.id.b)}, shard, name).first->second.d;
                next = cross_driver_next(d, s, kShards, at(shard).now_ms);
            }
            return next;
        });
        EXPECT_EQ(OK, store_optional(e));
        if (e != OK) {
            return false;
        }
        for (const struct cross_request *r = d->batch; r < d->batch + d->n; r++) {
            const Result got = send(r->shard.v, r->method, r->account.v, text(r->op), text(r->body),
                                    r->own_id ? &d->name.id : nullptr);
            cross_driver_answered(d, r, got.status, slice_of(got.bytes));
        }
        (void)cross_driver_batch_end(d, at(shard).now_ms);
        return true;
    }
    bool handoff_step(uint32_t shard)
    {
        struct handoff_due due = {};
        packed_mail::Buffer op, body;
        if (handoff_ends.count(shard) != 0) {
            return send(shard, METHOD_HANDOFF_DONE, 0, handoff_ends.extract(shard).mapped()).status == OK;
        }
        const enum err e = look(shard, [&](const struct store *s) {
            TRY(handoff_due_next(s->t, s->prefix, 0, 0, &due, &op.b));
            TRY(handoff_driver_attempt_add(s, {shard}, &due, at(shard).level, &op.b));
            return repl_body_read(s->t, s->prefix, due.body.index, due.body.ordinal, 0, due.body.bytes, &body.b);
        });
        if (e != OK) {
            return false;
        }
        const struct u128 id = handoff_request_id({shard}, due.index, due.slot);
        attempt_again = [this, due, id, request = op.str(), mail = body.str()] {
            return send(due.to.v, METHOD_DELIVER, 0, request, mail, &id);
        };
        const Result got = attempt_again();
        if (got.status != ERR_UNAVAILABLE) {
            packed_mail::Buffer done;
            EXPECT_EQ(OK, handoff_driver_done(&due, got.status, slice_of(got.bytes), &done.b));
            handoff_ends[shard] = done.str();
        }
        return true;
    }
    /* Of the first source that has receipts in the shard. */
    void receipts_release(uint32_t shard)
    {
        struct handoff_receipt_place place = {};
        packed_mail::Buffer names;
        Pb__ReadHandoffsEnded question = PB__READ_HANDOFFS_ENDED__INIT;
        Pb__OpHandoffRelease op = PB__OP_HANDOFF_RELEASE__INIT;
        ASSERT_EQ(OK, look(shard, [&](const struct store *s) { return handoff_receipts_next(s, &place, &names.b); }));
        question.handoffs = {names.b.len, const_cast<uint8_t *>(buf_slice(&names.b).p)};
        const Result r = at(place.from.v).read(METHOD_HANDOFFS_ENDED, &question.base);
        auto ended = UNPACK(Pb__ReadHandoffsEndedResult, pb__read_handoffs_ended_result, r);
        op.from = place.from.v;
        op.handoffs = ended->handoffs;
        op.last_end = ended->last_end;
        ASSERT_EQ(OK, send(shard, METHOD_HANDOFF_RELEASE, 0, packed(&op.base)).status);
    }

    std::vector<shard_test::Shard *> shards;
    std::map<uint32_t, std::string> handoff_ends; /* by shard: the OpHandoffDone that it sends next */
    std::function<Result()> attempt_again;        /* the latest attempt of a handoff or an arrival comes once more */

  private:
    struct Driver {
        Driver(uint32_t shard, const struct cross_key &name)
        {
            cross_driver_init(&d, {shard}, &name);
        }
        ~Driver()
        {
            cross_driver_fini(&d);
        }
        Driver(const Driver &) = delete;
        struct cross_driver d;
    };
    static std::string text(const struct buf &b)
    {
        return string_of(buf_slice(&b));
    }
    std::map<std::pair<uint32_t, uint64_t>, struct mover> movers_;
    std::map<std::pair<uint32_t, uint64_t>, Driver> drivers_;
};

class SavedCluster : public Cluster
{
  public:
    SavedCluster()
    {
        Pb__OpDomainSet domain = PB__OP_DOMAIN_SET__INIT;
        for (uint32_t n = 0; n <= kShards; n++) {
            shards.push_back(&sources_.emplace_back(std::make_unique<Source>(n, n))->s);
            rng_seeded_init(&at(n).rng, 100 + n); /* request ids are unique in a cluster */
            at(n).level = LEVEL_NOW;
            at(n).index = 2;
        }
        dir.set.shards = kShards;
        domain.name = const_cast<char *>("example.test");
        EXPECT_EQ(OK, send(0, METHOD_DOMAIN_SET, 0, packed(&domain.base)).status);
        for (uint64_t account = 1; account <= kAccounts; account++) {
            Pb__OpDirAccountAdd add = PB__OP_DIR_ACCOUNT_ADD__INIT;
            std::string name = name_of(account);
            add.name = name.data();
            add.shard = 2 - account % 2;
            EXPECT_EQ(OK, send(0, METHOD_DIR_ACCOUNT_ADD, 0, packed(&add.base)).status);
            EXPECT_EQ(OK, at(add.shard).create_account(account));
        }
    }

    /* 0: it is between two shards. */
    uint32_t home(uint64_t account)
    {
        const std::vector<uint32_t> all = homes(account);
        return all.empty() ? 0 : all[0];
    }
    /* These two give the message's size, or 0 if it is refused. */
    uint32_t append(uint64_t account)
    {
        const shard_test::Mail mail = next_mail();
        tick(10);
        return at(home(account)).append(account, "INBOX", mail).status == OK ? uint32_t(mail.raw.size()) : 0;
    }
    /* The shard then owes it to the account's. */
    uint32_t accept(uint32_t shard, uint64_t account, const char *address = "")
    {
        const shard_test::Mail mail = next_mail();
        Pb__OpDeliver op = PB__OP_DELIVER__INIT;
        Pb__BodySource source = PB__BODY_SOURCE__INIT;
        Pb__Recipient recipient = PB__RECIPIENT__INIT;
        Pb__Handoff handoff = PB__HANDOFF__INIT;
        Pb__Recipient *recipients[] = {&recipient};
        Pb__Handoff *handoffs[] = {&handoff};
        recipient.account = account;
        recipient.address = const_cast<char *>(address);
        handoff.shard = home(account);
        handoff.recipients = recipients;
        handoff.n_recipients = 1;
        op.handoffs = handoffs;
        op.n_handoffs = 1;
        op.body = &source;
        source.size = static_cast<uint32_t>(mail.raw.size());
        op.record = shard_test::bin(mail.record);
        return send(shard, METHOD_DELIVER, 0, packed(&op.base), mail.raw).status == OK ? source.size : 0;
    }

    enum err move_start(uint64_t account, uint32_t to)
    {
        Pb__OpMoveStart op = PB__OP_MOVE_START__INIT;
        op.account = account;
        op.to = to;
        return send(home(account), METHOD_MOVE_START, account, packed(&op.base)).status;
    }
    void move_until(uint64_t account, uint32_t to, enum move_state state)
    {
        const uint32_t from = home(account);
        struct move_row row = {};
        ASSERT_EQ(OK, move_start(account, to));
        for (int i = 0; i < 100 && move_step(from, account); i++) {
            if (look(from, [&](const struct store *s) { return move_get(s, {account}, &row); }) == OK &&
                row.state == state) {
                return;
            }
        }
        ASSERT_TRUE(state == MOVE_OVER && home(account) == to);
    }

    /* Of all messages, from INBOX to INBOX. */
    enum err cross_start(uint64_t from, uint64_t to)
    {
        Pb__OpCrossCopyOpen open = PB__OP_CROSS_COPY_OPEN__INIT;
        Pb__OpCrossCopyStart start = PB__OP_CROSS_COPY_START__INIT;
        struct u128 id = rng_u128(&at(0).rng);
        const std::string all = shard_test::uid_range(1, 999);
        open.id = start.id = {sizeof(id.b), id.b};
        open.account = start.to_account = to;
        open.to = const_cast<char *>("INBOX");
        start.account = from;
        start.mailbox = at(home(from)).mailbox_id(from, "INBOX");
        start.uids = shard_test::bin(all);
        start.move = true;
        start.to_shard = home(to);
        TRY(send(home(to), METHOD_CROSS_COPY_OPEN, to, packed(&open.base)).status);
        return send(home(from), METHOD_CROSS_COPY_START, from, packed(&start.base)).status;
    }
    void cross_move(uint64_t from, uint64_t to)
    {
        ASSERT_EQ(OK, cross_start(from, to));
        for (int i = 0; cross_step(home(from)); i++) {
            ASSERT_LT(i, 100);
        }
    }

    /* The shard's log forgets the entries that it has. */
    void log_drop(uint32_t shard)
    {
        sources_[shard]->log.clear();
    }
    enum err try_take(bool incremental)
    {
        struct backup_connection connection = {this, nullptr, backup_each_in_order, nullptr, nullptr};
        connection.call = [](const struct backup_connection *l, struct shard_id shard, method_call call,
                             struct buf *attach) {
            const enum method method = call.method;
            const ProtobufCMessage *request = call.request;
            void *reply = call.out_reply;
            SavedCluster *me = static_cast<SavedCluster *>(l->ctx);
            Source &from = *me->sources_[shard.v];
            if (method == METHOD_HANDOFFS_ENDED) {
                return me->ended_answer(from, request, reply);
            }
            if (method == METHOD_SHARD) { /* These shards have no followers. */
                method_reply_store(reply, &me->group_.base);
                return OK;
            }
            buf_reset(attach);
            if (method == METHOD_BACKUP_ROWS || !me->is_saved(shard, request)) {
                me->before(shard.v);
                me->tick(10);
            }
            if (method == METHOD_BACKUP_ROWS && shard.v == me->changes_leader) {
                return me->interrupted_rows_answer(from, request, reply, attach);
            }
            if (method == METHOD_BACKUP_ROWS) {
                return me->rows_answer(from, reply, attach);
            }
            return me->log_answer(from, reinterpret_cast<const Pb__ReadBackupLog *>(request)->index, reply, attach);
        };
        connection.shards = shards_count;
        struct backup_take_config cfg = {};
        struct backup_taken taken;
        cfg.set = &dir.set;
        cfg.dir = stream_fd < 0 ? dir.path.c_str() : nullptr;
        cfg.stream_fd = stream_fd;
        cfg.incremental = incremental;
        cfg.wall_ms = at(0).now_ms;
        cfg.logs_pinned = logs_pinned;
        cfg.level = at(0).level;
        cfg.ctx = this;
        cfg.wanted = [](void *ctx, struct shard_id shard) {
            return shard.v != static_cast<SavedCluster *>(ctx)->left_out;
        };
        cfg.unsure = [](void *ctx, struct shard_id shard, const char *reason) {
            static_cast<SavedCluster *>(ctx)->warnings += std::to_string(shard.v) + ": " + reason + "\n";
        };
        if (bucket != nullptr) {
            return bucket->run(&connection, cfg, &taken, &why.b);
        }
        TRY(backup_take(&connection, &cfg, &taken, &why.b));
        return stream_fd < 0 ? OK : backup_take_stream_end(&cfg);
    }

    /* What a restore of that account finds. -1: it fails, and `why` has the reason. */
    int messages_alone(uint64_t account, uint64_t until_ms)
    {
        struct backup_account_config cfg = {&dir.set, dir.path.c_str(), until_ms, 900000, nullptr};
        struct backup_account found = {};
        struct account_row row = {};
        struct store s = {};
        buf_reset(&why.b);
        EXPECT_EQ(OK, kv_mem_new(&cfg.kv));
        enum err e = backup_account_find(&cfg, slice_of(name_of(account)), &found, &why.b);
        e = e == OK ? backup_account_fill(&cfg, &found, &why.b) : e;
        memcpy(s.prefix, found.prefix, sizeof(s.prefix));
        EXPECT_EQ(OK, kv_begin(cfg.kv, false, &s.t));
        e = e == OK ? account_get_live(&s, {account}, &row) : e;
        kv_abort(s.t);
        kv_close(cfg.kv);
        return e == OK ? static_cast<int>(row.used_messages) : -1;
    }

    Dir dir;
    sim::BackupBucket *bucket = nullptr; /* gets the runs, in place of the directory */
    Why why;
    std::string warnings;
    std::function<void(uint32_t)> before = [](uint32_t) {}; /* a backup asks this shard */
    bool short_logs = false;                                /* they keep no entry */
    bool logs_pinned = false;
    uint32_t left_out = UINT32_MAX;       /* a shard that a run is not asked for */
    uint32_t changes_leader = UINT32_MAX; /* This shard's next copy is lost after its first batch. */
    int stream_fd = -1;                   /* If this is set, runs are written to it instead of the directory. */

  private:
    static std::string name_of(uint64_t account)
    {
        return "user" + std::to_string(account) + "@example.test";
    }
    /* Whether the request is for an entry that the backup has, to compare the two. */
    bool is_saved(struct shard_id shard, const ProtobufCMessage *request) const
    {
        const struct backup_entry *tip = bucket == nullptr ? backup_set_tip(&dir.set, shard) : nullptr;
        return tip != nullptr && reinterpret_cast<const Pb__ReadBackupLog *>(request)->index <= tip->index;
    }
    shard_test::Mail next_mail()
    {
        return simple_mail(1, std::string(++mails_, 'x') + "\r\n");
    }
    enum err interrupted_rows_answer(Source &from, const ProtobufCMessage *request, void *reply, struct buf *attach)
    {
        if (reinterpret_cast<const Pb__ReadBackupRows *>(request)->arrived > 0) {
            changes_leader = UINT32_MAX;
            return ERR_STALE;
        }
        TRY(rows_answer(from, reply, attach));
        rows_.last = false;
        return OK;
    }
    enum err rows_answer(Source &from, void *reply, struct buf *attach)
    {
        for (const auto &x : from.state()) {
            TRY(buf_append_slice(attach, slice_of(row(x.first, x.second))));
        }
        rows_.sequence = rows_.last = true;
        rows_.index = from.index();
        rows_.term = from.s.term;
        rows_.wall_ms = from.s.now_ms;
        method_reply_store(reply, &rows_.base);
        return OK;
    }
    enum err log_answer(Source &from, uint64_t wanted, void *reply, struct buf *attach)
    {
        const size_t n = from.s.index - wanted;
        if (n > (short_logs ? 0 : from.log.size())) {
            return ERR_NOTFOUND;
        }
        for (size_t i = from.log.size() - n; i < from.log.size(); i++) {
            TRY(buf_append_slice(attach, slice_of(from.log[i])));
        }
        entries_.last = from.index();
        entries_.wall_ms = from.s.now_ms;
        method_reply_store(reply, &entries_.base);
        return OK;
    }
    enum err ended_answer(Source &from, const ProtobufCMessage *request, void *reply)
    {
        const Result r = from.s.read(METHOD_HANDOFFS_ENDED, request);
        TRY(r.status);
        auto ended = UNPACK(Pb__ReadHandoffsEndedResult, pb__read_handoffs_ended_result, r);
        ended_.last_passed_on = ended->last_passed_on;
        method_reply_store(reply, &ended_.base);
        return OK;
    }
    std::vector<std::unique_ptr<Source>> sources_;
    size_t mails_ = 0;
    Pb__ReadBackupRowsResult rows_ = PB__READ_BACKUP_ROWS_RESULT__INIT;
    Pb__ReadHandoffsEndedResult ended_ = PB__READ_HANDOFFS_ENDED_RESULT__INIT;
    Pb__ReadShardResult group_ = PB__READ_SHARD_RESULT__INIT;
    Pb__ReadBackupLogResult entries_ = PB__READ_BACKUP_LOG_RESULT__INIT;
};

class RestoredCluster : public Cluster
{
  public:
    /* running: the shards exist first, and get the backup through their logs. */
    RestoredCluster(const Dir &dir, uint64_t until_ms, bool running = false)
    {
        EXPECT_EQ(OK, kv_mem_new(&kv_));
        const struct backup_restore_config cfg = {&dir.set, dir.path.c_str(), kv_, {1}, until_ms, 900000, true};
        status = running ? OK : backup_restore_cluster(&cfg, &totals, &why.b);
        for (uint32_t n = 0; status == OK && n <= kShards; n++) { /* replicas are numbered in the order of the shards */
            shards.push_back(views_.emplace_back(std::make_unique<shard_test::Shard>(n, n + 1, kv_)).get());
            rng_seeded_init(&at(n).rng, 200 + n);
            at(n).level = LEVEL_NOW;
            at(n).index = 2 * RESTORING_INDEX_GAP;
            at(n).now_ms = clock_wall_ms(clock_system());
        }
        if (running) {
            load(dir, until_ms);
        }
    }
    ~RestoredCluster()
    {
        views_.clear();
        kv_close(kv_);
    }

    /* Does what the leaders would. Then one shard must serve each account, and no receipt may be left. */
    Owners finish()
    {
        Owners owners;
        bool busy = true;
        for (int i = 0; i < 500 && std::exchange(busy, false); i++) {
            for (uint32_t n = 1; n <= kShards; n++) {
                busy = handoff_step(n) || cross_step(n) || busy;
            }
            tick(5000);
        }
        EXPECT_FALSE(busy);
        tick(COPY_IDLE_MS);
        EXPECT_EQ(0u, totals.lost) << totals.lost_name;
        for (uint64_t account = 1; account <= kAccounts; account++) {
            EXPECT_EQ(1u, homes(account).size()) << "account " << account;
        }
        for (uint32_t n = 1; n <= kShards; n++) {
            at(n).purge_all();
            EXPECT_EQ("", at(n).check());
            for (const auto &[key, value] : at(n).state()) {
                row_count(key, value, &owners);
            }
        }
        return owners;
    }

    enum err status;
    Why why;
    struct backup_restored totals;

  private:
    void load(const Dir &dir, uint64_t until_ms)
    {
        struct backup_connection connection = {this, nullptr, backup_each_in_order, nullptr, nullptr};
        connection.call = [](const struct backup_connection *l, struct shard_id shard, method_call call, struct buf *) {
            return static_cast<RestoredCluster *>(l->ctx)->answer(shard.v, call.method, call.request, call.out_reply);
        };
        connection.shards = shards_count;
        struct backup_load_config cfg = {};
        struct backup_loaded loaded;
        cfg.set = &dir.set;
        cfg.dir = dir.path.c_str();
        cfg.until_ms = until_ms;
        cfg.dedupe_ms = 900000;
        status = backup_load(&connection, &cfg, &loaded, &why.b);
        totals = loaded.totals;
    }
    /* As a leader without other replicas does. */
    enum err answer(uint32_t shard, enum method method, const ProtobufCMessage *request, void *reply)
    {
        if (method == METHOD_SHARD) {
            group_.log_last = at(shard).index;
            group_.settled = true;
            method_reply_store(reply, &group_.base);
            return OK;
        }
        struct restoring_row row;
        TRY(look(shard, [&](const struct store *s) { return restoring_get(s, &row); }));
        at(shard).index = std::max(at(shard).index, row.floor + 1);
        const Result got = send(shard, method, 0, packed(request));
        TRY(got.status);
        reply_.reset(protobuf_c_message_unpack(&pb__op_restore_result__descriptor, nullptr, got.bytes.size(),
                                               slice_of(got.bytes).p));
        method_reply_store(reply, reply_.get());
        return OK;
    }
    static void row_count(const std::string &key, const std::string &value, Owners *owners)
    {
        struct message_row message;
        EXPECT_FALSE(key[0] == SHARD_ACCOUNTS && key[9] == ACCOUNT_RECEIPTS) << "a receipt is left";
        if (key[0] == SHARD_ACCOUNTS && key[9] == ACCOUNT_MESSAGES) {
            memcpy(&message, value.data(), sizeof(message));
            owners->emplace(message.size, get_be64(reinterpret_cast<const uint8_t *>(&key[1])));
        }
    }
    struct kv *kv_ = nullptr;
    Pb__ReadShardResult group_ = PB__READ_SHARD_RESULT__INIT;
    std::unique_ptr<ProtobufCMessage, void (*)(ProtobufCMessage *)> reply_{
        nullptr, [](ProtobufCMessage *m) { protobuf_c_message_free_unpacked(m, nullptr); }};
    std::vector<std::unique_ptr<shard_test::Shard>> views_;
};

} // namespace backup_test
