/* Runs every operation with the Nth store operation or allocation failing. Nothing may have changed then, and repeating
 * the operation must give the same result as without the failure. */
#include <functional>
#include <set>

#include "tests/unit/storage/apply/failure_cases.hh"
#include "tests/unit/storage/apply/failure_cases_cross_copy.hh"
#include "tests/unit/storage/apply/import_requests.h"
#include "tests/unit/storage/archive/archive_requests.h"
#include "tests/unit/storage/queue/source_mail_requests.h"
#include "tests/support/thorough.hh"

using namespace failure_cases;

namespace
{

struct Case : Entry {
    std::vector<cross_copy_test::Sent> crossed = {}; /* these requests of a cross copy are applied first */
    std::vector<Entry> staging = {};                 /* these steps of a MULTIAPPEND or an import are */
};

void prepare_case(Shard &s, const Case &c)
{
    failure_cases::prepare(s, c);
    if (!c.crossed.empty()) {
        cross_copy_test::apply_all(s, c.crossed);
        s.now_ms += c.later_ms;
    }
    for (const Entry &e : c.staging) {
        s.level = e.level;
        ASSERT_EQ(OK, s.apply_head(s.head_of(e.method, e.account, {}), e.op, e.body).status);
    }
}

/* An APPEND of Alice's. staged_index 0: the body is attached. */
Entry append_entry(uint64_t staged_index, const std::function<void(Pb__OpAppend &)> &vary)
{
    const Mail m = simple_mail(9);
    char *keyword = const_cast<char *>("$New");
    Pb__BodySource body = PB__BODY_SOURCE__INIT;
    Pb__OpAppend op = PB__OP_APPEND__INIT;
    body.staged_index = staged_index;
    body.size = static_cast<uint32_t>(m.raw.size());
    op.account = kAlice;
    op.mailbox = const_cast<char *>("INBOX");
    op.body = &body;
    op.record = bin(m.record);
    op.keywords = &keyword;
    op.n_keywords = 1;
    vary(op);
    Entry e = {METHOD_APPEND, pack(op), kAlice, staged_index == 0 ? m.raw : ""};
    e.level = LEVEL_APPEND;
    e.keep = true;
    return e;
}

/* The steps of a MULTIAPPEND, its end by an abort, and REPLACE. */
std::vector<Case> append_cases()
{
    auto stage = [](Pb__OpAppend &op) { op.stage = true; };
    const std::vector<Entry> staging = {append_entry(100, stage), append_entry(0, stage)};
    Shard s;
    set_up(s);
    uint64_t staged[] = {100, s.index + 1};
    auto store = [&staged](Pb__OpAppend &op) {
        op.staged = staged;
        op.n_staged = 2;
    };
    auto replace = [&s](Pb__OpAppend &op) {
        op.replace_mailbox = s.mailbox_id(kAlice, "INBOX");
        op.replace_uid = 6;
    };
    Pb__OpStageAbort drop = PB__OP_STAGE_ABORT__INIT;
    drop.account = kAlice;
    drop.staged_index = staged[1];
    return {{staging[0]},
            {staging[1]},
            {append_entry(0, store), {}, staging},
            {{METHOD_STAGE_ABORT, pack(drop), kAlice, ""}, {}, staging},
            {append_entry(0, replace)}};
}

std::vector<Case> import_cases()
{
    constexpr uint64_t kRemote = 31;
    std::vector<Case> all;
    std::vector<Entry> before;
    for (const auto &r : import_requests::import_story(kRemote, simple_mail(9).raw, simple_mail(9).record)) {
        Entry e = {r.method, r.op, kRemote, r.body};
        e.level = LEVEL_LATE_FILES;
        e.keep = true;
        all.push_back({e, {}, before});
        before.push_back(e);
    }
    return all;
}

std::vector<Case> archive_cases()
{
    std::vector<Case> all;
    std::vector<Entry> before;
    for (const auto &r : archive_requests::story(kAlice, 2, simple_mail(1).raw)) {
        Entry e = {r.method, r.op, kAlice, r.body};
        e.level = LEVEL_ARCHIVE;
        all.push_back({e, {}, before});
        before.push_back(e);
    }
    return all;
}

std::vector<Case> source_mail_cases()
{
    std::vector<Case> all;
    std::vector<Entry> before;
    for (const auto &step : queue_requests::source_mail_story(12, simple_mail(9).raw, simple_mail(9).record)) {
        Entry e = {step.method, step.op, 12, step.body};
        e.level = LEVEL_MIGRATION;
        all.push_back({e, {}, before});
        before.push_back(e);
    }
    return all;
}

/* A scheduled message's redirects are held, and then it is held, released and dropped. */
std::vector<Case> handoff_change_cases()
{
    using namespace outcome_requests;
    Shard s;
    set_up(s);
    Delivery scheduled = {{{kAlice, outcome(rich_verdict(1), "alice@here")}, {77, {}, {}, 9}}, METHOD_SEND};
    scheduled.release_ms = s.now_ms + queue_requests::kHourMs;
    std::vector<Entry> before = {delivery_entry(scheduled)};
    before[0].level = LEVEL_HANDOFF_CHANGE;
    std::vector<Case> all;
    for (const std::string &op : {handoffs_change_op(PB__OP_QUEUE_CHANGE__HOW__HOLD, s.index + 1, "alice@here"),
                                  handoffs_change_op(PB__OP_QUEUE_CHANGE__HOW__HOLD, s.index + 1),
                                  handoffs_change_op(PB__OP_QUEUE_CHANGE__HOW__RELEASE, s.index + 1),
                                  handoffs_change_op(PB__OP_QUEUE_CHANGE__HOW__DROP, s.index + 1)}) {
        Entry e = {METHOD_QUEUE_CHANGE, op, 0, ""};
        e.level = LEVEL_HANDOFF_CHANGE;
        all.push_back({e, {}, before});
        before.push_back(e);
    }
    return all;
}

/* Junk goes into Trash and is made again, by a delivery, a script, a rename and a switch. */
std::vector<Case> special_folder_cases()
{
    using namespace outcome_requests;
    auto rename = [](const char *from, const char *to) {
        Pb__OpMailboxRename op = PB__OP_MAILBOX_RENAME__INIT;
        op.account = kAlice;
        op.from = const_cast<char *>(from);
        op.to = const_cast<char *>(to);
        return Entry{METHOD_MAILBOX_RENAME, pack(op), kAlice, ""};
    };
    auto entry = [](const import_requests::Request &r) { return Entry{r.method, r.op, 31, r.body}; };
    To spam = {kAlice};
    spam.special_use = SPECIAL_USE_JUNK;
    const To kept = {kAlice, outcome({{{"", false, 0, {}, SPECIAL_USE_JUNK, true}}})};
    const import_requests::Run run(31, 5);
    std::vector<Case> all;
    std::vector<Entry> before;
    for (Entry e : {rename("Junk", "Trash/1/Junk"), delivery_entry({{spam}}), rename("Junk", "Trash/2"),
                    delivery_entry({{kept}}), rename("Junk", "Old"), rename("Trash/2", "Junk"), entry(run.create()),
                    entry(run.freeze()), entry(run.remove("Junk")), entry(run.make_local())}) {
        e.level = LEVEL_SPECIAL_FOLDERS;
        all.push_back({e, {}, before});
        before.push_back(e);
    }
    return all;
}

/* While there is a source, a user leaves a login name, and then its address by a rename or a removal. */
std::vector<Case> former_holder_cases()
{
    const auto setting = [](Pb__SettingKind kind, const char *name) {
        return Entry{METHOD_SETTING_SET, pack(SettingOp(kind, name).op), 0, ""};
    };
    std::vector<Entry> steps = {setting(PB__SETTING_KIND__SETTING_SOURCE, "old"),
                                setting(PB__SETTING_KIND__SETTING_LOGIN_NAMES, "alice@example.test")};
    for (const Entry &e : directory_entries()) {
        if (e.method == METHOD_DIR_ACCOUNT_RENAME || e.method == METHOD_DIR_ACCOUNT_REMOVE) {
            steps.push_back(e);
        }
    }
    for (Entry &e : steps) {
        e.level = LEVEL_PRUNE;
    }
    return {{steps[1], {}, {steps[0]}}, {steps[2], {}, {steps[0], steps[1]}}, {steps[3], {}, {steps[0], steps[1]}}};
}

Case kept_forward_case()
{
    char user[] = "alice@example.test";
    char target[] = "bob@example.org";
    char *targets[] = {target};
    Pb__OpAliasSet forward = PB__OP_ALIAS_SET__INIT;
    Pb__OpDirAccountRemove removal = PB__OP_DIR_ACCOUNT_REMOVE__INIT;
    forward.address = removal.name = user;
    forward.targets = targets;
    forward.n_targets = 1;
    removal.keep_forward = true;
    Entry first = {METHOD_ALIAS_SET, pack(forward), 0, ""};
    Entry second = {METHOD_DIR_ACCOUNT_REMOVE, pack(removal), 0, ""};
    first.level = second.level = LEVEL_LEAVERS;
    return {second, {}, {first}};
}

void each_case(const std::function<void(uint32_t shard, const Case &)> &loop)
{
    loop(0, kept_forward_case());
    static const auto crossings = cross_copy_test::failure_cases(set_up, kAlice, 12);
    each_entry([&](uint32_t shard, const Entry &e) { loop(shard, {e}); });
    for (const Case &c : append_cases()) {
        loop(1, c);
    }
    for (const Case &c : special_folder_cases()) {
        loop(1, c);
    }
    for (const Case &c : former_holder_cases()) {
        loop(0, c);
    }
    for (const Case &c : import_cases()) {
        loop(1, c);
    }
    for (const Case &c : archive_cases()) {
        loop(1, c);
    }
    for (const Case &c : source_mail_cases()) {
        loop(1, c);
    }
    for (const Case &c : handoff_change_cases()) {
        loop(1, c);
    }
    for (const auto &[before, r, later_ms] : crossings) {
        Case c = {{r.method, r.op, r.account, r.body, later_ms}, before};
        c.level = LEVEL_CROSS_COPY;
        loop(1, c);
    }
}

/* The short run takes one case in `stride`, and a thorough run takes all. */
void sampled_cases(size_t stride, const std::function<void(uint32_t shard, const Case &)> &loop)
{
    size_t number = 0;
    each_case([&](uint32_t shard, const Case &c) {
        if (is_thorough() || number++ % stride == 0) {
            loop(shard, c);
        }
    });
}

/* The entry's head and body, the same for every replica and attempt. */
struct Attempt {
    struct entry_head head;
    Entry entry;
    Result operator()(Shard &s) const
    {
        return s.apply_head(head, entry.op, entry.body);
    }
};

Attempt attempt_of(Shard &s, const Case &entry)
{
    Attempt a = {s.head_of(entry.method, entry.account, {}), entry};
    a.head.keep = entry.keep;
    a.head.level = std::max(a.head.level, entry.level);
    return a;
}

/* Shard::rows or Shard::state as one string. A map after each failure would take most of these tests' time. */
std::string dump(Shard &s, size_t prefix_bytes)
{
    std::string all;
    struct kv_txn *t = nullptr;
    struct kv_cursor *c = nullptr;
    struct slice row[2];
    EXPECT_EQ(OK, kv_begin(s.kv, false, &t));
    EXPECT_EQ(OK, kv_cursor_open(t, &c));
    for (enum err e = kv_cursor_seek(c, slice_make(s.prefix, prefix_bytes), &row[0], &row[1]);
         e == OK && memcmp(row[0].p, s.prefix, prefix_bytes) == 0; e = kv_cursor_next(c, &row[0], &row[1])) {
        for (const struct slice &part : row) {
            all.append(reinterpret_cast<const char *>(&part.n), sizeof(part.n));
            all.append(reinterpret_cast<const char *>(part.p), part.n);
        }
    }
    kv_cursor_close(c);
    kv_abort(t);
    return all;
}

constexpr size_t kRows = 4;
constexpr size_t kState = 5;

using Fault = std::function<void(Shard &, uint64_t)>;

void fail_each(uint32_t shard, const Case &entry, const Fault &arm, const std::function<bool()> &fired,
               enum err expected)
{
    Shard clean(shard);
    Shard hurt(shard);
    prepare_case(clean, entry);
    prepare_case(hurt, entry);
    Attempt attempt = attempt_of(clean, entry);
    Result want = attempt(clean);
    ASSERT_EQ(OK, want.error);
    ASSERT_EQ(OK, want.status) << entry.method;
    const std::string before = dump(hurt, kRows);
    hurt.events();
    bool done = false;
    for (uint64_t n = 1; n < 5000 && !done; n++) {
        arm(hurt, n);
        Result got = attempt(hurt);
        bool hit = fired();
        arm(hurt, 0);
        if (got.error == OK) {
            EXPECT_FALSE(hit) << "a failure was swallowed at " << n << " of method " << entry.method;
            EXPECT_EQ(want.status, got.status);
            EXPECT_EQ(want.bytes, got.bytes);
            done = true;
        } else {
            ASSERT_EQ(expected, got.error) << n << " of method " << entry.method;
            ASSERT_TRUE(before == dump(hurt, kRows)) << "rows changed at " << n << " of method " << entry.method;
            ASSERT_EQ(0u, hurt.events().size()) << "what did not happen is announced, method " << entry.method;
        }
    }
    EXPECT_TRUE(done);
    EXPECT_EQ(clean.rows(), hurt.rows());
    EXPECT_EQ("", hurt.check());
}

/* The release of a cross copy's receipt leaves no record, and each one answers with its own entry. */
bool is_answered_alike(const Case &entry, const Result &first, const Result &again)
{
    if (entry.method == METHOD_CROSS_COPY_END && first.status == OK && again.status == OK) {
        auto a = UNPACK(Pb__OpCrossCopyEndResult, pb__op_cross_copy_end_result, first);
        auto b = UNPACK(Pb__OpCrossCopyEndResult, pb__op_cross_copy_end_result, again);
        if (a->at != nullptr && a->copied == nullptr) {
            return b->at != nullptr && b->copied == nullptr && b->at->index >= a->at->index;
        }
    }
    return first.status == again.status && first.bytes == again.bytes;
}

/* The same entry again, as a frontend that got no reply sends it: its first answer or the failure, and no change. */
void fail_each_retry(uint32_t shard, const Case &entry, const Fault &arm, const std::function<bool()> &fired,
                     enum err expected)
{
    Shard s(shard);
    prepare_case(s, entry);
    Attempt attempt = attempt_of(s, entry);
    Result want = attempt(s);
    ASSERT_EQ(OK, want.status);
    const std::string before = dump(s, kState);
    bool done = false;
    for (uint64_t n = 1; n < 5000 && !done; n++) {
        arm(s, n);
        Result got = attempt(s);
        done = !fired();
        arm(s, 0);
        ASSERT_EQ(done ? OK : expected, got.error) << n << " of a repeated method " << entry.method;
        ASSERT_TRUE(before == dump(s, kState)) << "done twice: method " << entry.method;
        EXPECT_TRUE(!done || is_answered_alike(entry, want, got)) << entry.method;
    }
    EXPECT_TRUE(done);
    EXPECT_EQ("", s.check());
}

/* The leader's look at the request before it becomes an entry, and its answer to a retry of one. */
void fail_each_check(Shard &s, const Case &entry, const struct entry_head &h, const Fault &arm,
                     const std::function<bool()> &fired, enum err expected)
{
    struct kv_txn *t = nullptr;
    bool failed = true;
    ASSERT_EQ(OK, kv_begin(s.kv, false, &t));
    for (uint64_t n = 1; n < 5000 && failed; n++) {
        struct buf out;
        bool answered = false;
        buf_init(&out, 1 << 20);
        arm(s, n);
        enum err e = storage_precheck(t, s.prefix, &h, slice_make(entry.op.data(), entry.op.size()),
                                      static_cast<uint32_t>(entry.body.size()), &answered, &out);
        failed = fired();
        arm(s, 0);
        buf_fini(&out);
        EXPECT_EQ(failed ? expected : OK, e) << n << " of looking at method " << entry.method;
    }
    kv_abort(t);
    EXPECT_FALSE(failed);
}

void fail_each_check(uint32_t shard, const Case &entry, const Fault &arm, const std::function<bool()> &fired,
                     enum err expected)
{
    Shard s(shard);
    prepare_case(s, entry);
    Attempt attempt = attempt_of(s, entry);
    fail_each_check(s, entry, attempt.head, arm, fired, expected);
    if (entry.method != METHOD_STAGE_CHUNK) {
        ASSERT_EQ(OK, attempt(s).status);
        fail_each_check(s, entry, attempt.head, arm, fired, expected);
    }
}

/* Whether the entry is a step that leaves no record. If it is repeated, it does the next step or finds nothing to do.
 */
bool is_a_step(const Case &e)
{
    return e.method == METHOD_PURGE || e.method == METHOD_KEPT_DROP || e.method == METHOD_QUEUE_BEGIN ||
           e.method == METHOD_QUEUE_REPORT || e.method == METHOD_SUMMARIZE || e.method == METHOD_RESTORE ||
           e.method == METHOD_REFERRERS_INDEX || e.method == METHOD_UIDS_SKIP;
}

/* A fault of the store in memory, armed and asked about. */
class StoreFault
{
  public:
    explicit StoreFault(uint64_t kv_mem_faults::*counter) : which(counter)
    {
    }
    Fault arm()
    {
        return [this](Shard &s, uint64_t n) {
            faults = kv_mem_faults(s.kv);
            armed = n != 0;
            faults->*which = n;
        };
    }
    std::function<bool()> fired()
    {
        return [this] { return armed && faults->*which == 0; };
    }

