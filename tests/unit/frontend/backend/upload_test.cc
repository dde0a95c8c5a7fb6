extern "C" {
#include "frontend/backend/upload.h"
#include "frontend/backend/body_step.h"
#include "proto/base/mem.h"
#include "proto/pack/blob.h"
#include "proto/cluster/level.h"
}

#include "tests/unit/frontend/backend/cluster_fixture.hh"

namespace
{

/* A mail for some accounts, each at a commit shard of its own. */
struct Mail {
    std::string octets;
    std::string record;
    std::vector<Account> to;
    uint64_t size_hint = 0;
    bool commits = true;
    std::function<void()> halfway;

    std::vector<enum err> outcomes;
    uint64_t staged_index = 0; /* at the last commit shard */
    uint32_t packed = 0;

    enum err commit(struct upload *u, uint32_t commit_shard)
    {
        Pb__Recipient recipient = PB__RECIPIENT__INIT;
        Pb__Recipient *recipients[] = {&recipient};
        Pb__OpDeliver op = PB__OP_DELIVER__INIT;
        const struct upload_request req = UPLOAD_REQUEST(deliver, op, NULL);
        struct backend_reply reply;
        struct arena arena;
        recipient.account = to[commit_shard].id;
        op.recipients = recipients;
        op.n_recipients = 1;
        arena_init(&arena, 1 << 20);
        enum err e = upload_commit(u, commit_shard, &req, &arena, &reply);
        if (e == OK) {
            staged_index = op.body->staged_index;
            packed = op.packed;
        }
        backend_reply_fini(&reply);
        arena_fini(&arena);
        return e;
    }

    /* On a fiber. */
    void send(struct backend *b)
    {
        const size_t step = 33333;
        std::vector<struct upload_commit_shard> commit_shards;
        struct upload *u = nullptr;
        for (const Account &a : to) {
            struct upload_commit_shard shard = {{a.shard}, {a.id}};
            shard.stays = true;
            commit_shards.push_back(shard);
        }
        outcomes.assign(to.size(),
                        upload_begin(b, commit_shards.data(), (uint32_t)commit_shards.size(), size_hint, &u));
        if (u == nullptr) {
            return;
        }
        for (size_t at = 0; at < octets.size(); at += step) {
            if (halfway && at / step == octets.size() / step / 2) {
                halfway();
            }
            (void)!upload_write(u, slice_sub(slice_make(octets.data(), octets.size()), at, at + step));
        }
        (void)!upload_finish(u, slice_make(record.data(), record.size()));
        for (uint32_t i = 0; i < to.size(); i++) {
            outcomes[i] = commits ? commit(u, i) : upload_status(u, i);
        }
        upload_free(u);
    }
};

using Outcomes = std::vector<enum err>;
const uint32_t BOTH_PACKED = PB__PACKED__PACKED_RECORD | PB__PACKED__PACKED_BODY;

struct Mails : NodeTest {
    static Mail of(size_t bytes, const std::vector<Account> &to)
    {
        Mail m;
        m.octets = message("size", bytes).substr(0, bytes);
        m.record = record_of(m.octets);
        m.to = to;
        return m;
    }
};

/* --- with a real node --- */

class Upload : public SessionTest
{
  protected:
    void send(Mail &m)
    {
        Session s(port());
        s.run([&](struct conn *) { m.send(backend); });
    }

