#include "tests/unit/storage/queue/queue_rig.h"

namespace queue_rig
{

Stored stored_parcel(const struct store *s, struct parcel_id id)
{
    static const char *const states[] = {"ready", "waiting", "leased", "held"};
    static const char *const actions[] = {"", " failed ", " delayed ", " delivered ", " relayed "};
    struct parcel p;
    Pb__QueueParcel *content;
    SCOPED_ARENA(arena, 1 << 20);
    if (parcel_get(s, id, &p) != OK || parcel_unpack(&p, &arena, &content) != OK) {
        ADD_FAILURE() << "the index names a parcel that cannot be read";
        return {};
    }
    Stored found = {{id.account.v, id.email, id.number, p.row.attempt}, p.row, states[p.row.state], ""};
    if (content->reply != nullptr) {
        found.reply = content->reply->text;
    }
    if (parcel_is_notice(&p.row)) {
        found.summary += (content->action < std::size(actions) ? actions[content->action] : " warning ") +
                         std::string(content->reply->status);
    }
    if (content->for_owner) {
        found.summary += " to " + std::to_string(content->owner != 0 ? content->owner : id.account.v) + ":";
    }
    for (size_t i = 0; i < content->n_rcpts; i++) {
        found.summary += std::string(" ") + content->rcpts[i]->address;
    }
    return found;
}

QueueRig::QueueRig()
{
    one.level = two.level = LEVEL_QUEUE;
    EXPECT_EQ(OK, one.create_account(kFull, 1));
    EXPECT_EQ(OK, two.create_account(kCarol));
}

Result QueueRig::apply(enum method m, const std::string &op, uint64_t account, const std::string &body,
                       const Options &o)
{
    Result r = at->apply_head(at->head_of(m, account, o), op, body);
    EXPECT_EQ(OK, r.error);
    EXPECT_EQ("", at->check());
    return r;
}

enum err QueueRig::send(const Send &s, const Options &o)
{
    uint64_t account = s.mails.empty() ? 0 : s.mails[0].account;
    Result r = apply(METHOD_SEND, send_op(s, mail.raw, mail.record), account, s.staged_index == 0 ? mail.raw : "", o);
    held = r.status == OK ? UNPACK(Pb__OpSendResult, pb__op_send_result, r)->held : "";
    return r.status;
}

TestMail QueueRig::make_message(const std::vector<std::string> &addresses)
{
    TestMail l = {kAlice};
    l.parcels.push_back(addresses);
    return l;
}

void QueueRig::post(const TestMail &l)
{
    EXPECT_EQ(OK, send({{l}}));
}

void QueueRig::post_staged(const TestMail &l)
{
    Send s = {{l}};
    Pb__OpStageBegin begin = PB__OP_STAGE_BEGIN__INIT;
    begin.account = l.account;
    begin.size = static_cast<uint32_t>(mail.raw.size());
    s.staged_index = at->index;
    ASSERT_EQ(OK, apply(METHOD_STAGE_BEGIN, wire(begin.base), l.account).status);
    for (size_t off = 0; off < mail.raw.size(); off += STAGE_CHUNK_BYTES) {
        at->put_staged(s.staged_index, mail.raw.substr(off, STAGE_CHUNK_BYTES), off);
        EXPECT_EQ("", at->check());
    }
    EXPECT_EQ(OK, send(s));
}

bool QueueRig::begin(const Ref &ref)
{
    Result r = apply(METHOD_QUEUE_BEGIN, begin_op({ref}));
    return str(UNPACK(Pb__OpQueueBeginResult, pb__op_queue_begin_result, r)->taken) == "\1";
}

Ref QueueRig::lease(size_t position)
{
    EXPECT_TRUE(begin(parcel(position).ref));
    return parcel(position).ref;
}

Pb__QueueReceipt__Status QueueRig::report(const Report &what)
{
    Result r = apply(METHOD_QUEUE_REPORT, report_op(what));
    auto answer = UNPACK(Pb__OpQueueReportResult, pb__op_queue_report_result, r);
    held = answer->receipts[0]->held;
    moved_to = answer->receipts[0]->shard;
    return answer->receipts[0]->status;
}

void QueueRig::hold(uint64_t account, bool stop)
{
    EXPECT_EQ(OK, apply(METHOD_QUEUE_SWITCH, switch_op(account, stop), account).status);
}

std::vector<Stored> QueueRig::parcels()
{
    auto all = with(at->shard.v, [](const struct store *s) {
        std::vector<Stored> found;
        struct queue_index_entry e;
        SCOPED(scan_close) struct scan sc = {};
        EXPECT_EQ(OK, queue_index_open(&sc, s));
        while (queue_index_next(&sc, &e) == OK) {
            found.push_back(stored_parcel(s, e.id));
        }
        return found;
    });
    auto id = [](const Stored &p) { return std::tie(p.ref.account, p.ref.email, p.ref.parcel); };
    std::sort(all.begin(), all.end(), [&](const Stored &a, const Stored &b) { return id(a) < id(b); });
    return all;
}

Stored QueueRig::parcel(size_t position)
{
    return parcels().at(position);
}

std::string QueueRig::queue()
{
    std::string text;
    for (const Stored &p : parcels()) {
        text += (text.empty() ? "" : ", ") + p.summary;
    }
    return text;
}

std::string QueueRig::history()
{
    std::string text;
    SCOPED_ARENA(arena, 1 << 24);
    for (const auto &[k, v] : at->state()) {
        struct trace_row row;
        Pb__TraceEvent *event;
        if (k[0] == SHARD_TRACES &&
            trace_row_decode(slice_make(&k[1], k.size() - 1), slice_make(v.data(), v.size()), &row) == OK &&
            trace_row_event(&row, &arena, &event) == OK) {
            text += text.empty() ? "" : " ";
            text += protobuf_c_enum_descriptor_get_value(&pb__trace_event__kind__descriptor, event->kind)->name;
        }
    }
    return text;
}

std::vector<uint64_t> QueueRig::announced()
{
    std::vector<uint64_t> sites;
    size_t n;
    const struct queue_event *events = storage_fsm_queue_events(at->fsm, &n);
    for (size_t i = 0; i < n; i++) {
        sites.push_back(events[i].site);
    }
    return sites;
}

uint32_t QueueRig::messages(uint64_t account, const std::string &mailbox)
{
    Result r = at->select(account, mailbox);
    return UNPACK(Pb__ReadSelectResult, pb__read_select_result, r)->info->messages;
}

enum err QueueRig::first_handoff(struct handoff_due *due, struct buf *op)
{
    return with(at->shard.v, [&](const struct store *s) { return handoff_due_next(s->t, s->prefix, 0, 0, due, op); });
}

enum err QueueRig::follow_handoff()
{
    struct handoff_due due;
    Shard *from = at;
    Options o;
    SCOPED_BUF(op, 1 << 20);
    TRY(first_handoff(&due, &op));
    struct u128 id = handoff_request_id(from->shard, due.index, due.slot);
    o.request_id = reinterpret_cast<const char *>(id.b);
    at = &shard(due.to.v);
    TRY(apply(due.method, {reinterpret_cast<const char *>(buf_slice(&op).p), op.len}, 0, mail.raw, o).status);
    Pb__OpHandoffDone done = PB__OP_HANDOFF_DONE__INIT;
    done.index = due.index;
    done.shard = due.slot;
    return from->apply(METHOD_HANDOFF_DONE, &done.base, 0).status;
}

} // namespace queue_rig
