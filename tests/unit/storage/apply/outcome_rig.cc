#include "tests/unit/storage/apply/outcome_rig.h"

namespace outcome_rig
{

OutcomeRig::OutcomeRig()
{
    one.level = two.level = LEVEL_SIEVE;
}

Result OutcomeRig::request(const Delivery &d, const Mail &m, const Options &o)
{
    std::string op = delivery_op(d, m.raw.size(), m.record);
    return apply(d.method, op, d.to[0].account, d.staged_index == 0 ? m.raw : "", o);
}

enum err OutcomeRig::deliver(const Delivery &d, const Options &o)
{
    return request(d, mail, o).status;
}

enum err OutcomeRig::decide(const Verdict &v, uint64_t account)
{
    return deliver(Delivery{{{account, outcome(v)}}});
}

void OutcomeRig::set_quota(uint64_t account, uint64_t messages)
{
    Pb__OpQuotaSet op = PB__OP_QUOTA_SET__INIT;
    op.account = account;
    op.quota_messages = messages;
    ASSERT_EQ(OK, apply(METHOD_QUOTA_SET, wire(op.base), account).status);
}

Counts OutcomeRig::marks(const std::vector<std::string> &names, uint64_t account)
{
    std::vector<std::string> keys(names.size());
    std::vector<ProtobufCBinaryData> list(names.size());
    std::transform(names.begin(), names.end(), keys.begin(), key_of);
    std::transform(keys.begin(), keys.end(), list.begin(), binary);
    Pb__ReadMarks q = PB__READ_MARKS__INIT;
    q.account = account;
    q.keys = list.data();
    q.n_keys = list.size();
    Result r = at->read(METHOD_MARKS, &q.base);
    EXPECT_EQ(OK, r.status);
    auto answer = UNPACK(Pb__ReadMarksResult, pb__read_marks_result, r);
    return Counts(answer->counts, answer->counts + answer->n_counts);
}

std::string OutcomeRig::filled(uint64_t account)
{
    Pb__ReadMailboxes q = PB__READ_MAILBOXES__INIT;
    q.account = account;
    Result r = at->read(METHOD_MAILBOXES, &q.base);
    auto list = UNPACK(Pb__ReadMailboxesResult, pb__read_mailboxes_result, r);
    std::map<std::string, uint32_t> found;
    for (size_t i = 0; i < list->n_mailboxes; i++) {
        found[list->mailboxes[i]->name] = list->mailboxes[i]->messages;
    }
    std::string text;
    for (const auto &[name, n] : found) {
        text += n == 0 ? "" : (text.empty() ? "" : " ") + name + ":" + std::to_string(n);
    }
    return text;
}

size_t OutcomeRig::rows_in(char table, uint64_t account)
{
    size_t n = 0;
    for (const auto &row : account == 0 ? at->state() : rows_of(at->shard.v, account)) {
        n += row.first[account == 0 ? 0 : 9] == table;
    }
    return n;
}

std::map<std::string, std::string> OutcomeRig::content()
{
    auto rows = at->state();
    for (auto it = rows.begin(); it != rows.end();) {
        bool books = it->first[0] == 'a' && (it->first[9] == ACCOUNT_ROW || it->first[9] == ACCOUNT_DEDUPE);
        it = books ? rows.erase(it) : std::next(it);
    }
    return rows;
}

std::vector<OutcomeRig::Handed> OutcomeRig::handoffs()
{
    return with(at->shard.v, [](const struct store *s) {
        std::vector<Handed> all;
        struct handoff_due due = {};
        for (;;) {
            SCOPED_BUF(op, 1 << 20);
            SCOPED_BUF(body, 1 << 20);
            bool attached;
            if (handoff_due_next(s->t, s->prefix, due.index, due.slot, &due, &op) != OK) {
                return all;
            }
            EXPECT_EQ(OK, content_attachment(s, due.body, &body, &attached));
            all.push_back({due, str(pb_bytes(buf_slice(&op))), str(pb_bytes(buf_slice(&body)))});
        }
    });
}

enum err OutcomeRig::carry(const Handed &h)
{
    struct u128 id = handoff_request_id(at->shard, h.due.index, h.due.slot);
    Shard &to = shard(h.due.to.v);
    Options o = {reinterpret_cast<const char *>(id.b)};
    for (int i = 0; i < 2; i++) {
        TRY(to.apply_head(to.head_of(h.due.method, 0, o), h.op, h.body).status);
        EXPECT_EQ("", to.check());
    }
    Pb__OpHandoffDone done = PB__OP_HANDOFF_DONE__INIT;
    done.index = h.due.index;
    done.shard = h.due.slot;
    return apply(METHOD_HANDOFF_DONE, wire(done.base)).status;
}

enum err OutcomeRig::carry_all()
{
    for (const Handed &h : handoffs()) {
        TRY(carry(h));
    }
    return OK;
}

} // namespace outcome_rig
