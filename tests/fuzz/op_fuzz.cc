/* Requests as a frontend could send them, on a small shard: writes become entries and are applied, reads are answered.
 * With any input no assertion fails, no entry stops the shard, a retry gets the first answer, and the state is sound at
 * the end. On a shard whose rows the input has damaged, no assertion fails. */
#include <cstdlib>
#include <cstring>

extern "C" {
#include "proto/base/bytes.h"
#include "proto/base/verified.h"
#include "proto/mail/flags.h"
#include "proto/rpc/transport/frame.h"
#include "proto/cluster/level.h"
#include "proto/schema/failover.pb-c.h"
#include "replication/log/body.h"
#include "replication/volume.h"
#include "storage/apply/packed_check.h"
#include "storage/apply/delivery/pending.h"
#include "storage/apply/precheck.h"
#include "storage/check/check.h"
#include "storage/kv/kv_mem.h"
#include "storage/mailbox/pb_check.h"
#include "storage/method/read.h"
#include "storage/method/method.h"
#include "storage/method/node_info.h"
}

#include "tests/fuzz/proto_build.hh"
#include "tests/fuzz/shard_build.hh"
#include "tests/unit/storage/apply/import_requests.h"
#include "tests/unit/storage/apply/outcome_requests.h"

namespace
{

using namespace proto_build;
using namespace shard_build;

constexpr unsigned kRequestsMax = 24;
constexpr uint8_t kScriptedFrom = 240; /* no method has such a number: these choose a delivery with outcomes */

constexpr uint8_t kOfGuestFrom = 232; /* nor these: a guest gets some rights, and makes the request that follows */
constexpr uint8_t kImport = 231;      /* nor this: the first steps of an import make a further account */
constexpr uint8_t kUnknown = 230;     /* nor this: the following requests have unknown fields */
constexpr uint64_t kImported = 13;

const method kMethods[] = {
#define METHOD_NUMBER(NAME, name, ...) METHOD_##NAME,
    METHOD_WRITE_LIST(METHOD_NUMBER) METHOD_READ_LIST(METHOD_NUMBER)
#undef METHOD_NUMBER
};

enum how : uint8_t {
    RAW = 1,       /* the request's bytes are the input's */
    AGAIN = 2,     /* sent twice */
    LATER = 4,     /* an hour has passed */
    BODY = 8,      /* with an attachment */
    CHECK = 16,    /* the leader checks the request first */
    STRANGE = 32,  /* the head is the input's */
    KNOWN_ID = 64, /* a request id that another may have */
};

bool fatal(enum err e)
{
    return e == ERR_CORRUPT || e == ERR_IO || e == ERR_FULL || e == ERR_NOMEM;
}

entry_head head_of(Shard *s, Input *in, method m, uint8_t how)
{
    entry_head h = s->head(m, in->u8() % 4 == 0 ? 0 : in->u8() % 16);
    h.keep = h.random[7] % 2 != 0; /* every other request's */
    h.level = h.random[7] % 3 != 0 ? LEVEL_NOW : LEVEL_FIRST;
    if ((how & KNOWN_ID) != 0) {
        memset(h.request_id.b, in->u8() % 3, sizeof(h.request_id.b));
    }
    if ((how & STRANGE) != 0) {
        h.account.v = in->u64();
        h.entry_ms = in->u64();
        h.issue_ms = in->u64();
        h.shard.v = in->u8() % 2;
    }
    return h;
}

/* Requests that the leader checks before they may become entries, as in storage/node/requests/propose.c. */
bool needs_check(method m, const std::string &body)
{
    return m == METHOD_STAGE_BEGIN || m == METHOD_STAGE_CHUNK ||
           ((m == METHOD_DELIVER || m == METHOD_APPEND) && body.empty());
}

bool passes(Shard *s, const entry_head &h, const std::string &op, const std::string &body)
{
    buf result;
    bool done = false;
    buf_init(&result, RPC_FRAME_BYTES_MAX);
    enum err e = storage_precheck(s->t, s->prefix, &h, slice_make(op.data(), op.size()),
                                  static_cast<uint32_t>(body.size()), &done, &result);
    must(!s->sound || (!fatal(e) && (!done || result.len >= APPLY_RESULT_HEAD_BYTES)));
    buf_fini(&result);
    return e == OK && !done;
}

/* Chunks are stored beside the log. */
void chunk_store(Shard *s, const std::string &op, const std::string &body)
{
    Pb__OpStageChunk *c = pb__op_stage_chunk__unpack(nullptr, op.size(), reinterpret_cast<const uint8_t *>(op.data()));
    must(c != nullptr);
    enum err e = s->chunk(c->staged_index, body, c->offset, c->raw_bytes);
    must(e == OK || !s->sound);
    pb__op_stage_chunk__free_unpacked(c, nullptr);
}

/* Compresses what a request brings, as a frontend does. Of a field that comes twice the last one counts. */
template <class Op> bool compress_mail(Op blank, uint32_t bits, std::string *op, std::string *body)
{
    for (const Mail &m : mails()) {
        if (m.raw == *body) {
            const packed_mail::Form form(m.raw, m.record, bits);
            form.fill(&blank);
            *op += packed(&blank.base);
            *body = form.attachment;
            return true;
        }
    }
    return false;
}

/* bits: not 0. False: the request brings nothing that could be compressed. */
bool compress(method m, uint32_t bits, std::string *op, std::string *body)
{
    if (m == METHOD_STAGE_CHUNK && !body->empty()) {
        Pb__OpStageChunk chunk = PB__OP_STAGE_CHUNK__INIT;
        chunk.raw_bytes = static_cast<uint32_t>(body->size());
        *op += packed(&chunk.base);
        *body = packed_mail::blob(*body);
        return true;
    }
    return (m == METHOD_DELIVER && compress_mail<Pb__OpDeliver>(PB__OP_DELIVER__INIT, bits, op, body)) ||
           (m == METHOD_APPEND && compress_mail<Pb__OpAppend>(PB__OP_APPEND__INIT, bits, op, body)) ||
           (m == METHOD_SEND && compress_mail<Pb__OpSend>(PB__OP_SEND__INIT, bits, op, body)) ||
           (m == METHOD_LATE_MAIL && compress_mail<Pb__OpLateMail>(PB__OP_LATE_MAIL__INIT, bits, op, body)) ||
           (m == METHOD_IMPORT_MESSAGE &&
            compress_mail<Pb__OpImportMessage>(PB__OP_IMPORT_MESSAGE__INIT, bits, op, body));
}

/* Whether a request says that its bytes are compressed. */
bool claims_packed(method m, const std::string &op)
{
    bool brings_mail = m == METHOD_DELIVER || m == METHOD_APPEND || m == METHOD_SEND || m == METHOD_STAGE_CHUNK ||
                       m == METHOD_ARRIVE_EMAIL || m == METHOD_IMPORT_MESSAGE || m == METHOD_LATE_MAIL;
    return brings_mail && storage_op_level(m, packed_mail::view(op)) >= LEVEL_PACKED;
}

/* Each mail that a grant lists is whole, since the node looks it up without a further check. */
void grant(method m, const std::string &request)
{
    for (restricted caller : {RESTRICTED_MX, RESTRICTED_RELAY}) {
        arena a;
        arena_init(&a, 16 << 20);
        grant_context g = {caller, "mx.example.test", &a, nullptr};
        const bool granted = storage_method_grant(m, packed_mail::view(request), &g) == OK;
        for (const grant_mail *it = g.mails; granted && it != nullptr; it = it->next) {
            must(it->mail->message != nullptr && it->mail->n_parcels > 0 && it->mail->parcels[0]->n_rcpts > 0);
        }
        arena_fini(&a);
    }
}

/* compressed: by `compress`. Other bytes that claim to be may not decode. Apply takes them, even past the leader's
 * check, and the shard has a damaged mail from then on. */
void write(Shard *s, Input *in, method m, uint8_t how, const std::string &op, const std::string &body, bool compressed)
{
    entry_head h = head_of(s, in, m, how);
    if (op.size() > RPC_FRAME_BYTES_MAX || pb_check(method_info(m)->request, packed_mail::view(op)) != OK) {
        return;
    }
    grant(m, op);
    enum err form = storage_packed_check(m, packed_mail::view(op), packed_mail::view(body));
    must(!fatal(form));
    if (form != OK && (how & CHECK) != 0) {
        return;
    }
    bool may_damage = claims_packed(m, op) && (!compressed || form != OK || (how & RAW) != 0);
    if ((needs_check(m, body) || (how & CHECK) != 0) && !passes(s, h, op, body)) {
        return;
    }
    if (m == METHOD_STAGE_CHUNK) {
        chunk_store(s, op, body);
        s->sound = s->sound && !may_damage;
        return;
    }
    std::string first = s->apply(h, op, body);
    if ((how & AGAIN) != 0 && !s->stopped) {
        /* These say that nothing was left to do, or where the shard stands now. */
        bool by_state = m == METHOD_QUEUE_BEGIN || m == METHOD_QUEUE_REPORT || m == METHOD_RESTORE;
        must(s->apply(h, op, body) == first || by_state || !s->sound);
    }
    bool taken = first.compare(0, APPLY_RESULT_HEAD_BYTES, std::string(APPLY_RESULT_HEAD_BYTES, '\0')) == 0;
    s->sound = s->sound && !(may_damage && taken);
}

void read(Shard *s, method m, const std::string &request)
{
    static node_info info = node_info_make();
    arena a;
    buf meta;
    buf attach;
    arena_init(&a, 64 << 20);
    buf_init(&meta, RPC_FRAME_BYTES_MAX);
    buf_init(&attach, RPC_FRAME_BYTES_MAX);
    read_context rc;
    memset(&rc, 0, sizeof(rc));
    rc.txn = s->t;
    memcpy(rc.prefix, s->prefix, sizeof(rc.prefix));
    rc.shard.v = s->number;
    rc.term = kTerm;
    rc.now_ms = 1000;
    rc.wall_ms = s->now_ms;
    rc.deadline_ms = 31000;
    rc.node = &info;
    rc.arena = &a;
    must(verified_open(100, 1000, &rc.logins) == OK);
    enum err status = storage_method_run(&rc, m, slice_make(request.data(), request.size()), &meta, &attach);
    /* These methods read the log, and this shard has none. */
    must(!fatal(status) || !s->sound || m == METHOD_BACKUP_LOG || m == METHOD_BACKUP_FOLLOWER_LOG ||
         m == METHOD_BACKUP_EFFECTS);
    must(RPC_HEAD_BYTES + meta.len + attach.len <= RPC_FRAME_BYTES_MAX);
    verified_close(rc.logins);
    buf_fini(&meta);
    buf_fini(&attach);
    arena_fini(&a);
}

/* A method's own number chooses it, so that inputs keep their meaning when methods are added. */
method method_of(uint8_t choice)
{
    if (method_info(choice) != nullptr) {
        return static_cast<method>(choice);
    }
    return kMethods[choice % (sizeof(kMethods) / sizeof(kMethods[0]))];
}

/* One that is whole, that with further fields, one made from the descriptor, or any bytes. */
std::string some_outcome(Input *in)
{
    uint8_t choice = in->u8();
    std::string bytes = choice % 4 < 2 ? outcome_requests::outcome(outcome_requests::rich_verdict(choice / 4)) : "";
    if (choice % 4 == 3) {
        return in->bytes(in->u8());
    }
    return choice % 4 == 0 ? bytes : bytes + build(&pb__outcome__descriptor, in, words(), 5);
}

outcome_requests::To some_recipient(const Shard &s, Input *in, bool pending)
{
    uint8_t choice = in->u8();
    outcome_requests::To to = {kAlice + choice % 3u};
    to.shard = pending ? 1 + choice / 4u % 2 : 2 * (choice / 4u % 2);
    if ((choice & 8) != 0) {
        to.outcome = some_outcome(in);
    }
    for (unsigned i = 0; i < choice / 64u; i++) { /* of one of the last entries */
        to.parts.push_back(pending_id_make({s.number}, s.index - in->u8() % 4));
    }
    return to;
}

void scripted_delivery(Shard *s, Input *in, uint8_t choice, uint8_t how)
{
    const Mail &m = mails()[choice % mails().size()];
    outcome_requests::Delivery d = {{}, (choice & 4) != 0 ? METHOD_SEND : METHOD_DELIVER, (choice & 8) != 0};
    uint8_t shape = in->u8();
    d.wait = (shape & 4) != 0;
    d.release_ms = (shape & 8) != 0 ? s->now_ms + 60000 : 0;
    for (unsigned i = 0; i <= shape % 4u; i++) {
        d.to.push_back(some_recipient(*s, in, d.pending));
    }
    s->now_ms += (how & LATER) != 0 ? 3600001 : 1;
    write(s, in, d.method, how, delivery_op(d, m.raw.size(), m.record), m.raw, true);
}

/* Returns what stands in front of the guest's request. */
std::string some_guest(Shard *s, Input *in)
{
    Pb__OpRightsSet op = PB__OP_RIGHTS_SET__INIT;
    Pb__Actor actor = PB__ACTOR__INIT;
    Pb__Acting front = PB__ACTING__INIT;
    op.account = kAlice;
    op.subtree = true;
    op.grantee = GRANTEE_ANYONE;
    op.rights = in->u16() & RIGHTS_ALL;
    write(s, in, METHOD_RIGHTS_SET, 0, packed(&op.base), "", false);
    actor.account = kAlice + 1;
    actor.domain = const_cast<char *>("example.test");
    actor.anyone = true;
    front.actor = &actor;
    return packed(&front.base);
}

void some_import(Shard *s, Input *in)
{
    static const auto story = import_requests::import_story(kImported, mails()[0].raw, mails()[0].record);
    for (size_t i = 0, steps = 1 + in->u8() % story.size(); i < steps && !s->stopped; i++) {
        entry_head h = s->head(story[i].method, kImported);
        h.level = LEVEL_NOW;
        s->apply(h, story[i].op, story[i].body);
    }
}

void request(Shard *s, Input *in)
{
    uint8_t number = in->u8();
    std::string front;
    if (number == kUnknown) {
        words().unknown_bytes = in->u16();
        return;
    }
    if (number == kImport) {
        some_import(s, in);
        return;
    }
    if (number >= kOfGuestFrom && number < kScriptedFrom) {
        front = some_guest(s, in);
        number = in->u8();
    }
    uint8_t how = in->u8();
    if (number >= kScriptedFrom) {
        scripted_delivery(s, in, number, how);
        return;
    }
    method m = method_of(number);
    std::string body;
    uint32_t bits = 0;
    Words &w = words();
    if ((how & BODY) != 0) {
        uint8_t choice = in->u8();
        body = choice < 200 ? mails()[choice % mails().size()].raw : in->bytes(in->u16());
        bits = choice / 50u % (PACKED_ALL + 1);
    }
    w.size = body.empty() ? kStagedBytes : body.size();
    std::string op = front + ((how & RAW) != 0 ? in->bytes(in->u16()) : build(method_info(m)->request, in, w, 8));
    s->now_ms += (how & LATER) != 0 ? 3600001 : 1;
    if (method_is_write(m)) {
        bool compressed = bits != 0 && compress(m, bits, &op, &body);
        if (compressed && (how & LATER) != 0) { /* then a byte is wrong, too */
            std::string &part = in->u8() % 2 == 0 ? op : body;
            part[in->u16() % part.size()] ^= static_cast<char>(in->u8());
            compressed = false;
        }
        write(s, in, m, how, op, body, compressed);
    } else {
        grant(m, op);
        read(s, m, op);
    }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static Shard *shards[] = {new Shard(0), new Shard(1)};
    if (size == 0) {
        return 0;
    }
    Input in = {data, size};
    uint8_t which = in.u8();
    Shard *s = shards[which % 2];
    words().unknown_bytes = 0;
    s->begin();
    for (unsigned i = 0; i < which / 64u; i++) {
        s->damage(&in);
    }
    for (unsigned i = 0; i < kRequestsMax && !in.done() && !s->stopped; i++) {
        request(s, &in);
    }
    s->check();
    s->forget();
    return 0;
}
