/* The steps of a restore into a running shard and of a failover, in any phase, with any rows, saved entries and lists.
 * No assertion fails, and no step stops the shard, unless rows or bodies of the input have come into it: those are
 * taken as the backup has them. */
extern "C" {
#include "proto/cluster/level.h"
#include "replication/copy/copy_row.h"
#include "replication/log/saved.h"
#include "storage/apply/failover/failover_row.h"
#include "storage/apply/precheck.h"
#include "storage/apply/restoring.h"
#include "storage/apply/restoring_settle.h"
}

#include "tests/fuzz/shard_build.hh"

namespace
{

using namespace proto_build;
using namespace shard_build;

constexpr unsigned kStepsMax = 16;
constexpr unsigned kSteps = PB__OP_RESTORE__STEP__REPLACE + 2; /* one of them is unknown */
constexpr uint64_t kFloor = 5000;
constexpr uint64_t kFullIndex = 1000; /* above the bodies that the shard has */

store store_of(const Shard *s)
{
    store st = {};
    st.t = s->t;
    memcpy(st.prefix, s->prefix, sizeof(st.prefix));
    return st;
}

std::string some_rows(Input *in)
{
    packed_mail::Buffer rows;
    for (unsigned n = 1 + in->u8() % 4; n > 0; n--) {
        const std::string key = "BPQSSSL"[in->u8() % 7] + in->bytes(in->u8() % 24);
        const std::string value = in->bytes(in->u8());
        must(copy_row_put(&rows.b, packed_mail::view(key), packed_mail::view(value), in->u8() % 4) == OK);
    }
    return rows.str();
}

std::string some_entries(Shard *s, Input *in, uint64_t index)
{
    packed_mail::Buffer entries;
    for (unsigned n = 1 + in->u8() % 3; n > 0; n--) {
        const method m = static_cast<method>(in->u8());
        const uint8_t how = in->u8();
        const std::string body = how % 2 == 0 ? "" : mails()[how / 2 % mails().size()].raw;
        entry_head h = s->head(m, kAlice);
        std::string data(ENTRY_HEAD_BYTES, '\0');
        repl_entry entry = {};
        h.level = LEVEL_NOW + (how == UINT8_MAX);
        entry_head_encode(&h, reinterpret_cast<uint8_t *>(data.data()));
        words().size = body.size();
        data += method_info(m) == nullptr ? in->bytes(in->u8()) : build(method_info(m)->request, in, words(), 8);
        entry.head.index = ++index;
        entry.head.term = 1;
        entry.head.type = REPL_ENTRY_COMMAND;
        entry.head.data = packed_mail::view(data);
        entry.body = packed_mail::view(body);
        s->sound = s->sound && storage_op_level(m, packed_mail::view(data.substr(ENTRY_HEAD_BYTES))) < LEVEL_PACKED;
        must(saved_entry_put(&entries.b, &entry) == OK);
    }
    return entries.str();
}

/* Items of 16 or 32 bytes, with numbers that the shard knows. */
std::string some_items(Input *in)
{
    std::string items(32 * (in->u8() % 4), '\0');
    for (size_t at = 0; at < items.size(); at += 8) {
        put_le64(reinterpret_cast<uint8_t *>(&items[at]), in->u8() % 8 == 0 ? in->u64() : in->u8() % 16);
    }
    return items;
}

std::string some_data(Shard *s, Input *in, const Pb__OpRestore &op, const restoring_row &row, bool raw)
{
    const bool loads = op.step == PB__OP_RESTORE__STEP__ROWS || op.step == PB__OP_RESTORE__STEP__ENTRIES;
    s->sound = s->sound && op.step != PB__OP_RESTORE__STEP__ROWS && op.step != PB__OP_RESTORE__STEP__FULL_END &&
               op.step != PB__OP_RESTORE__STEP__WIPE && !(raw && loads);
    if (raw) {
        return in->bytes(in->u16());
    }
    if (!loads) {
        return some_items(in);
    }
    return op.step == PB__OP_RESTORE__STEP__ROWS ? some_rows(in) : some_entries(s, in, row.index);
}

Pb__FailoverStep some_failover(Input *in)
{
    static const std::string clusters[] = {std::string(16, '\0'), std::string(16, 'c'), "short", ""};
    const uint8_t how = in->u8();
    Pb__FailoverStep step = PB__FAILOVER_STEP__INIT;
    step.cluster = bin(clusters[how % 4]);
    step.owner = how & 4;
    step.urgent = (how & 8) != 0;
    step.drill = (how & 16) != 0;
    step.as_is = (how & 32) != 0;
    step.ranges = (how & 64) != 0 ? in->u16() : 2;
    step.reach_ms = step.lag_max_ms = (how & 128) != 0 ? in->u64() : 0;
    return step;
}

void step(Shard *s, Input *in)
{
    const store st = store_of(s);
    const uint8_t how = in->u8();
    Pb__OpRestore op = PB__OP_RESTORE__INIT;
    restoring_row row;
    must(restoring_get(&st, &row) == OK);
    const int number = in->u8() % kSteps;
    memcpy(&op.step, &number, sizeof(op.step));
    op.attempt = (how & 1) != 0 ? in->u8() % 3 : row.attempt;
    op.offset = (how & 2) != 0 ? in->u64() : row.offset;
    op.index = (how & 4) != 0 ? in->u64() : in->u8();
    op.afresh = (how & 8) != 0;
    op.backup = how / 128;
    op.shards = in->u8();
    op.first_shards = op.shards / 2;
    op.dedupe_ms = (how & 16) != 0 ? in->u64() : 0;
    const std::string data = some_data(s, in, op, row, (how & 32) != 0);
    op.data = bin(data);
    Pb__FailoverStep failover;
    if (number >= PB__OP_RESTORE__STEP__FOLLOW && (how & 64) == 0) {
        failover = some_failover(in);
        op.failover = &failover;
    }
    entry_head h = s->head(METHOD_RESTORE, 0);
    h.level = LEVEL_NOW;
    s->apply(h, packed(&op.base), "");
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static Shard *shards[] = {new Shard(0), new Shard(1)};
    Input in = {data, size};
    const uint8_t which = in.u8();
    Shard *s = shards[which % 4 != 0];
    restoring_row row = {};
    s->begin();
    s->index = kFloor;
    row.version = ROW_VERSION;
    row.phase = which / 8 % (RESTORING_OPEN + 1);
    row.attempt = 1;
    row.floor = kFloor;
    row.index = which >= 128 ? kFullIndex : 0;
    const store st = store_of(s);
    must(restoring_put(&st, &row) == OK);
    if (which % 8 >= 4) {
        failover_row standby = {};
        standby.version = ROW_VERSION;
        standby.state = FAILOVER_STANDBY_SITE;
        must(failover_put(&st, &standby) == OK);
    }
    for (unsigned i = 0; i < kStepsMax && !in.done() && !s->stopped; i++) {
        step(s, &in);
    }
    s->forget();
    return 0;
}