  private:
    uint64_t kv_mem_faults::*which;
    struct kv_mem_faults *faults = nullptr;
    bool armed = false;
};

const Fault kMemory = [](Shard &, uint64_t n) { mem_fail_nth(n); };
const std::function<bool()> kMemoryFired = [] { return mem_fail_fired() != 0; };

TEST(Failure, every_operation_has_a_case)
{
    std::set<int> have = {METHOD_STAGE_CHUNK};
    each_case([&](uint32_t, const Case &e) { have.insert(e.method); });
    for (size_t i = 0; storage_op_table[i] != nullptr; i++) {
        EXPECT_EQ(1u, have.count(storage_op_table[i]->method)) << "method " << storage_op_table[i]->method;
    }
}

TEST(Failure, a_full_store_changes_nothing)
{
    StoreFault f(&kv_mem_faults::put_full_nth);
    each_case([&](uint32_t shard, const Case &e) { fail_each(shard, e, f.arm(), f.fired(), ERR_FULL); });
}

TEST(Failure, a_corrupt_read_stops_instead_of_becoming_an_answer)
{
    StoreFault f(&kv_mem_faults::get_corrupt_nth);
    sampled_cases(2, [&](uint32_t shard, const Case &e) { fail_each(shard, e, f.arm(), f.fired(), ERR_CORRUPT); });
}

TEST(Failure, a_failed_allocation_changes_nothing)
{
    sampled_cases(5, [&](uint32_t shard, const Case &e) { fail_each(shard, e, kMemory, kMemoryFired, ERR_NOMEM); });
}

TEST(Failure, a_commit_that_finds_the_disk_full_changes_nothing)
{
    StoreFault f(&kv_mem_faults::commit_full_nth);
    sampled_cases(11, [&](uint32_t shard, const Case &e) { fail_each(shard, e, f.arm(), f.fired(), ERR_FULL); });
}

/* A chunk of a staged body is replication's entry; the state machine counts it. */
void fail_each_chunk(const Fault &arm, const std::function<bool()> &fired, enum err expected)
{
    Shard s;
    set_up(s);
    Pb__OpStageBegin begin = PB__OP_STAGE_BEGIN__INIT;
    begin.account = kAlice;
    begin.size = 200000;
    ASSERT_EQ(OK, s.apply(METHOD_STAGE_BEGIN, &begin.base, kAlice).status);
    auto before = s.rows();
    bool failed = true;
    for (uint64_t n = 1; n < 100 && failed; n++) {
        arm(s, n);
        enum err e = s.chunk(200, "a chunk", 0);
        failed = fired();
        arm(s, 0);
        ASSERT_EQ(failed ? expected : OK, e) << n;
        ASSERT_EQ(failed, before == s.rows()) << n;
        EXPECT_EQ("", s.check());
    }
    EXPECT_FALSE(failed);
}

TEST(Failure, a_chunk_that_fails_is_neither_stored_nor_charged)
{
    StoreFault full(&kv_mem_faults::put_full_nth);
    StoreFault corrupt(&kv_mem_faults::get_corrupt_nth);
    StoreFault commit(&kv_mem_faults::commit_full_nth);
    fail_each_chunk(full.arm(), full.fired(), ERR_FULL);
    fail_each_chunk(corrupt.arm(), corrupt.fired(), ERR_CORRUPT);
    fail_each_chunk(commit.arm(), commit.fired(), ERR_FULL);
    fail_each_chunk(kMemory, kMemoryFired, ERR_NOMEM);
}

TEST(Failure, a_retry_is_answered_or_fails_and_never_done_twice)
{
    StoreFault full(&kv_mem_faults::put_full_nth);
    StoreFault corrupt(&kv_mem_faults::get_corrupt_nth);
    each_case([&](uint32_t shard, const Case &e) {
        if (is_a_step(e)) {
            return;
        }
        if (is_thorough()) {
            fail_each_retry(shard, e, full.arm(), full.fired(), ERR_FULL);
            fail_each_retry(shard, e, corrupt.arm(), corrupt.fired(), ERR_CORRUPT);
        }
        fail_each_retry(shard, e, kMemory, kMemoryFired, ERR_NOMEM);
    });
}

TEST(Failure, the_leaders_look_gives_the_failure_back)
{
    StoreFault corrupt(&kv_mem_faults::get_corrupt_nth);
    auto both = [&](uint32_t shard, const Case &e) {
        fail_each_check(shard, e, corrupt.arm(), corrupt.fired(), ERR_CORRUPT);
        fail_each_check(shard, e, kMemory, kMemoryFired, ERR_NOMEM);
    };
    sampled_cases(3, both);
    both(1, {chunk_request()});
}

/* Power lost in the commit: nothing of the entry is there, or all of it, and then a retry is answered from its record.
 */
TEST(Failure, a_crash_in_the_commit_leaves_nothing_or_all)
{
    sampled_cases(13, [](uint32_t shard, const Case &e) {
        for (bool durable : {false, true}) {
            Shard clean(shard);
            Shard hurt(shard);
            prepare_case(clean, e);
            prepare_case(hurt, e);
            Attempt attempt = attempt_of(clean, e);
            auto before = hurt.state();
            Result want = attempt(clean);
            (durable ? kv_mem_faults(hurt.kv)->crash_after_commit_nth
                     : kv_mem_faults(hurt.kv)->crash_before_commit_nth) = 1;
            EXPECT_EQ(ERR_IO, attempt(hurt).error);
            kv_mem_reopen(hurt.kv);
            EXPECT_EQ(durable ? clean.state() : before, hurt.state()) << "method " << e.method;
            if (durable && is_a_step(e)) {
                continue;
            }
            hurt.index += durable ? 1 : 0; /* the log holds the entry */
            Result got = attempt(hurt);
            EXPECT_TRUE(is_answered_alike(e, want, got)) << "method " << e.method;
            EXPECT_EQ(clean.state(), hurt.state()) << "method " << e.method;
            EXPECT_EQ("", hurt.check());
        }
    });
}

TEST(Failure, every_write_method_has_an_operation)
{
    Shard s;
    std::vector<enum method> all = {
#define METHOD_NUMBER(NAME, name, ...) METHOD_##NAME,
        METHOD_WRITE_LIST(METHOD_NUMBER)
#undef METHOD_NUMBER
    };
    s.level = LEVEL_NOW;
    for (enum method m : all) {
        struct entry_head h = s.head_of(m, 0, {});
        EXPECT_NE(ERR_UNSUPPORTED, m == METHOD_STAGE_CHUNK ? OK : s.apply_head(h, "").status) << m;
        EXPECT_NE(ERR_UNSUPPORTED, s.apply_head(h, "\xff\xff").status) << m;
    }
    struct entry_head h = s.head_of(static_cast<enum method>(127), 0, {});
    EXPECT_EQ(ERR_UNSUPPORTED, s.apply_head(h, "").status);
}

TEST(Failure, entries_that_are_none_are_refused_and_their_bodies_die)
{
    Shard s;
    struct kv_txn *t = nullptr;
    struct buf out;
    buf_init(&out, 1000);
    ASSERT_EQ(OK, kv_begin(s.kv, true, &t));
    ASSERT_EQ(OK, body_write(t, get_be32(s.prefix), 10, 0, 0, slice_str("body")));
    ASSERT_EQ(OK, s.bound.apply(s.bound.ctx, t, {10, 3}, slice_str("short"), 4, &out));
    ASSERT_EQ(OK, kv_commit(t));
    EXPECT_EQ(uint32_t(ERR_INVAL), get_le32(buf_slice(&out).p));
    buf_fini(&out);
    EXPECT_TRUE(s.body_dead(10));
    struct entry_head h = s.head_of(METHOD_PURGE, 0, {});
    h.shard.v = 44;
    EXPECT_EQ(ERR_INVAL, s.apply_head(h, "").status);
}

TEST(Failure, works_without_anybody_waiting_for_the_result)
{
    Shard s;
    ASSERT_EQ(OK, s.create_account(kAlice));
    struct kv_txn *t = nullptr;
    Pb__OpMailboxCreate op = PB__OP_MAILBOX_CREATE__INIT;
    op.account = kAlice;
    op.name = const_cast<char *>("quiet");
    ASSERT_EQ(OK, kv_begin(s.kv, true, &t));
    ASSERT_EQ(OK, s.apply_in(t, s.head_of(METHOD_MAILBOX_CREATE, kAlice, {}), packed(&op.base), "", nullptr));
    ASSERT_EQ(OK, kv_commit(t));
    EXPECT_NE(0u, s.mailbox_id(kAlice, "quiet"));
}

} // namespace