    void sizes_arrive(bool packed)
    {
        Account a = make_account("a", 1), b = make_account("b", 2);
        uint32_t uid = 0;
        for (size_t n :
             {200, 65535, 65536, 65537, STAGE_CHUNK_BYTES, BODY_INLINE_MAX, BODY_INLINE_MAX + 1, 2 * STAGE_CHUNK_BYTES,
              2 * STAGE_CHUNK_BYTES + 1, STAGE_CHUNK_BYTES + BODY_INLINE_MAX, 1000000}) {
            Mail m = Mails::of(n, {a, b});
            m.size_hint = uid++ % 2 == 0 ? n : 0;
            send(m);
            ASSERT_EQ(Outcomes(2, OK), m.outcomes) << n;
            EXPECT_EQ(n > BODY_INLINE_MAX, m.staged_index != 0) << n;
            EXPECT_EQ(!packed               ? 0
                      : n > BODY_INLINE_MAX ? uint32_t{PB__PACKED__PACKED_RECORD}
                                            : BOTH_PACKED,
                      m.packed)
                << n;
            EXPECT_TRUE(m.octets == body(a, uid) && m.octets == body(b, uid)) << n;
        }
    }
};

class UploadBelowTheLevel : public Upload
{
    void SetUp() override
    {
        level_max = LEVEL_PACKED - 1;
        Upload::SetUp();
    }
};

TEST_F(Upload, MailOfEverySizeIsCompressedFromTheFirstOn)
{
    sizes_arrive(true);
}

TEST_F(UploadBelowTheLevel, MailOfEverySizeGoesPlain)
{
    sizes_arrive(false);
}

TEST_F(Upload, AMailWithMoreChunksThanALoopMayHaveOnTheirWayArrivesEverywhere)
{
    std::vector<Account> to;
    for (const char *name : {"a", "b", "c", "d", "e", "f"}) {
        to.push_back(make_account(name, 1));
    }
    Mail m = Mails::of(1500000, to);
    send(m);
    ASSERT_EQ(Outcomes(to.size(), OK), m.outcomes);
    for (const Account &a : to) {
        EXPECT_TRUE(m.octets == body(a, 1));
    }
}

TEST_F(Upload, AMailThatOutgrowsItsSizeFails)
{
    Account a = make_account("a", 1);
    Mail m = Mails::of(400000, {a});
    m.size_hint = 1000;
    send(m);
    EXPECT_EQ(Outcomes{ERR_LIMIT}, m.outcomes);
    EXPECT_EQ(0u, inbox(a).messages);
}

TEST_F(Upload, NoMoreIsReservedThanABodyMayHave)
{
    Mail m = Mails::of(200000, {make_account("a", 1)});
    for (uint64_t hint : {(uint64_t)STAGE_BODY_BYTES_MAX, (uint64_t)UINT32_MAX * 4}) {
        m.size_hint = hint;
        send(m);
        EXPECT_EQ(Outcomes{OK}, m.outcomes) << hint;
    }
}

TEST_F(Upload, WithoutMemoryAMailArrivesWholeOrNotAtAll)
{
    Account a = make_account("a", 1);
    Session s(port());
    uint32_t stored = 0;
    for (size_t bytes : {3000, 140000}) {
        Mail m = Mails::of(bytes, {a});
        bool fired = true;
        for (uint64_t nth = 1; fired; nth++) {
            s.run([&](struct conn *) {
                mem_fail_nth(nth);
                m.send(backend);
                fired = mem_fail_fired();
                mem_fail_nth(0);
            });
            uint32_t now = inbox(a).messages; /* also the answer may have found no memory */
            ASSERT_TRUE(now == stored + 1 || (now == stored && m.outcomes[0] != OK)) << nth;
            ASSERT_TRUE(now == stored || m.octets == body(a, now)) << nth;
            stored = now;
        }
        EXPECT_EQ(Outcomes{OK}, m.outcomes);
    }
}

/* --- with scripted nodes: node 1 leads shard 1, and node 2 shard 2 --- */

class UploadAndLevels : public ClusterTest
{
  protected:
    struct Shard {
        std::function<enum err(unsigned method, bool packed)> evaluate = [](unsigned, bool) { return OK; };
        std::string octets;
        std::string forms; /* of the pieces that it took: z packed, p plain */
        unsigned gaps = 0; /* chunks that it refused since they had overtaken another */
    };
    std::map<uint64_t, Shard> shards;
    const Account one = {101, 1, "one"}, two = {102, 2, "two"};

    static void add_piece(Shard &s, struct slice piece, bool packed)
    {
        struct pack_decoder *d = nullptr;
        struct buf out;
        buf_init(&out, PACK_BLOB_RAW_MAX);
        ASSERT_EQ(OK, pack_decoder_new(&d));
        EXPECT_EQ(OK, packed ? pack_blob_decode(d, piece, &out) : buf_append_slice(&out, piece));
        s.octets.append((const char *)buf_slice(&out).p, out.len);
        s.forms += packed ? 'z' : 'p';
        pack_decoder_free(d);
        buf_fini(&out);
    }

