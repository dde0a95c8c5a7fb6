/* What long time means for mail: requests and the frontends' caches expire, leaders drop what is old, and outages begin
 * between two steps of the work that takes several. */
extern "C" {
#include "proto/schema/handoff_receipt.pb-c.h"
#include "proto/schema/queue_admin.pb-c.h"
#include "storage/apply/delivery/handoff_receipt.h"
#include "storage/apply/precheck.h"
#include "storage/driver/trace_due.h"
}

#include "../cluster/disks.h"
#include "../storage/wire.h"
#include "post.h"

namespace post
{

constexpr uint64_t RETENTION_MS = 7 * DAY_MS; /* of expunged messages and of traces */
constexpr uint64_t TRACE_BYTES_MAX = 1 << 30;
constexpr uint64_t AWAIT_MS_MAX = 1500;
constexpr uint64_t HOUSEKEEPING_RESTS_MS = 300;
constexpr size_t FENCE_KEY_BYTES = 5;   /* table, source */
constexpr size_t ACCOUNT_KEY_BYTES = 9; /* table, account */

/* When a leader sends one of these, the step before it has been committed. */
const enum method NEXT_STEPS[] = {METHOD_HANDOFF_DONE,   METHOD_HANDOFF_DONE,     METHOD_HANDOFF_DONE,
                                  METHOD_MOVE_STEP,      METHOD_ARRIVE_END,       METHOD_DIR_ACCOUNT_MOVE,
                                  METHOD_CROSS_COPY_END, METHOD_CROSS_COPY_FINISH};

/* The tables that may have rows at rest (storage/FORMAT.md). Without a relay that includes the queue, and without a
 * collector the outboxes. */
const std::string LASTING_IN_SHARDS = {SHARD_BODY_REFS,    SHARD_DIRECTORY,   SHARD_QUEUE_INDEX,  SHARD_QUEUE_TOTAL,
                                       SHARD_CROSS_COPIES, SHARD_RESTORE,     SHARD_HOLDS,        SHARD_ARCHIVE,
                                       SHARD_AUDIT,        SHARD_MAIL_COUNTS, SHARD_TRACE_DROPPED};
const std::string LASTING_IN_ACCOUNTS = {
    ACCOUNT_ROW,         ACCOUNT_SECRET,    ACCOUNT_FOLDER_LOG, ACCOUNT_SCHEDULED,     ACCOUNT_GRANTEES,
    ACCOUNT_SEND_COUNTS, ACCOUNT_MAILBOXES, ACCOUNT_NODES,      ACCOUNT_RIGHTS,        ACCOUNT_SUBSCRIBED,
    ACCOUNT_TREE,        ACCOUNT_EMAILS,    ACCOUNT_KEYWORDS,   ACCOUNT_MESSAGES,      ACCOUNT_EMAIL_REFS,
    ACCOUNT_THREADS,     ACCOUNT_CHANGES,   ACCOUNT_SUMMARIES,  ACCOUNT_EXPUNGED,      ACCOUNT_QUEUED,
    ACCOUNT_PARCELS,     ACCOUNT_HOLD,      ACCOUNT_ARCHIVE,    ACCOUNT_FENCE_TIMEOUTS};

bool Post::is_expired(const cluster::Node *n, const Call &c) const
{
    return has_long_time() && method_is_write(c.method) && !storage_issue_ok(c.issue_ms, n->clock.wall_ms);
}

uint32_t Post::await_outage()
{
    const enum method m = NEXT_STEPS[below(std::size(NEXT_STEPS))];
    own_sent_.clear();
    for (uint64_t ms = 0; ms < AWAIT_MS_MAX && own_sent_.count(m) == 0; ms++) {
        step_ms(1);
    }
    if (own_sent_.count(m) == 0) {
        return World::await_outage();
    }
    happened[std::string("outages before ") + mail::method_name(m)]++;
    return own_sent_[m];
}

/* Frontends ask the directory again. */
void Post::resolve_accounts()
{
    for (auto &d : devices_) {
        d->shards = homes_;
    }
}

void Post::after_leap(uint64_t)
{
    resolve_accounts();
    housekeeping_at_ = now();
}

/* As storage/node/jobs/housekeeper/retention.c and trace_prune.c. */
void Post::drop_old(cluster::Node *n, uint32_t shard)
{
    struct store s = {};
    struct housekeeping_kept kept = {0, 0, UINT64_MAX};
    bool traces_due = false;
    if (volume_state_prefix(n->volume, {shard}, s.prefix) != OK || kv_begin(n->kv, false, &s.t) != OK) {
        return;
    }
    EXPECT_EQ(housekeeping_kept_get(s.t, s.prefix, &kept), OK);
    EXPECT_EQ(trace_drop_due(&s, n->clock.wall_ms, RETENTION_MS, TRACE_BYTES_MAX, &traces_due), OK);
    kv_abort(s.t);
    auto drop = [&](enum method m, const ProtobufCMessage *op) {
        happened[std::string("steps of ") + mail::method_name(m)]++;
        housekeeping_at_ = now();
        propose(n, own_call(n, shard, m, 0, mail::pack(op)), [](const Answer &) {});
    };
    Pb__OpKeptDrop messages = PB__OP_KEPT_DROP__INIT;
    Pb__OpTraceDrop traces = PB__OP_TRACE_DROP__INIT;
    messages.before_ms = traces.before_ms = n->clock.wall_ms - RETENTION_MS;
    traces.keep_bytes = TRACE_BYTES_MAX;
    if (kept.oldest_ms < messages.before_ms) {
        drop(METHOD_KEPT_DROP, &messages.base);
    }
    if (traces_due) {
        drop(METHOD_TRACE_DROP, &traces.base);
    }
}

/* As storage/node/jobs/handoff/handoff_receipts.c, but so soon that late attempts come after the release. */
void Post::release_receipts(cluster::Node *n, uint32_t shard)
{
    struct store s = {};
    struct handoff_receipt_place at = {};
    std::vector<std::pair<uint32_t, std::string>> pages; /* of names, with their source */
    if (volume_state_prefix(n->volume, {shard}, s.prefix) != OK || kv_begin(n->kv, false, &s.t) != OK) {
        return;
    }
    for (packed_mail::Buffer names; handoff_receipts_next(&s, &at, &names.b) == OK; buf_reset(&names.b)) {
        pages.emplace_back(at.from.v, names.str());
    }
    kv_abort(s.t);
    for (const auto &[from, names] : pages) {
        cluster::Node *source = leader_of(from);
        Pb__ReadHandoffsEnded question = PB__READ_HANDOFFS_ENDED__INIT;
        Pb__OpHandoffRelease release = PB__OP_HANDOFF_RELEASE__INIT;
        Answer a;
        housekeeping_at_ = now();
        question.handoffs = mail::bytes_of(names);
        if (source == nullptr || chance(quiet() ? 0 : 80) ||
            read(source, *own_call(n, from, METHOD_HANDOFFS_ENDED, 0, mail::pack(&question.base)), &a) != OK) {
            continue;
        }
        mail::Msg<Pb__ReadHandoffsEndedResult> ended(&pb__read_handoffs_ended_result__descriptor, a.meta);
        release.from = from;
        release.handoffs = ended->handoffs;
        release.last_end = ended->last_end;
        happened["receipts of handoffs released"] += release.handoffs.len / HANDOFF_NAME_BYTES;
        propose(n, own_call(n, shard, METHOD_HANDOFF_RELEASE, 0, mail::pack(&release.base)), [](const Answer &) {});
    }
}

bool Post::housekeeping_rests() const
{
    return now() > housekeeping_at_ + HOUSEKEEPING_RESTS_MS;
}

/* A new table fails here until it is listed as lasting, or its rows expire. homes: by account. */
static bool lasts(const std::string &key, uint32_t shard, const std::map<uint64_t, uint32_t> &homes)
{
    if (key[0] == SHARD_RECEIPTS) {
        return key.size() <= FENCE_KEY_BYTES;
    }
    if (key[0] != SHARD_ACCOUNTS) {
        return LASTING_IN_SHARDS.find(key[0]) != std::string::npos;
    }
    const auto home = homes.find(get_be64(reinterpret_cast<const uint8_t *>(key.data()) + 1));
    if (home != homes.end() && home->second != shard) {
        return key[ACCOUNT_KEY_BYTES] == ACCOUNT_ROW; /* the forwarding row */
    }
    return LASTING_IN_ACCOUNTS.find(key[ACCOUNT_KEY_BYTES]) != std::string::npos;
}

void Post::check_expired()
{
    std::map<uint64_t, uint32_t> homes;
    for (const auto &[id, a] : accounts_) {
        homes[id] = where(*a, nullptr);
    }
    for (uint32_t shard = 0; shard < options.shards; shard++) {
        for (const auto &[key, value] : rows_of(leader_of(shard), shard)) {
            ASSERT_TRUE(lasts(key, shard, homes))
                << "after weeks of rest, shard " << shard << " still has the row " << cluster::text_of(key);
        }
    }
}

} // namespace post
