/* A call of a frontend. It asks the node that it takes for the leader, again and again with the same id, until there is
 * an answer or the deadline has passed. Answers to earlier attempts still count. */
extern "C" {
#include "proto/cluster/level.h"
}

#include "../storage/wire.h"
#include "post.h"

namespace post
{

constexpr uint64_t REFUSED_MS = 30; /* pause after an attempt that was refused */
constexpr uint64_t LATE_MS = 8000;  /* of a request, at most */
constexpr uint64_t DRAWS_MAX = 6;

CallRef Post::call(Device *d, enum method m, const ProtobufCMessage *op)
{
    auto c = std::make_shared<Call>();
    struct u128 id = rng_u128(rng());
    c->number = next_call_++;
    c->shard = believed(*d, *d->account);
    c->stays = m == METHOD_DELIVER;
    c->method = m;
    c->account = d->account->id;
    c->device = d->number;
    c->id.assign(reinterpret_cast<const char *>(id.b), sizeof(id.b));
    c->issue_ms = wall_ms();
    c->op = mail::pack(op);
    c->begun = stamp();
    c->deadline = now() + post.deadline_ms;
    return c;
}

/* Old and new frontends work side by side. */
packed_mail::Form Post::form_of(const std::string &octets, const std::string &record)
{
    uint32_t packed = level() >= LEVEL_PACKED ? static_cast<uint32_t>(below(PACKED_ALL + 1)) : 0;
    happened["mail with something packed"] += packed != 0;
    return packed_mail::Form(octets, record, packed);
}

uint32_t Post::believed(const Device &d, const Account &a) const
{
    auto it = d.shards.find(a.id);
    return it == d.shards.end() ? a.shard : it->second;
}

/* The account has moved: repeats the call in its new shard, as frontend/backend/call.c does. False: the call is
 * answered now. */
bool Post::follow(const CallRef &c, const Answer &a)
{
    EXPECT_TRUE(a.moved_to != 0 || (c->method == METHOD_SEND && c->stays)) << mail::method_name(c->method);
    EXPECT_NE(c->method, METHOD_DELIVER) << "a delivery stays where it was sent";
    happened["calls that followed an account"]++;
    if (a.moved_to != 0) { /* a DSN is not told where its notices went */
        devices_[c->device]->shards[c->account] = a.moved_to;
    }
    c->open--; /* refused, and not recorded */
    if (c->stays) {
        Answer gone;
        gone.status = ERR_UNAVAILABLE;
        gone.sure = c->open == 0;
        finish(c, gone);
        return false;
    }
    c->shard = a.moved_to;
    c->silent_at = now() + 1 + below(20);
    return true;
}

/* The leader, as the device's frontend knows it; 0: not known. */
uint64_t &Post::leader(const CallRef &c)
{
    return leaders_[{c->device, c->shard}];
}

void Post::start(const CallRef &c)
{
    calls_.push_back(c);
    attempt(c);
}

bool Post::is_cut(size_t device, uint64_t node) const
{
    auto it = cut_.find({device, node});
    return it != cut_.end() && it->second > now() && !quiet();
}

bool Post::cut_off(const CallRef &c, uint64_t node)
{
    return is_cut(c->device, node) || (!quiet() && chance(post.call_loss_percent));
}

void Post::attempt(const CallRef &c)
{
    uint64_t id = leader(c) != 0 && chance(95) ? leader(c) : 1 + below(nodes.size());
    uint64_t unanswered = ++unanswered_[{c->device, c->shard}];
    if (unanswered > DRAWS_MAX) { /* a frontend asks all nodes in turn; draws can miss one for longer than a lease */
        id = 1 + unanswered % nodes.size();
    }
    uint64_t number = ++c->attempts;
    c->open++;
    c->silent_at = now() + post.silence_ms;
    if (cut_off(c, id)) {
        return; /* the attempt is lost, but the caller does not know */
    }
    uint64_t delay_ms = !quiet() && chance(post.call_late_percent) ? LATE_MS : post.call_delay_ms;
    later(1 + below(delay_ms + 1), [this, c, id, number] {
        cluster::Node *n = nodes[id - 1].get();
        Reply reply = [this, c, id, number](const Answer &a) {
            struct node_id hint = {0};
            cluster::Node *from = nodes[id - 1].get();
            if (a.status == ERR_NOT_LEADER && from->alive()) {
                hint = volume_leader(from->volume, shard_id{c->shard});
            }
            if (!cut_off(c, id)) {
                later(1 + below(post.call_delay_ms + 1),
                      [this, c, id, number, a, hint] { answered(c, number, id, a, hint.v); });
            }
        };
        bool overloaded = now() < overloaded_until_ && n->busy_until == overloaded_until_;
        if (n->alive() && !kv_mem_crashed(n->disk) && !overloaded && !is_expired(n, *c)) {
            serve(n, c, reply);
        } else {
            Answer closed;
            closed.status = ERR_NOT_LEADER; /* or another refusal: the node has not taken it */
            reply(closed);
        }
    });
}

/* Whether the error means that no node has accepted the request. */
static bool not_taken(enum err e)
{
    return e == ERR_NOT_LEADER || e == ERR_FULL || e == ERR_OVERLOAD;
}

static bool try_again(enum err e)
{
    return not_taken(e) || e == ERR_MOVED || e == ERR_UNAVAILABLE || e == ERR_CLOSED || e == ERR_TIMEOUT || e == ERR_IO;
}

/* Whether every attempt gets the same answer, whatever it is. Steps of an upload, leases, reports of relays and the end
 * of a cross copy do not: they are carried out again. */
static bool is_recorded(const Call &c)
{
    return method_is_write(c.method) && c.method != METHOD_STAGE_BEGIN && c.method != METHOD_STAGE_CHUNK &&
           c.method != METHOD_QUEUE_BEGIN && c.method != METHOD_QUEUE_REPORT && c.method != METHOD_CROSS_COPY_END;
}

/* The answer without the names of the mailbox's keywords, which may differ between attempts. */
static std::string core_of(const Call &c, const Answer &a)
{
    if (c.method != METHOD_STORE || a.status != OK) {
        return a.meta;
    }
    auto r = mail::unpack<Pb__OpStoreResult>(a.meta);
    Pb__OpStoreResult core = *r;
    core.n_keywords = 0;
    return mail::pack(&core.base);
}

void Post::answered(const CallRef &c, uint64_t number, uint64_t node, const Answer &a, uint64_t hint)
{
    unanswered_[{c->device, c->shard}] = 0;
    if (c->finished) {
        bool both = is_recorded(*c) && !try_again(a.status) && !try_again(c->answer.status);
        EXPECT_TRUE(!both || (a.status == c->answer.status && core_of(*c, a) == core_of(*c, c->answer)))
            << mail::method_name(c->method) << " was answered twice, " << err_name(c->answer.status) << " and "
            << err_name(a.status) << ", in different ways";
        return;
    }
    if (a.status == ERR_MOVED) {
        (void)follow(c, a);
        return;
    }
    if (!try_again(a.status)) {
        if (a.status == OK) {
            leader(c) = node;
        }
        Answer last = a;
        last.sure = true;
        finish(c, last);
        return;
    }
    happened[std::string("attempt ") + err_name(a.status)]++;
    c->open -= not_taken(a.status);
    if (leader(c) == node || leader(c) == 0) {
        leader(c) = hint != node ? hint : 0;
    }
    if (number == c->attempts) {
        c->silent_at = now() + REFUSED_MS + below(100); /* watch_calls tries again */
    }
}

void Post::finish(const CallRef &c, const Answer &a)
{
    c->finished = true;
    c->answer = a;
    counts.acks += a.status == OK;
    counts.unknown += !a.sure;
    happened[std::string(mail::method_name(c->method)) + " " + err_name(a.status) + (a.sure ? "" : " (unsure)")]++;
    if (options.trace) {
        printf("%llu call %llu %s account %llu: %s%s after %llu attempts\n", static_cast<unsigned long long>(now()),
               static_cast<unsigned long long>(c->number), mail::method_name(c->method),
               static_cast<unsigned long long>(c->account), err_name(a.status), a.sure ? "" : ", unsure",
               static_cast<unsigned long long>(c->attempts));
    }
    if (c->done) {
        auto done = std::move(c->done);
        c->done = nullptr;
        done(a, {c->begun, stamp()});
    }
}

void Post::watch_calls()
{
    for (size_t i = 0; i < calls_.size();) {
        CallRef c = calls_[i];
        if (c->finished) {
            calls_[i] = calls_.back();
            calls_.pop_back();
            continue;
        }
        if (now() >= c->deadline) {
            Answer late;
            late.sure = c->open == 0;
            finish(c, late);
        } else if (now() >= c->silent_at) {
            if (leader(c) != 0 && chance(50)) {
                leader(c) = 0;
            }
            attempt(c);
        }
        i++;
    }
}

} // namespace post