    static enum err take(Shard &s, const struct rpc_request *r)
    {
        bool packed = false;
        if (r->head.method == METHOD_STAGE_CHUNK) {
            Pb__OpStageChunk *op = pb__op_stage_chunk__unpack(nullptr, r->meta.n, r->meta.p);
            const size_t offset = op->offset;
            packed = op->raw_bytes > 0;
            pb__op_stage_chunk__free_unpacked(op, nullptr);
            EXPECT_GE(offset, s.octets.size());
            if (offset > s.octets.size()) {
                s.gaps++;
                return ERR_INVAL;
            }
        } else if (r->head.method == METHOD_DELIVER) {
            Pb__OpDeliver *op = pb__op_deliver__unpack(nullptr, r->meta.n, r->meta.p);
            struct msg_record record;
            packed = op->packed != 0;
            EXPECT_EQ(packed, op->threading.len > 0);
            EXPECT_EQ(packed, msg_record_decode(slice_make(op->record.data, op->record.len), &record) != OK);
            pb__op_deliver__free_unpacked(op, nullptr);
        }
        enum err e = s.evaluate(r->head.method, packed);
        if (e == OK && r->attach.n > 0) {
            add_piece(s, r->attach, packed);
        }
        return e;
    }

    void levels(uint32_t program, uint32_t cluster)
    {
        for (auto &n : nodes) {
            n.second->change([&] {
                n.second->program_level = program;
                n.second->cluster_level = cluster;
            });
        }
    }

    void begin(uint32_t program, uint32_t cluster)
    {
        for (auto &n : nodes) {
            n.second->answer = [&s = shards[n.first]](const struct rpc_request *r, uint64_t *) { return take(s, r); };
        }
        everybody({1, 1, 2, 3}, 1);
        levels(program, cluster);
        start(nodes[1]->url);
    }

    /* Returns the forms that shard 1 got. */
    std::string send(Mail &m)
    {
        for (auto &n : nodes) {
            n.second->change([&] { shards[n.first].octets = shards[n.first].forms = ""; });
        }
        Session s(server_port(server, 0));
        s.run([&](struct conn *) { m.send(backend); });
        return shards[1].forms;
    }

