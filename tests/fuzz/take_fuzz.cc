/* Calls of relays (QUEUE_TAKE) to a scheduler over a small shard, between commits, lost proposals, elections and time.
 * With any input no assertion fails, each call is answered once within a frame, no lease goes to two relays, and the
 * state is sound at the end. */
#include <array>
#include <deque>
#include <map>

extern "C" {
#include "proto/rpc/transport/frame.h"
#include "storage/scheduler/scheduler.h"
}

#include "tests/fuzz/shard_build.hh"

namespace
{

using namespace proto_build;
using namespace shard_build;

constexpr unsigned kStepsMax = 200;

enum step : uint8_t { CALL, RAW_CALL, COMMIT, LOSE, WAIT, ELECT, SWITCH, STEPS };

struct Call {
    uint64_t relay;
    unsigned answers;
};

struct Proposal {
    enum method method;
    std::string op;
    uint32_t ticket;
};

struct Host {
    Shard *shard;
    struct scheduler *d = nullptr;
    std::deque<Call> calls = {};
    std::deque<Proposal> proposals = {};
    std::map<std::array<uint64_t, 4>, uint64_t> holders = {}; /* by lease */
    std::map<uint64_t, uint64_t> got = {};                    /* by relay */

    scheduler_time now() const
    {
        return {shard->now_ms - kFilledMs + 1, shard->now_ms};
    }
};

enum err on_snapshot(void *ctx, shard_id, struct store *out)
{
    const Shard *s = static_cast<Host *>(ctx)->shard;
    out->t = s->t;
    memcpy(out->prefix, s->prefix, sizeof(s->prefix));
    return OK;
}

enum err on_propose(void *ctx, const scheduler_proposal *p)
{
    static_cast<Host *>(ctx)->proposals.push_back({p->method, std::string(p->op.p, p->op.p + p->op.n), p->ticket});
    return OK;
}

void on_answer(void *ctx, void *answered, enum err status, slice result)
{
    Host *h = static_cast<Host *>(ctx);
    Call *call = static_cast<Call *>(answered);
    call->answers++;
    if (status != OK) {
        return;
    }
    Pb__ReadQueueTakeResult *r = pb__read_queue_take_result__unpack(nullptr, result.n, result.p);
    must(r != nullptr && RPC_HEAD_BYTES + result.n <= RPC_FRAME_BYTES_MAX);
    h->got[call->relay] = r->batch;
    for (size_t i = 0; i < r->n_work; i++) {
        const Pb__QueueRef *ref = r->work[i]->ref;
        auto holder = h->holders.insert({{ref->account, ref->email, ref->parcel, ref->attempt}, call->relay}).first;
        must(holder->second == call->relay);
    }
    pb__read_queue_take_result__free_unpacked(r, nullptr);
}

void take(Host *h, const std::string &request)
{
    slice bytes = slice_make(request.data(), request.size());
    Pb__ReadQueueTake *r = pb__read_queue_take__unpack(nullptr, bytes.n, bytes.p);
    h->calls.push_back({r == nullptr ? 0 : r->relay, 0});
    pb__read_queue_take__free_unpacked(r, nullptr);
    scheduler_take(h->d, &h->calls.back(), bytes, h->now());
}

/* What an input would seldom find: a relay that has called before, its last batch, and a site with mail. The input's
 * fields follow, and so replace these. */
std::string likely_call(Host *h, Input *in)
{
    Pb__ReadQueueTake call = PB__READ_QUEUE_TAKE__INIT;
    Pb__QueueCredit room = PB__QUEUE_CREDIT__INIT;
    Pb__QueueCredit *rooms = &room;
    call.relay = 1 + in->u8() % 3u;
    call.last_batch = h->got[call.relay];
    call.credit = 4;
    call.lease_ms = call.wait_ms = 10000;
    call.sites = &rooms;
    call.n_sites = 1;
    room.site = queue_site_of(slice_str("x"));
    room.credit = in->u8() % 3u;
    return packed(&call.base) + build(&pb__read_queue_take__descriptor, in, words(), 2);
}

std::string commit(Host *h, enum method m, const std::string &op)
{
    size_t n;
    std::string result = h->shard->apply(h->shard->head(m, 0), op, "");
    must(get_le32(reinterpret_cast<const uint8_t *>(result.data())) == OK);
    const queue_event *events = storage_fsm_queue_events(h->shard->fsm, &n);
    for (size_t i = 0; i < n; i++) {
        scheduler_event(h->d, {1}, &events[i], h->now());
    }
    return result.substr(APPLY_RESULT_HEAD_BYTES);
}

void end_proposal(Host *h, enum err status)
{
    if (h->proposals.empty()) {
        return;
    }
    Proposal p = h->proposals.front();
    h->proposals.pop_front();
    std::string result = status == OK ? commit(h, p.method, p.op) : "";
    scheduler_done(h->d, p.ticket, status, slice_make(result.data(), result.size()), h->now());
}

void step_take(Host *h, Input *in)
{
    uint8_t choice = in->u8();
    unsigned detail = choice / STEPS;
    switch (choice % STEPS) {
    case CALL:
        return take(h, likely_call(h, in));
    case RAW_CALL:
        return take(h, in->bytes(detail * detail));
    case COMMIT:
        return end_proposal(h, OK);
    case LOSE:
        return end_proposal(h, ERR_NOT_LEADER);
    case WAIT:
        h->shard->now_ms += UINT64_C(1) << detail;
        return;
    case ELECT:
        return scheduler_lead(h->d, {1}, detail);
    default:
        commit(h, METHOD_QUEUE_SWITCH, queue_requests::switch_op(detail % 2 == 0 ? kBob : 0, detail % 4 >= 2));
    }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static Shard *shard = new Shard(1);
    Input in = {data, size};
    Host h = {shard};
    const scheduler_host host = {&h, on_snapshot, on_propose, on_answer, nullptr, nullptr, in.u8() % 4u, nullptr};
    shard->begin();
    must(scheduler_new(&host, 2, &h.d) == OK);
    commit(&h, METHOD_QUEUE_SWITCH, queue_requests::switch_op(kBob, false));
    scheduler_lead(h.d, {1}, 1);
    for (unsigned i = 0; i < kStepsMax && !in.done(); i++) {
        step_take(&h, &in);
        scheduler_run(h.d, h.now());
    }
    scheduler_free(h.d);
    for (const Call &call : h.calls) {
        must(call.answers == 1);
    }
    shard->check();
    shard->forget();
    return 0;
}
