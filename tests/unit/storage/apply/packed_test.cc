/* Compressed mail in a shard: it is taken as it comes, reads give the same as for plain mail, it travels without being
 * decoded, and damage stays with the mail that has it. */
#include <filesystem>
#include <fstream>
#include <random>
#include <thread>

extern "C" {
#include "proto/cluster/level.h"
#include "storage/apply/packed_check.h"
}

#include "tests/unit/storage/apply/move_rig.h"
#include "tests/unit/storage/queue/queue_requests.h"

using namespace move_test;
using packed_mail::blob;
using packed_mail::Form;
using packed_mail::view;

namespace
{

constexpr uint32_t kFrame = PACK_FRAME_RAW_MAX;
constexpr uint32_t kTexts = FETCH_COL_ENVELOPE | FETCH_COL_BODY | FETCH_COL_BODYSTRUCTURE | FETCH_COL_HEADERS;

/* Of 16 letters it compresses to a half, of 256 not at all. */
std::string noise(size_t bytes, unsigned seed, unsigned letters = 16)
{
    std::mt19937 dice(seed);
    std::string s(bytes, '\0');
    for (char &c : s) {
        c = static_cast<char>('a' + dice() % letters);
    }
    return s;
}

Mail mail_of(size_t bytes, int n = 1, unsigned letters = 16)
{
    return simple_mail(n, noise(bytes - simple_mail(n, "").raw.size(), static_cast<unsigned>(n), letters));
}

struct Piece {
    size_t octets;
    bool blob;
};

class Packed : public testing::Test, public Rig
{
  protected:
    uint64_t inbox = one.mailbox_id(kAlice, "INBOX");

    Packed()
    {
        one.level = two.level = LEVEL_PACKED;
    }

    static std::string append_op(const Form &form, size_t octets, uint64_t staged_index = 0, uint64_t account = kAlice)
    {
        Pb__OpAppend op = PB__OP_APPEND__INIT;
        Pb__BodySource body = PB__BODY_SOURCE__INIT;
        body.size = static_cast<uint32_t>(octets);
        body.staged_index = staged_index;
        op.account = account;
        op.mailbox = const_cast<char *>("INBOX");
        op.body = &body;
        form.fill(&op);
        return packed(&op.base);
    }

    enum err append(const Form &form, size_t octets, uint64_t staged_index = 0, uint64_t account = kAlice)
    {
        Result r = one.apply_head(one.head_of(METHOD_APPEND, account, {}),
                                  append_op(form, octets, staged_index, account), form.attachment);
        EXPECT_EQ(OK, r.error);
        return r.status;
    }

    static enum err leader_says(const Form &form, size_t octets)
    {
        return storage_packed_check(METHOD_APPEND, view(append_op(form, octets)), view(form.attachment));
    }

    /* The pieces are repeated until the mail ends. */
    uint64_t stage(const Mail &m, const std::vector<Piece> &pieces, uint64_t account = kAlice)
    {
        Pb__OpStageBegin begin = PB__OP_STAGE_BEGIN__INIT;
        uint64_t at = one.index;
        begin.account = account;
        begin.size = static_cast<uint32_t>(m.raw.size());
        EXPECT_EQ(OK, one.apply(METHOD_STAGE_BEGIN, &begin.base, account).status);
        for (size_t off = 0, i = 0; off < m.raw.size(); i++) {
            const Piece &p = pieces[i % pieces.size()];
            std::string octets = m.raw.substr(off, p.octets);
            EXPECT_EQ(OK, one.chunk(at, p.blob ? blob(octets) : octets, off,
                                    p.blob ? static_cast<uint32_t>(octets.size()) : 0));
            off += octets.size();
        }
        return at;
    }

