/* COPY and MOVE between accounts: the frontends that ask for them (frontend/backend/copy.c), and the leaders that drive
 * them (storage/node/jobs/cross_copies.c). */
extern "C" {
#include "proto/mail/actor.h"
#include "storage/driver/cross_driver.h"
}

#include "../storage/wire.h"
#include "post.h"

namespace post
{

constexpr uint64_t COPY_PAUSE_MS = 100;
constexpr uint64_t REMOTE_MS = 1500;
constexpr uint64_t WAIT_MS = 12000; /* then a frontend cancels */
constexpr int DEATH_PERCENT = 5;    /* of a frontend, after each of its two writes */

CallRef Post::call_as(Device *d, uint64_t user, const Account &owner, enum method m, const ProtobufCMessage *op)
{
    CallRef c = call(d, m, op);
    c->account = owner.id;
    c->shard = believed(*d, owner);
    if (user != owner.id && user != 0) {
        Pb__Actor actor = PB__ACTOR__INIT;
        packed_mail::Buffer front;
        actor.account = user;
        actor.domain = const_cast<char *>("sim.test");
        EXPECT_EQ(actor_pack(&actor, &front.b), OK);
        c->op = front.str() + c->op;
    }
    return c;
}

/* --- a frontend --- */

struct CrossWait {
    CrossCopy what;
    std::string id;
    uint64_t begun, until_ms;
    std::function<void(const Answer &, Span)> done;
};

void Post::cross_ended(const CrossRef &w, enum err status, bool sure, const std::string &result)
{
    Answer a;
    a.status = status;
    a.sure = sure;
    a.meta = result;
    happened[std::string(w->what.move ? "cross MOVE " : "cross COPY ") + (sure ? err_name(status) : "unsure")]++;
    w->done(a, {w->begun, stamp()});
}

void Post::cross_copy(const CrossCopy &what, std::function<void(const Answer &, Span)> done)
{
    const struct u128 id = rng_u128(rng());
    auto w = std::make_shared<CrossWait>(
        CrossWait{what, std::string(id.b, id.b + sizeof(id.b)), stamp(), now() + WAIT_MS, std::move(done)});
    Pb__OpCrossCopyOpen op = PB__OP_CROSS_COPY_OPEN__INIT;
    op.account = what.to->id;
    op.id = mail::bytes_of(w->id);
    op.to = mail::text(what.folder);
    op.uidnext = what.uidnext;
    CallRef c = call_as(what.device, what.user, *what.to, METHOD_CROSS_COPY_OPEN, &op.base);
    c->done = [this, w](const Answer &a, Span) {
        if (a.status == OK && !chance(DEATH_PERCENT)) {
            cross_start(w);
        } else {
            cross_ended(w, a.status == OK ? ERR_CLOSED : a.status, true, "");
        }
    };
    start(c);
}

void Post::cross_start(const CrossRef &w)
{
    const CrossCopy &what = w->what;
    const std::string uids = mail::pack_uids(what.uids);
    Pb__OpCrossCopyStart op = PB__OP_CROSS_COPY_START__INIT;
    op.account = what.from->id;
    op.id = mail::bytes_of(w->id);
    op.mailbox = what.mailbox;
    op.uids = mail::bytes_of(uids);
    op.move = what.move;
    op.to_account = what.to->id;
    op.to_shard = believed(*what.device, *what.to);
    CallRef c = call_as(what.device, what.user, *what.from, METHOD_CROSS_COPY_START, &op.base);
    c->done = [this, w](const Answer &a, Span) {
        if (a.status != OK) {
            cross_cancel(w, a.status, a.sure);
        } else if (chance(DEATH_PERCENT)) {
            cross_ended(w, ERR_CLOSED, false, "");
        } else {
            cross_wait(w);
        }
    };
    start(c);
}

void Post::cross_wait(const CrossRef &w)
{
    Pb__ReadCrossCopy op = PB__READ_CROSS_COPY__INIT;
    op.account = w->what.from->id;
    op.id = mail::bytes_of(w->id);
    CallRef c = call_as(w->what.device, op.account, *w->what.from, METHOD_CROSS_COPY, &op.base);
    c->done = [this, w](const Answer &a, Span) {
        mail::Msg<Pb__ReadCrossCopyResult> r(&pb__read_cross_copy_result__descriptor, a.meta);
        if (r->decision != nullptr) {
            cross_ended(w, err_from_wire(r->decision->refusal), true,
                        r->decision->copied == nullptr ? "" : mail::pack(&r->decision->copied->base));
        } else if (a.status != OK || now() > w->until_ms || chance(1)) {
            cross_cancel(w, ERR_TIMEOUT, false);
        } else {
            later(20 + below(100), [this, w] { cross_wait(w); });
        }
    };
    start(c);
}

/* The cancellation races with the leader's commit. Only the entry that deletes the receipt repeats the reason. */
void Post::cross_cancel(const CrossRef &w, enum err why, bool sure)
{
    Pb__OpCrossCopyEnd op = PB__OP_CROSS_COPY_END__INIT;
    op.account = w->what.to->id;
    op.id = mail::bytes_of(w->id);
    op.refusal = why;
    CallRef c = call_as(w->what.device, op.account, *w->what.to, METHOD_CROSS_COPY_END, &op.base);
    c->done = [this, w, why, sure](const Answer &a, Span) {
        mail::Msg<Pb__OpCrossCopyEndResult> r(&pb__op_cross_copy_end_result__descriptor, a.meta);
        cross_ended(w, why, sure || (r->refusal == why && why != ERR_UNAVAILABLE), "");
    };
    start(c);
}

/* --- a leader --- */

struct CrossDrive {
    CrossDrive(uint32_t shard, const struct cross_key &name)
    {
        cross_driver_init(&driver, {shard}, &name);
    }
    ~CrossDrive()
    {
        cross_driver_fini(&driver);
    }
    struct cross_driver driver;
    std::set<size_t> out; /* places in the batch */
    uint64_t batch = 0;
    uint64_t next_at = 0;
};

static std::string string_of(const struct buf &b)
{
    return std::string(reinterpret_cast<const char *>(buf_slice(&b).p), b.len);
}

void Post::cross_send(cluster::Node *n, const std::shared_ptr<CrossDrive> &d, size_t place)
{
    const struct cross_request &r = d->driver.batch[place];
    CallRef c = own_call(n, r.shard.v, r.method, r.account.v, string_of(r.op));
    c->body = string_of(r.body);
    c->staged_index = r.staged_index;
    c->staged_offset = r.staged_offset;
    c->staged_raw_bytes = r.staged_raw_bytes;
    if (r.own_id) {
        c->id.assign(d->driver.name.id.b, d->driver.name.id.b + sizeof(struct u128));
    }
    happened["chunks staged by a cross copy"] += r.staged_index != 0;
    const Reply answered = [this, n, d, place, batch = d->batch](const Answer &a) {
        if (batch != d->batch || d->out.erase(place) == 0) {
            return;
        }
        uint8_t shard[4];
        put_le32(shard, a.moved_to);
        happened["cross copies that followed their target"] += a.status == ERR_MOVED;
        cross_driver_answered(&d->driver, &d->driver.batch[place], a.status,
                              a.status == ERR_MOVED ? slice_make(shard, sizeof(shard)) : packed_mail::view(a.meta));
        if (d->out.empty() && !cross_driver_batch_end(&d->driver, n->clock.wall_ms)) {
            d->next_at = now() + COPY_PAUSE_MS;
        }
    };
    d->out.insert(place);
    send_own(c, answered);
    later(REMOTE_MS, [answered] { answered(Answer()); });
}

void Post::cross_drive(cluster::Node *n, uint32_t shard, const struct store *s)
{
    auto &drives = machine(n, shard).cross_drives;
    std::map<std::string, std::shared_ptr<CrossDrive>> found;
    for (struct cross_key name = {}; cross_copy_next(s, &name) == OK;) {
        const std::string id(name.id.b, name.id.b + sizeof(name.id.b));
        auto d = found[id] = drives.count(id) != 0 ? drives[id] : std::make_shared<CrossDrive>(shard, name);
        if (!d->out.empty() || now() < d->next_at) {
            crossing_ = true;
            continue;
        }
        d->driver.archive = archive_;
        const enum err e = cross_driver_next(&d->driver, s, options.shards - 1, n->clock.wall_ms);
        if (e == ERR_COLD && archive_ != nullptr) {
            happened["cross copies that waited for a bucket"]++;
            crossing_ = true;
            continue;
        }
        EXPECT_EQ(store_optional(e), OK);
        crossing_ = crossing_ || e == OK; /* else the account has moved, and its rows wait for their purge */
        d->batch++;
        for (size_t i = 0; e == OK && i < d->driver.n; i++) {
            cross_send(n, d, i);
        }
    }
    drives = std::move(found);
}

void Post::cross_copies()
{
    if (!post.cross_copies || now() % post.look_ms != 0) {
        return;
    }
    crossing_ = false;
    for (auto &n : nodes) {
        for (uint32_t s : n->shards) {
            uint64_t term;
            struct store st = {};
            if (!n->alive() || kv_mem_crashed(n->disk)) {
                break;
            }
            if (!volume_leads(n->volume, shard_id{s}, &term) || kv_begin(n->kv, false, &st.t) != OK) {
                machine(n.get(), s).cross_drives.clear();
                continue;
            }
            EXPECT_EQ(volume_state_prefix(n->volume, shard_id{s}, st.prefix), OK);
            cross_drive(n.get(), s, &st);
            kv_abort(st.t);
        }
    }
}

} // namespace post