    static enum err below_the_level(unsigned, bool packed)
    {
        return packed ? ERR_UNSUPPORTED : OK;
    }
};

TEST_F(UploadAndLevels, ALeaderBelowTheLevelGetsTheMailPlainUnderTheSameId)
{
    shards[2].evaluate = below_the_level;
    begin(LEVEL_PACKED, LEVEL_PACKED);
    Mail m = Mails::of(100000, {one, two});
    EXPECT_EQ("z", send(m));
    EXPECT_EQ(Outcomes(2, OK), m.outcomes);
    EXPECT_TRUE(shards[1].octets == m.octets && shards[2].octets == m.octets);
    std::vector<std::string> ids = nodes[2]->ids(METHOD_DELIVER);
    ASSERT_EQ(2u, ids.size());
    EXPECT_EQ(ids[0], ids[1]);
}

TEST_F(UploadAndLevels, AStagedMailGoesOnPlainWhereverItIsRefused)
{
    begin(LEVEL_PACKED, LEVEL_PACKED);
    for (const char *forms : {"ppp", "zpp", "zzp", "zzz"}) { /* the last is refused for its record */
        shards[2].evaluate = [&](unsigned method, bool packed) {
            return forms[shards[2].forms.size()] == 'z' ? OK : below_the_level(method, packed);
        };
        Mail m = Mails::of(300000, {one, two});
        send(m);
        EXPECT_EQ(Outcomes(2, OK), m.outcomes) << forms;
        EXPECT_EQ(forms, shards[2].forms);
        EXPECT_TRUE(shards[1].octets == m.octets && shards[2].octets == m.octets) << forms;
    }
}

TEST_F(UploadAndLevels, ChunksThatOvertookARetryAreSentAgainAndLaterOnesOnlyOnce)
{
    shards[1].evaluate = [&](unsigned method, bool) {
        return method == METHOD_STAGE_CHUNK && shards[1].gaps == 0 ? ERR_OVERLOAD : OK;
    };
    begin(LEVEL_PACKED, LEVEL_PACKED);
    Mail m = Mails::of(3000000, {one, two});
    send(m);
    EXPECT_EQ(Outcomes(2, OK), m.outcomes);
    EXPECT_TRUE(shards[1].octets == m.octets && shards[2].octets == m.octets);
    EXPECT_GT(shards[1].gaps, 0u);
    EXPECT_LE(shards[1].gaps, 9u);
    EXPECT_EQ(shards[2].gaps, 0u);
}

TEST_F(UploadAndLevels, AMailWithARefusedChunkIsNotCommitted)
{
    begin(LEVEL_PACKED, LEVEL_PACKED);
    for (size_t refused = 0; refused < 3; refused++) {
        shards[1].evaluate = [&](unsigned method, bool) {
            return method == METHOD_STAGE_CHUNK && shards[1].forms.size() == refused ? ERR_FULL : OK;
        };
        Mail m = Mails::of(300000, {one, two});
        send(m);
        EXPECT_EQ((Outcomes{ERR_FULL, OK}), m.outcomes) << refused;
        EXPECT_EQ(nodes[1]->ids(METHOD_STAGE_ABORT).size(), refused + 1);
    }
    EXPECT_TRUE(nodes[1]->ids(METHOD_DELIVER).empty());
}

TEST_F(UploadAndLevels, AMailUnderWayKeepsItsFormWhenTheLevelRises)
{
    begin(LEVEL_PACKED, LEVEL_PACKED - 1);
    Mail m = Mails::of(500000, {one});
    m.halfway = [&] {
        levels(LEVEL_PACKED, LEVEL_PACKED);
        EXPECT_TRUE(eventually([&] { return backend_level(backend) == LEVEL_PACKED; }));
    };
    EXPECT_EQ("pppp", send(m));
    EXPECT_TRUE(shards[1].octets == m.octets);
    EXPECT_EQ("zzzz", send(m));
}

TEST_F(UploadAndLevels, NodesThatRunAnOlderProgramAgainGetPlainMail)
{
    begin(LEVEL_PACKED, LEVEL_PACKED);
    Mail m = Mails::of(3000, {one});
    EXPECT_EQ("z", send(m));
    levels(LEVEL_PACKED - 1, LEVEL_PACKED - 1);
    EXPECT_TRUE(eventually([&] { return send(m) == "p"; }));
}

TEST_F(UploadAndLevels, TheFirstMailOfANewClusterWaitsForTheLevel)
{
    begin(LEVEL_PACKED, LEVEL_FIRST);
    Mail m = Mails::of(3000, {one});
    m.halfway = [&] { levels(LEVEL_PACKED, LEVEL_PACKED); }; /* the frontend hears of it with the next map */
    EXPECT_EQ("z", send(m));
}

TEST_F_ALSO_TIMED(UploadAndLevels, AClusterThatStaysAtItsFirstLevelIsNotWaitedForAgain)
{
    begin(LEVEL_PACKED, LEVEL_FIRST);
    Mail m = Mails::of(3000, {one});
    EXPECT_EQ("p", send(m));
    uint64_t before = clock_mono_ms(clock_system());
    for (int i = 0; i < 3; i++) {
        EXPECT_EQ("p", send(m));
    }
    EXPECT_LT(clock_mono_ms(clock_system()) - before, time_limit_ms(6000));
}

TEST_F(UploadAndLevels, AHomeFailsAloneAndWhatNobodyUsesIsGivenBack)
{
    shards[1].evaluate = [&](unsigned method, bool) {
        return method == METHOD_STAGE_CHUNK && shards[1].forms.size() == 1 ? ERR_LIMIT : OK;
    };
    begin(LEVEL_PACKED, LEVEL_PACKED);
    Mail m = Mails::of(300000, {one, two});
    send(m);
    EXPECT_EQ((Outcomes{ERR_FULL, OK}), m.outcomes);
    EXPECT_TRUE(shards[2].octets == m.octets);
    EXPECT_LE(nodes[1]->calls(METHOD_STAGE_CHUNK), 3) << "the third may have been on its way, and none is repeated";
    EXPECT_EQ(1, nodes[1]->calls(METHOD_STAGE_ABORT));
    EXPECT_EQ(0, nodes[2]->calls(METHOD_STAGE_ABORT));
    m.commits = false;
    send(m);
    EXPECT_EQ(1, nodes[2]->calls(METHOD_STAGE_ABORT));
}

TEST(BodyStep, ALongReadEndsEachCallWhereAFrameEnds)
{
    for (uint32_t most : {PACK_FRAME_RAW_MAX, PACK_BLOB_RAW_MAX}) {
        EXPECT_EQ(most, body_step(77, most, most)) << "what fits takes one call";
        for (uint32_t offset = 0; offset < 2 * STAGE_CHUNK_BYTES; offset++) {
            uint32_t n = body_step(offset, most + 1, most);
            uint32_t in_chunk = (offset + n) % STAGE_CHUNK_BYTES;
            ASSERT_TRUE(n > 0 && n <= most && (in_chunk == 0 || in_chunk == PACK_FRAME_RAW_MAX)) << offset;
        }
    }
}

} // namespace