    /* As a frontend does, if no pieces are given. */
    void add(const Mail &m, uint32_t bits = PACKED_ALL, std::vector<Piece> pieces = {}, uint64_t account = kAlice)
    {
        if (pieces.empty() && m.raw.size() > BODY_INLINE_MAX) {
            pieces = {{BODY_INLINE_MAX, (bits & PACKED_BODY) != 0}};
        }
        uint64_t at = pieces.empty() ? 0 : stage(m, pieces, account);
        const Form form(at == 0 ? m.raw : "", m.record, bits);
        ASSERT_EQ(OK, leader_says(form, m.raw.size()));
        ASSERT_EQ(OK, append(form, m.raw.size(), at, account));
    }

    Result range(uint32_t uid, size_t offset, size_t length)
    {
        Pb__ReadBody q = PB__READ_BODY__INIT;
        q.account = kAlice;
        q.mailbox = inbox;
        q.uid = uid;
        q.offset = static_cast<uint32_t>(offset);
        q.length = static_cast<uint32_t>(length);
        return one.read(METHOD_BODY, &q.base);
    }

    static size_t body_rows_bytes(Shard &s)
    {
        size_t n = 0;
        for (const auto &[key, value] : s.rows()) {
            n += key[0] == 'B' ? value.size() - 4 : 0;
        }
        return n;
    }

