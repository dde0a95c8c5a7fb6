#include "tests/unit/storage/search/search_fixture.h"

namespace search_test
{

Key group(Op op, std::vector<Key> children)
{
    Key k;
    k.op = op;
    k.children = std::move(children);
    return k;
}

Key all_of(std::vector<Key> c)
{
    return group(OP(AND), std::move(c));
}

Key any_of(std::vector<Key> c)
{
    return group(OP(OR), std::move(c));
}

Key none_of(Key k)
{
    return group(OP(NOT), {std::move(k)});
}

Key plain(Op op)
{
    Key k;
    k.op = op;
    return k;
}

Key flags(uint64_t set, uint64_t clear)
{
    Key k = plain(OP(FLAGS));
    k.set = set;
    k.clear = clear;
    return k;
}

Key number(Op op, uint64_t n)
{
    Key k = plain(op);
    k.number = n;
    return k;
}

Key range(Op op, int64_t from, int64_t to)
{
    Key k = plain(op);
    k.from = from;
    k.to = to;
    return k;
}

Key named(Op op, const std::string &name, const std::string &text)
{
    Key k = plain(op);
    k.name = name;
    k.text = text;
    return k;
}

Key text(Op op, const std::string &t)
{
    return named(op, "", t);
}

Key uid_key(const Uids &list)
{
    Key k = plain(OP(UIDS));
    k.uids = uids(list);
    return k;
}

Key objectid(Op op, const std::string &id)
{
    Key k = plain(op);
    k.objectid = id;
    return k;
}

Packed::Packed(const Key &k) : key(k)
{
    root = make(key);
}

Pb__SearchKey *Packed::make(const Key &k)
{
    nodes.emplace_back();
    Pb__SearchKey *p = &nodes.back();
    pb__search_key__init(p);
    std::vector<Pb__SearchKey *> children;
    for (const Key &c : k.children) {
        children.push_back(make(c));
    }
    lists.push_back(children);
    p->op = k.op;
    p->children = lists.back().data();
    p->n_children = k.children.size();
    p->uids = bin(k.uids);
    p->name = const_cast<char *>(k.name.c_str());
    p->text = bin(k.text);
    p->objectid = bin(k.objectid);
    p->flags_set = k.set;
    p->flags_clear = k.clear;
    p->number = k.number;
    p->from_s = k.from;
    p->to_s = k.to;
    return p;
}

TickClock::TickClock()
{
    base.wall_ms = nullptr;
    base.mono_ms = [](struct clock *c) {
        auto *t = reinterpret_cast<TickClock *>(c);
        t->looks++;
        t->now += t->step;
        return t->now;
    };
}

void Box::SetUp()
{
    ASSERT_EQ(OK, s.create_account(kAccount));
    inbox = s.mailbox_id(kAccount, "INBOX");
}

uint64_t Box::upload(const std::string &raw)
{
    Pb__OpStageBegin op = PB__OP_STAGE_BEGIN__INIT;
    op.account = kAccount;
    op.size = static_cast<uint32_t>(raw.size());
    Result r = s.apply(METHOD_STAGE_BEGIN, &op.base, kAccount);
    EXPECT_EQ(OK, r.status);
    uint64_t at = UNPACK(Pb__OpStageBeginResult, pb__op_stage_begin_result, r)->staged_index;
    s.put_staged(at, raw);
    return at;
}

uint32_t Box::add(const Mail &m, uint64_t f, const std::vector<std::string> &keywords, int64_t internal_s)
{
    Pb__OpAppend op = PB__OP_APPEND__INIT;
    Pb__BodySource body = PB__BODY_SOURCE__INIT;
    std::vector<char *> k;
    for (const auto &w : keywords) {
        k.push_back(const_cast<char *>(w.c_str()));
    }
    bool is_staged = m.raw.size() > BODY_INLINE_MAX;
    body.staged_index = is_staged ? upload(m.raw) : 0;
    body.size = static_cast<uint32_t>(m.raw.size());
    op.account = kAccount;
    op.mailbox = const_cast<char *>("INBOX");
    op.body = &body;
    const packed_mail::Form form("", m.record, s.packs);
    form.fill(&op);
    op.flags = f;
    op.keywords = k.data();
    op.n_keywords = k.size();
    op.internal_s = internal_s;
    Result r = s.apply(METHOD_APPEND, &op.base, kAccount, is_staged ? "" : m.raw);
    EXPECT_EQ(OK, r.error);
    EXPECT_EQ(OK, r.status);
    return UNPACK(Pb__OpAppendResult, pb__op_append_result, r)->uid;
}

uint32_t Box::add(const std::string &raw, uint64_t f, const std::vector<std::string> &keywords, int64_t internal_s)
{
    return add(make_mail(raw), f, keywords, internal_s);
}

Found Box::call(const Key &k, uint32_t from, uint32_t budget_ms)
{
    Packed p(k);
    Pb__ReadSearch q = PB__READ_SEARCH__INIT;
    q.account = kAccount;
    q.mailbox = inbox;
    q.key = p.root;
    q.from_uid = from;
    q.budget_ms = budget_ms;
    Result r = s.read(METHOD_SEARCH, &q.base);
    Found f;
    f.status = r.status;
    if (r.status == OK) {
        auto m = UNPACK(Pb__ReadSearchResult, pb__read_search_result, r);
        f.uids = uid_list(str(m->uids));
        f.modseq = m->modseq;
        f.next_uid = m->next_uid;
    }
    return f;
}

Found Box::search(const Key &k)
{
    Found sum;
    uint32_t from = 0;
    for (int i = 0; i < 10000; i++) {
        Found f = call(k, from);
        if (f.status != OK) {
            return f;
        }
        join(sum, f);
        if (f.next_uid == 0) {
            return sum;
        }
        EXPECT_GT(f.next_uid, from);
        from = f.next_uid;
    }
    ADD_FAILURE() << "does not end";
    return sum;
}

void Box::join(Found &sum, const Found &f)
{
    sum.uids.insert(sum.uids.end(), f.uids.begin(), f.uids.end());
    sum.modseq = std::max(sum.modseq, f.modseq);
}

Uids Box::hits(const Key &k)
{
    Found f = search(k);
    EXPECT_EQ(OK, f.status);
    return f.uids;
}

Found RunBox::run(const Key &k, uint32_t from, const Limits &l, uint64_t pause_id)
{
    Packed p(k);
    Found f;
    struct store store;
    struct search se;
    struct search_result out;
    struct keyword_table table;
    struct mailbox_row row;
    memset(&se, 0, sizeof(se));
    memset(&out, 0, sizeof(out));
    arena_init(&arena, 64 << 20);
    uidset_init(&out.uids);
    EXPECT_EQ(OK, kv_begin(s.kv, false, &store.t));
    memcpy(store.prefix, s.prefix, sizeof(store.prefix));
    EXPECT_EQ(OK, mailbox_get(&store, {kAccount}, static_cast<uint32_t>(inbox), &row));
    EXPECT_EQ(OK, keyword_table_get(&store, {kAccount}, static_cast<uint32_t>(inbox), row.keywords, &arena, &table));
    se.store = &store;
    se.account = {kAccount};
    se.mailbox = static_cast<uint32_t>(inbox);
    se.arena = &arena;
    se.cache = cache.get();
    se.pauses = pauses.get();
    se.pause_id = pause_id;
    struct search_budget b = {&clock.base, clock.now + l.ms, l.work_bytes, clock.now + l.deadline_ms};
    mem_fail_nth(l.fail_nth);
    f.status = search_compile(&se, p.root, &table);
    if (f.status == OK) {
        f.status = search_run(&se, from, &b, &out);
    }
    fired = mem_fail_fired() != 0;
    mem_fail_nth(0);
    f.messages = se.serial;
    f.next_uid = out.next_uid;
    f.pause_id = out.pause_id;
    f.modseq = out.modseq;
    for (uint32_t i = 0; i < uidset_count(&out.uids); i++) {
        f.uids.push_back(uidset_at(&out.uids, i));
    }
    buffer_bytes = se.header.cap + se.raw.cap + se.decoded.cap + se.mapped.cap;
    search_fini(&se);
    uidset_fini(&out.uids);
    kv_abort(store.t);
    arena_fini(&arena);
    return f;
}

Found RunBox::run_all(const Key &k, const Limits &l, int *out_runs)
{
    Found sum;
    uint32_t from = 0;
    uint64_t pause_id = 0;
    int runs = 0;
    for (; runs < 10000; runs++) {
        Found f = run(k, from, l, pause_id);
        sum.status = f.status;
        join(sum, f);
        if (f.status != OK || f.next_uid == 0) {
            break;
        }
        EXPECT_TRUE(runs == 0 || f.next_uid > from || f.pause_id != 0);
        pause_id = f.pause_id;
        from = f.next_uid;
    }
    if (out_runs != nullptr) {
        *out_runs = runs + 1;
    }
    return sum;
}

void RunBox::use_cache(size_t bytes_max)
{
    struct search_cache *c = nullptr;
    ASSERT_EQ(OK, search_cache_new(bytes_max, &c));
    cache.reset(c, search_cache_free);
}

void RunBox::use_pauses()
{
    struct search_pauses *p = nullptr;
    ASSERT_EQ(OK, search_pauses_new(&p));
    pauses.reset(p, search_pauses_free);
}

} // namespace search_test