    /* Flips a bit of the last row whose key begins so. */
    void damage_row(const std::string &under, size_t from_end)
    {
        auto rows = one.rows();
        auto row = std::find_if(rows.rbegin(), rows.rend(), [&](auto &r) { return r.first.rfind(under, 0) == 0; });
        ASSERT_TRUE(row != rows.rend());
        row->second[row->second.size() - from_end] ^= 4;
        struct kv_txn *t = nullptr;
        ASSERT_EQ(OK, kv_begin(one.kv, true, &t));
        ASSERT_EQ(OK, kv_put(t, view(std::string(one.prefix, one.prefix + 4) + row->first), view(row->second)));
        ASSERT_EQ(OK, kv_commit(t));
    }
};

/* Alice gets each mail compressed, Bob plain. */
TEST_F(Packed, reads_of_every_mail_of_the_suite_give_what_they_give_for_plain_mail)
{
    std::vector<Mail> mails;
    for (const auto &file : std::filesystem::recursive_directory_iterator("tests/data/mail")) {
        if (file.path().extension() == ".eml" && file.file_size() > 0) {
            std::ifstream in(file.path(), std::ios::binary);
            mails.push_back(make_mail({std::istreambuf_iterator<char>(in), {}}));
        }
    }
    ASSERT_GT(mails.size(), 100u);
    std::string header;
    std::string parts;
    for (unsigned i = 0; i < 300; i++) { /* a record at its limit that takes several rows even when it is compressed */
        header += "To: <" + noise(60, i, 26) + "@example.test>\r\n";
        parts += "--b\r\nContent-Type: text/plain; name=" + noise(40, 1000 + i, 26) + "\r\n\r\nx\r\n";
    }
    mails.push_back(simple_mail(1, parts + "--b--\r\n", "Content-Type: multipart/mixed; boundary=b\r\n" + header));
    EXPECT_GT(mails.back().record.size(), MESSAGE_RECORD_MAX * 3u / 4);
    EXPECT_GT(Form("", mails.back().record, PACKED_RECORD).record.size(), size_t(KV_CHUNK_BYTES));
    mails.push_back(mail_of(3 << 20));
    uint64_t plain = one.mailbox_id(kBob, "INBOX");
    uint32_t uid = 0;
    for (const Mail &m : mails) {
        SCOPED_TRACE(m.raw.substr(0, 200));
        add(m);
        add(m, 0, {}, kBob);
        const std::string set = uids({++uid});
        for (uint32_t columns :
             std::vector<uint32_t>{FETCH_COL_ENVELOPE, FETCH_COL_HEADERS, FETCH_COL_BODY, FETCH_COL_BODYSTRUCTURE,
                                   kTexts, FETCH_COL_SIZE | FETCH_COL_CONTENT}) {
            for (uint32_t whole : std::vector<uint32_t>{0, FETCH_COL_WHOLE}) {
                Result got = one.fetch(kAlice, inbox, set, columns | whole);
                Result want = one.fetch(kBob, plain, set, columns | whole);
                ASSERT_EQ(OK, got.status);
                ASSERT_TRUE(got.bytes == want.bytes && got.attach == want.attach) << columns << " " << whole;
            }
        }
        ASSERT_TRUE(one.fetch(kAlice, inbox, set, FETCH_COL_RECORD).attach ==
                    Form("", m.record, PACKED_RECORD).record_as_read());
        ASSERT_TRUE(one.body(kAlice, inbox, uid) == m.raw);
    }
    EXPECT_EQ("", one.check());
}

TEST_F(Packed, every_range_gives_its_octets_at_the_edges_of_frames_and_pieces)
{
    const std::vector<std::pair<Mail, std::vector<Piece>>> cases = {
        {mail_of(kFrame), {}},
        {mail_of(kFrame + 1), {}},
        {mail_of(BODY_INLINE_MAX), {}},
        {mail_of(BODY_INLINE_MAX, 2, 256), {}}, /* the blob is longer than any plain attachment */
        {mail_of(BODY_INLINE_MAX + 1), {}},
        {mail_of(5000), {{1, true}, {1, false}, {2000, true}, {999, false}}},
        {mail_of(5 * kFrame), {{kFrame + 1, false}, {kFrame - 2, true}, {BODY_INLINE_MAX, true}}},
    };
    uint32_t uid = 0;
    for (const auto &[m, pieces] : cases) {
        add(m, PACKED_ALL, pieces);
        uid++;
        for (size_t offset :
             {0u, 1u, 2u, 2001u, kFrame - 1, kFrame, kFrame + 1, 2 * kFrame - 1, 2 * kFrame, 4 * kFrame - 2}) {
            for (size_t length : {1u, 2u, 8192u, kFrame, 3 * kFrame}) {
                Result r = range(uid, offset, length);
                ASSERT_EQ(OK, r.status);
                ASSERT_TRUE(r.attach == m.raw.substr(std::min(offset, m.raw.size()), length))
                    << uid << " " << offset << " " << length;
            }
        }
    }
    EXPECT_EQ("", one.check());
}

TEST_F(Packed, quota_and_the_budgets_of_staging_count_octets)
{
    const Mail m = simple_mail(1, std::string(100000, 'x'));
    auto row_of = [&](uint64_t id) {
        struct account_row row = {};
        EXPECT_EQ(OK, with(1, [&](const struct store *s) { return account_get(s, {id}, &row); }));
        return row;
    };
    ASSERT_EQ(OK, one.create_account(13, m.raw.size() - 1));
    EXPECT_EQ(ERR_QUOTA, append(Form(m.raw, m.record, PACKED_ALL), m.raw.size(), 0, 13));
    uint64_t at = stage(m, {{30000, true}});
    EXPECT_EQ(m.raw.size(), row_of(kAlice).staged_bytes);
    EXPECT_EQ(ERR_LIMIT, one.chunk(at, blob("x"), m.raw.size(), 1));
    ASSERT_EQ(OK, append(Form("", m.record, PACKED_RECORD), m.raw.size(), at));
    EXPECT_EQ(0u, row_of(kAlice).staged_bytes);
    EXPECT_EQ(m.raw.size(), row_of(kAlice).used_bytes);
    EXPECT_LT(body_rows_bytes(one), 2000u);
}

TEST_F(Packed, threads_join_mail_of_both_forms)
{
    auto reply = [](int n, int to) {
        return make_mail("Subject: Re: number 1\r\nMessage-ID: <m" + std::to_string(n) +
                         "@example.org>\r\nIn-Reply-To: <m" + std::to_string(to) + "@example.org>\r\n\r\nYes.\r\n");
    };
    add(simple_mail(1));
    add(reply(2, 1), 0);
    add(reply(3, 2));
    add(reply(4, 99));
    std::string ids = str(UNPACK(Pb__ReadFetchResult, pb__read_fetch_result,
                                 one.fetch(kAlice, inbox, uid_range(1, 4), FETCH_COL_OBJECTID))
                              ->objectid);
    ASSERT_EQ(4u * 32, ids.size());
    EXPECT_EQ(ids.substr(16, 16), ids.substr(48, 16));
    EXPECT_EQ(ids.substr(16, 16), ids.substr(80, 16));
    EXPECT_NE(ids.substr(16, 16), ids.substr(112, 16));
    ASSERT_EQ(OK, one.expunge(kAlice, inbox, uid_range(1, 4)).status);
    EXPECT_EQ("", one.check());
}

TEST_F(Packed, copies_and_kept_mail_keep_their_octets)
{
    const Mail m = mail_of(20000);
    add(m);
    ASSERT_EQ(OK, one.copy(kAlice, inbox, uids({1}), "Archive").status);
    one.keeps = true;
    ASSERT_EQ(OK, one.expunge(kAlice, inbox, uids({1})).status);
    std::vector<Kept> kept = one.kept(kAlice);
    ASSERT_EQ(1u, kept.size());
    EXPECT_NE(std::string::npos, kept[0].texts[2].find("number 1"));
    ASSERT_EQ(OK, one.undelete(kAlice, inbox, {{kept[0].ms, 1}}).status);
    EXPECT_TRUE(one.body(kAlice, inbox, 2) == m.raw);
    EXPECT_TRUE(one.body(kAlice, one.mailbox_id(kAlice, "Archive"), 1) == m.raw);
    EXPECT_EQ("", one.check());
}

TEST_F(Packed, an_account_moves_with_the_bytes_that_are_stored)
{
    const std::vector<Mail> mails = {mail_of(3000, 1), mail_of(3000, 2),
                                     mail_of(3000, 3), mail_of(BODY_INLINE_MAX, 4, 256),
                                     mail_of(9000, 5), mail_of(600000, 6)};
    add(mails[0]);
    add(mails[1], 0);
    add(mails[2], PACKED_RECORD);
    add(mails[3], PACKED_BODY);
    add(mails[4], 0, {{4000, false}, {4000, true}}); /* small, but no attachment can hold it */
    add(mails[5], PACKED_ALL, {{200000, false}, {BODY_INLINE_MAX, true}});
    before = [](const struct mover_request &r) {
        EXPECT_EQ(OK, storage_packed_check(r.method, buf_slice(&r.op), buf_slice(&r.body)));
        bool compressed = r.staged_raw_bytes != 0;
        if (r.method == METHOD_ARRIVE_EMAIL) {
            Message<Pb__OpArriveEmail> op(pb__op_arrive_email__unpack(nullptr, r.op.len, buf_slice(&r.op).p));
            compressed = op->email != 2 && op->email != 5;
        }
        EXPECT_EQ(compressed, storage_op_level(r.method, buf_slice(&r.op)) == LEVEL_PACKED) << r.method;
        return true;
    };
    ASSERT_EQ(OK, start());
    ASSERT_TRUE(run(MOVE_SEALED));
    size_t stored = body_rows_bytes(one);
    ASSERT_TRUE(run());
    EXPECT_EQ(stored, body_rows_bytes(two));
    for (uint32_t i = 0; i < mails.size(); i++) {
        EXPECT_TRUE(two.body(kAlice, inbox, i + 1) == mails[i].raw) << i;
        EXPECT_EQ(OK, two.fetch(kAlice, inbox, uids({i + 1}), kTexts).status) << i;
    }
    EXPECT_EQ("", two.check());
}

/* --- levels --- */

/* An older leader lets the fields pass without knowing them, and so do the older replicas. */
TEST_F(Packed, below_its_level_the_new_fields_mean_nothing)
{
    using namespace queue_requests;
    const Mail m = simple_mail(1);
    const std::string send = send_op({{TestMail{kAlice}}, {{kAlice, "here"}, {77, "far", 9}}}, m.raw, m.record);
    Pb__OpSend fields = PB__OP_SEND__INIT;
    const Form form(m.raw, m.record, PACKED_ALL);
    fields.packed = PACKED_ALL;
    fields.threading = bin(form.threading);
    Rig other;
    one.level = other.one.level = LEVEL_PACKED - 1;
    ASSERT_EQ(OK, one.apply_head(one.head_of(METHOD_SEND, kAlice, {}), send + packed(&fields.base), m.raw).status);
    ASSERT_EQ(OK, other.one.apply_head(other.one.head_of(METHOD_SEND, kAlice, {}), send, m.raw).status);
    EXPECT_TRUE(one.rows() == other.one.rows());
    EXPECT_EQ(ERR_INVAL, append(form, m.raw.size()));
}

TEST_F(Packed, requests_need_the_level_only_when_they_bring_something_compressed)
{
    auto level_of = [](enum method m, const auto &op) { return storage_op_level(m, view(packed(&op.base))); };
    Pb__OpDeliver deliver = PB__OP_DELIVER__INIT;
    Pb__OpAppend append = PB__OP_APPEND__INIT;
    Pb__OpSend send = PB__OP_SEND__INIT;
    Pb__OpStageChunk chunk = PB__OP_STAGE_CHUNK__INIT;
    deliver.handoff = true;
    EXPECT_EQ(LEVEL_FIRST, level_of(METHOD_DELIVER, deliver));
    deliver.id = const_cast<char *>("id");
    append.line_end_bytes = chunk.offset = 1;
    send.wait_until_ms = 1;
    EXPECT_EQ(LEVEL_COPIES_WAIT, level_of(METHOD_DELIVER, deliver));
    EXPECT_EQ(LEVEL_FIRST, level_of(METHOD_APPEND, append));
    EXPECT_EQ(LEVEL_QUEUE, level_of(METHOD_SEND, send));
    EXPECT_EQ(LEVEL_FIRST, level_of(METHOD_STAGE_CHUNK, chunk));
    deliver.packed = append.packed = send.packed = chunk.raw_bytes = PACKED_BODY;
    EXPECT_EQ(LEVEL_PACKED, level_of(METHOD_DELIVER, deliver));
    EXPECT_EQ(LEVEL_PACKED, level_of(METHOD_APPEND, append));
    EXPECT_EQ(LEVEL_PACKED, level_of(METHOD_SEND, send));
    EXPECT_EQ(LEVEL_PACKED, level_of(METHOD_STAGE_CHUNK, chunk));
}

/* --- what does not fit --- */

TEST_F(Packed, the_leader_refuses_what_does_not_fit_or_decode)
{
    const Mail m = mail_of(3000);
    const Form good(m.raw, m.record, PACKED_ALL);
    auto with_change = [&](const std::function<void(Form &)> &change) {
        Form form = good;
        change(form);
        return leader_says(form, m.raw.size());
    };
    EXPECT_EQ(OK, leader_says(good, m.raw.size()));
    EXPECT_EQ(ERR_INVAL, with_change([](Form &f) { f.attachment.pop_back(); }));
    EXPECT_EQ(ERR_INVAL, with_change([](Form &f) { f.attachment.clear(); }));
    EXPECT_EQ(ERR_INVAL, with_change([&](Form &f) { f.attachment = blob(m.raw + "x"); }));
    EXPECT_EQ(ERR_INVAL, with_change([](Form &f) { f.record[f.record.size() / 2] ^= 1; }));
    EXPECT_EQ(ERR_INVAL, with_change([&](Form &f) { f.record = m.record; }));
    EXPECT_EQ(ERR_INVAL, with_change([](Form &f) { f.record = Form("", mail_of(3001).record, PACKED_RECORD).record; }));
    EXPECT_EQ(ERR_INVAL, with_change([](Form &f) { f.threading.pop_back(); }));
    Pb__OpStageChunk chunk = PB__OP_STAGE_CHUNK__INIT;
    chunk.raw_bytes = 3000;
    EXPECT_EQ(OK, storage_packed_check(METHOD_STAGE_CHUNK, view(packed(&chunk.base)), view(good.attachment)));
    chunk.raw_bytes++;
    EXPECT_EQ(ERR_INVAL, storage_packed_check(METHOD_STAGE_CHUNK, view(packed(&chunk.base)), view(good.attachment)));
}

TEST_F(Packed, apply_refuses_what_it_can_see_without_a_codec)
{
    const Mail m = mail_of(3000);
    const Form good(m.raw, m.record, PACKED_ALL);
    auto with_change = [&](const std::function<void(Form &)> &change, uint64_t staged_index = 0) {
        Form form = good;
        change(form);
        return append(form, m.raw.size(), staged_index);
    };
    EXPECT_EQ(ERR_INVAL, with_change([](Form &f) { f.packed |= 4; }));
    EXPECT_EQ(ERR_INVAL, with_change([](Form &f) { f.attachment.clear(); }));
    EXPECT_EQ(ERR_INVAL, with_change([](Form &f) { f.attachment.resize(PACK_BLOB_STORED_MAX + 1); }));
    EXPECT_EQ(ERR_INVAL, with_change([](Form &f) { f.attachment.clear(); }, stage(m, {{3000, true}})));
    EXPECT_EQ(ERR_INVAL, with_change([](Form &f) { f.record.clear(); }));
    EXPECT_EQ(ERR_LIMIT, with_change([](Form &f) { f.record.resize(MESSAGE_RECORD_MAX + 1); }));
    EXPECT_EQ(ERR_INVAL, with_change([](Form &f) { f.threading.pop_back(); }));
    EXPECT_EQ(ERR_INVAL, append(good, BODY_INLINE_MAX + 1));
    EXPECT_EQ("", one.check());
}

/* --- damage --- */

TEST_F(Packed, a_frame_that_does_not_decode_fails_only_the_reads_that_touch_it)
{
    const Mail m = mail_of(kFrame + 9000);
    Form form(m.raw, m.record, PACKED_ALL);
    add(m);
    form.attachment[form.attachment.size() - 100] ^= 1;
    ASSERT_EQ(OK, append(form, m.raw.size()));
    EXPECT_TRUE(range(1, kFrame, 10).attach == m.raw.substr(kFrame, 10)); /* now the sound frame is kept */
    EXPECT_EQ(ERR_CORRUPT, range(2, kFrame, 10).status);
    EXPECT_EQ(ERR_CORRUPT, range(2, 0, m.raw.size()).status);
    EXPECT_TRUE(range(1, kFrame + 5, 8000).attach == m.raw.substr(kFrame + 5, 8000));
    EXPECT_TRUE(range(2, 0, kFrame).attach == m.raw.substr(0, kFrame));
    EXPECT_EQ(OK, one.fetch(kAlice, inbox, uids({1, 2}), kTexts).status);
    EXPECT_EQ(0u, one.check().find("a compressed body does not decode [")) << one.check();
    ASSERT_EQ(OK, start());
    ASSERT_TRUE(run());
    ASSERT_EQ(OK, two.expunge(kAlice, inbox, uids({2})).status);
    EXPECT_EQ("", two.check());
}

TEST_F(Packed, the_check_tells_a_damaged_row_from_a_damaged_frame)
{
    add(mail_of(20000));
    damage_row("B", 1);
    EXPECT_EQ(ERR_CORRUPT, range(1, 0, 1).status);
    EXPECT_EQ(0u, one.check().find("a body's checksum is wrong [")) << one.check();
}

TEST_F(Packed, a_damaged_record_fails_only_the_reads_that_need_it)
{
    const Mail m = mail_of(3000);
    add(m);
    add(m);
    damage_row(std::string("Sa\0\0\0\0\0\0\0", 9) + static_cast<char>(kAlice) + "e", 20);
    EXPECT_EQ(OK, one.fetch(kAlice, inbox, uids({1}), kTexts).status);
    EXPECT_EQ(ERR_CORRUPT, one.fetch(kAlice, inbox, uids({2}), kTexts).status);
    EXPECT_TRUE(one.fetch(kAlice, inbox, uids({2}), FETCH_COL_OBJECTID | FETCH_COL_CONTENT).attach == m.raw);
    std::string findings = one.check();
    EXPECT_EQ(0u, findings.find("an email's record cannot be read [")) << findings;
    EXPECT_EQ(1, std::count(findings.begin(), findings.end(), '\n')) << findings;
    ASSERT_EQ(OK, one.expunge(kAlice, inbox, uids({2})).status);
    EXPECT_EQ("", one.check());
}

/* The same replica, index and sizes: only the bytes tell the two apart. */
TEST_F(Packed, the_kept_frame_is_not_served_for_another_store)
{
    const Mail a = mail_of(3000, 1, 256);
    const Mail b = mail_of(3000, 2, 256);
    Shard stores[2];
    for (Shard &s : stores) {
        s.level = LEVEL_PACKED;
        s.packs = PACKED_ALL;
        ASSERT_EQ(OK, s.create_account(kAlice));
        ASSERT_EQ(OK, s.append(kAlice, "INBOX", &s == stores ? a : b).status);
    }
    ASSERT_EQ(body_rows_bytes(stores[0]), body_rows_bytes(stores[1]));
    Pb__ReadBody q = PB__READ_BODY__INIT;
    q.account = kAlice;
    q.mailbox = inbox;
    q.uid = 1;
    q.offset = q.length = 1000;
    EXPECT_TRUE(stores[0].read(METHOD_BODY, &q.base).attach == a.raw.substr(1000, 1000));
    EXPECT_TRUE(stores[1].read(METHOD_BODY, &q.base).attach == b.raw.substr(1000, 1000));
}

/* Each attempt has a new thread, so that making its decoder fails too, and the leak check sees it go. */
TEST_F(Packed, a_read_that_lacks_memory_or_a_row_says_so)
{
    const Mail m = mail_of(200000);
    add(mail_of(20000));
    add(m, PACKED_ALL, {{50000, false}, {100000, true}});
    const std::vector<std::function<Result()>> reads = {
        [&] { return range(2, 40000, 150000); },
        [&] {
            return one.fetch(kAlice, inbox, uids({1, 2}), kTexts | FETCH_COL_CONTENT);
        },
        [&] {
            return one.fetch(kAlice, inbox, uids({1, 2}), FETCH_COL_RECORD);
        },
    };
    for (const auto &read : reads) {
        const Result want = read();
        ASSERT_EQ(OK, want.status);
        for (enum err fault : {ERR_NOMEM, ERR_CORRUPT}) {
            uint64_t *nth = fault == ERR_NOMEM ? &one.fail_alloc_nth : &kv_mem_faults(one.kv)->get_corrupt_nth;
            Result got;
            uint64_t n = 0;
            do {
                *nth = ++n;
                std::thread([&] {
                    got = read();
                    mem_fail_nth(0);
                }).join();
                *nth = 0;
            } while (got.status == fault && n < 1000);
            EXPECT_GT(n, 1u);
            EXPECT_EQ(OK, got.status);
            EXPECT_TRUE(got.attach == want.attach);
        }
    }
}

} // namespace
