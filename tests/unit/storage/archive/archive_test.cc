/* The archiver on one shard without replication, and the cache of a node. tests/sim/archive has the cluster. */
extern "C" {
#include "proto/message/attachments.h"
#include "storage/archive/archive_schedule.h"
#include "storage/archive/archive_steps.h"
#include "storage/node/archive/cold_cache.h"
}

#include "tests/unit/storage/archive/archive_requests.h"

using namespace shard_test;
using namespace archive_requests;

namespace
{

constexpr uint64_t kAnna = 11;
constexpr uint64_t kDayMs = 86400000;

/* A part for each size, with a text in front. Negative sizes are texts. */
Mail mail_with(const std::vector<int> &sizes, const std::string &type = "application/pdf")
{
    std::string body = "--b\r\n\r\nHello.\r\n";
    struct rng dice;
    rng_seeded_init(&dice, sizes.size());
    for (int size : sizes) {
        body += "--b\r\nContent-Type: " + (size < 0 ? "text/plain" : type) + "\r\n\r\n";
        for (int i = 0; i < abs(size); i++) {
            body += static_cast<char>('a' + rng_below(&dice, 26));
        }
        body += "\r\n";
    }
    return simple_mail(1, body + "--b--\r\n", "MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n");
}

msg_attachments attachments_of(const Mail &m)
{
    msg_record record;
    msg_attachments found = {};
    EXPECT_EQ(OK, msg_record_decode(packed_mail::view(m.record), &record));
    EXPECT_EQ(OK, msg_attachments_find(&record, &found));
    return found;
}

TEST(Attachments, are_large_parts_that_search_does_not_read)
{
    EXPECT_EQ(32768u, attachments_of(mail_with({32767, -40000, 32768})).bytes);
    for (const char *type : {"text/html", "application/xhtml+xml", "message/delivery-status"}) {
        EXPECT_EQ(0u, attachments_of(mail_with({40000}, type)).n) << type;
    }
}

TEST(Attachments, the_largest_count_and_keep_their_order)
{
    std::vector<int> sizes(MSG_ATTACHMENTS_MAX + 3, 33000);
    sizes[0] = sizes[7] = sizes.back() = 32768;
    const msg_attachments found = attachments_of(mail_with(sizes));
    EXPECT_EQ(MSG_ATTACHMENTS_MAX * 33000u, found.bytes);
    for (size_t i = 1; i < found.n; i++) {
        EXPECT_LT(found.ranges[2 * i - 2], found.ranges[2 * i]);
    }
}

/* --- the operations --- */

class ArchiveOps : public ::testing::Test
{
  protected:
    ArchiveOps()
    {
        s.level = LEVEL_ARCHIVE;
        EXPECT_EQ(OK, s.create_account(kAnna));
        EXPECT_EQ(OK, s.append(kAnna, "INBOX", simple_mail(1)).status);
    }
    enum err apply(const Request &r)
    {
        return s.apply_head(s.head_of(r.method, kAnna, {}), r.op, r.body).status;
    }
    Shard s;
    const std::vector<Request> steps = story(kAnna, 1, simple_mail(1).raw);
    const Request &open = steps[0], &uploaded = steps[1], &archived = steps[2], &close = steps[3], &kill = steps[7];
};

TEST_F(ArchiveOps, only_an_uploaded_pack_that_is_open_takes_an_email)
{
    EXPECT_EQ(ERR_NOTFOUND, apply(archived));
    ASSERT_EQ(OK, apply(open));
    EXPECT_EQ(ERR_STALE, apply(archived));
    EXPECT_EQ(ERR_STALE, apply(kill));
    ASSERT_EQ(OK, apply(close));
    EXPECT_EQ(ERR_STALE, apply(uploaded));
    EXPECT_EQ(ERR_STALE, apply(archived));
}

TEST_F(ArchiveOps, a_pack_lives_as_long_as_a_kept_message_needs_it)
{
    for (const Request &r : {open, uploaded, archived, archived, close}) {
        ASSERT_EQ(OK, apply(r));
    }
    s.keeps = true;
    ASSERT_EQ(OK, s.expunge(kAnna, s.mailbox_id(kAnna, "INBOX"), uids({1})).status);
    EXPECT_EQ(ERR_NONEMPTY, apply(kill));
    ASSERT_EQ(OK, s.kept_drop(s.now_ms + 1).status);
    EXPECT_EQ(OK, apply(kill));
    EXPECT_EQ("", s.check());
}

TEST_F(ArchiveOps, a_location_that_does_not_fit_is_refused)
{
    using L = Pb__ArchiveLocation;
    ASSERT_EQ(OK, apply(open));
    ASSERT_EQ(OK, apply(uploaded));
    for (auto vary : {+[](L &l) { l.holes[0] = 0; }, +[](L &l) { l.holes[0] = UINT32_MAX; },
                      +[](L &l) { l.holes[1] = 6; }, +[](L &l) { l.n_holes = 1; }, +[](L &l) { l.n_frame_ends = 0; },
                      +[](L &l) { l.offset = 71; }, +[](L &l) { l.key.len = 16; }, +[](L &l) { l.email = 2; }}) {
        EXPECT_EQ(ERR_INVAL, apply(email_step(kAnna, 1, 'a', archived.body, vary)));
    }
    EXPECT_EQ(ERR_STALE, apply(email_step(kAnna, 1, 'a', "")));
}

/* --- the archiver --- */

class Archiver : public ::testing::Test
{
  protected:
    static inline Archiver *self;

    static enum err get_range(bucket *, bucket_range r, buf *out, buf *)
    {
        const auto found = self->objects.find(r.key);
        buf_reset(out);
        if (found == self->objects.end()) {
            return ERR_NOTFOUND;
        }
        return buf_append_slice(out, slice_sub(packed_mail::view(found->second), r.offset, r.offset + r.bytes));
    }

    static std::string text(slice bytes)
    {
        return {reinterpret_cast<const char *>(bytes.p), bytes.n};
    }

    static enum err read(void *, shard_id shard, method_call call, arena *a)
    {
        read_context rc = {};
        Shard &from = shard.v == 0 ? self->directory : self->s;
        SCOPED_BUF(reply, 1 << 20);
        memcpy(rc.prefix, from.prefix, sizeof(rc.prefix));
        rc.arena = a;
        TRY(kv_begin(from.kv, false, &rc.txn));
        const enum err e =
            storage_method_run(&rc, call.method, packed_mail::view(packed(call.request)), &reply, &reply);
        kv_abort(rc.txn);
        TRY(e);
        return pb_unpack_reply(call, buf_slice(&reply), a);
    }

    void SetUp() override
    {
        self = this;
        s.level = LEVEL_ARCHIVE;
        ASSERT_EQ(OK, s.create_account(kAnna));
        inbox = s.mailbox_id(kAnna, "INBOX");
        store.get_range = get_range;
        store.get = [](bucket *b, const char *key, buf *out, buf *why) {
            return get_range(b, {key, 0, 200}, out, why);
        };
        store.put = [](bucket *, const char *key, slice bytes, buf *) { return self->objects[key] = text(bytes), OK; };
        store.remove = [](bucket *, const char *key, buf *) { return self->objects.erase(key), OK; };
        store.list = [](bucket *, const bucket_listing *l, buf *) {
            for (auto it = self->objects.lower_bound(l->prefix); it != self->objects.end(); ++it) {
                const bucket_item item = {it->first.c_str(), it->second.size()};
                TRY(l->visit(l->ctx, &item));
            }
            return OK;
        };
        time.wall_ms = time.mono_ms = [](struct clock *) { return self->s.now_ms; };
        x.host.cluster = {nullptr, [](void *) { return 1u; }, read};
        x.host.cluster_id.b[0] = 1;
        x.host.origin = &origin;
        x.host.clock = &time;
        x.host.rng = &s.rng;
        x.host.has_room = [](void *) { return self->has_room; };
        x.host.snapshot = [](void *, shard_id, struct store *out) {
            memcpy(out->prefix, self->s.prefix, sizeof(out->prefix));
            return kv_begin(self->s.kv, false, &out->t);
        };
        x.host.write = [](void *, const archive_write *w, buf *) {
            const Result r =
                self->s.apply_head(self->s.head_of(w->method, w->account.v, {}), text(w->op), text(w->body));
            return r.error != OK ? r.error : r.status;
        };
        x.cfg = {14 * kDayMs, 3600000, 30 * kDayMs, 7 * kDayMs, 0, 0};
        x.buckets = {1, {&store, nullptr}};
        ASSERT_EQ(OK, archiver_init(&x));
        const archive_orders_config cfg = {};
        const Pb__ReadArchiveOrder claim = PB__READ_ARCHIVE_ORDER__INIT;
        ASSERT_EQ(OK, archive_orders_new(&cfg, &schedule.orders));
        ASSERT_EQ(OK, archiver_claim(&x, &claim));
        schedule.archiver = &x;
        schedule.stepped = [](void *, const archiver *) {};
        archive_window_init(&window, &x.buckets);
        s.archive = &window.reader;
    }

    void TearDown() override
    {
        EXPECT_EQ("", s.check());
        archive_window_fini(&window);
        archive_orders_free(schedule.orders);
        archiver_fini(&x);
    }

    void pass_days(int days)
    {
        for (int day = 0; day < days; day++) {
            s.now_ms += kDayMs;
            for (int turns = 0; archive_schedule_turn(&schedule) == 0; turns++) {
                ASSERT_LT(turns, 1000);
            }
        }
    }

    uint64_t archived()
    {
        const Pb__ReadArchiveStatus req = PB__READ_ARCHIVE_STATUS__INIT;
        const Result r = s.read(METHOD_ARCHIVE_STATUS, &req.base);
        return UNPACK(Pb__ReadArchiveStatusResult, pb__read_archive_status_result, r)->messages;
    }

    /* The octets, or the name of the error. */
    std::string range(uint32_t uid, uint32_t offset, uint32_t length, uint32_t end = 0)
    {
        Pb__ReadBody req = PB__READ_BODY__INIT;
        SCOPED_BUF(why, 1000);
        req.account = kAnna;
        req.mailbox = inbox;
        req.uid = uid;
        req.offset = offset;
        req.length = length;
        req.end = end;
        Result r = s.read(METHOD_BODY, &req.base);
        while (r.status == ERR_COLD && archive_window_fetch(&window, &why) == OK) {
            r = s.read(METHOD_BODY, &req.base);
        }
        return r.status == OK ? r.attach : err_name(r.status);
    }

    std::string &pack()
    {
        return objects.rbegin()->second;
    }

    Shard s, directory{0};
    const Mail mail = mail_with({70000, -100, 33000});
    uint64_t inbox = 0;
    bool has_room = true;
    std::map<std::string, std::string> objects;
    bucket store = {};
    struct clock time = {};
    node_origin origin = {};
    archiver x = {};
    archive_schedule schedule = {};
    archive_window window = {};
};

TEST_F(Archiver, a_little_mail_waits_for_a_month_unless_the_disk_fills_up)
{
    ASSERT_EQ(OK, s.append(kAnna, "INBOX", mail).status);
    pass_days(29);
    EXPECT_EQ(0u, archived());
    pass_days(24);
    EXPECT_EQ(1u, archived());
    ASSERT_EQ(OK, s.append(kAnna, "INBOX", mail).status);
    has_room = false;
    pass_days(16);
    EXPECT_EQ(2u, archived());
}

TEST_F(Archiver, any_range_around_the_edges_of_holes_and_frames_has_its_octets)
{
    const msg_attachments holes = attachments_of(mail);
    const uint32_t *h = holes.ranges;
    std::vector<uint32_t> edges;
    for (uint32_t edge : {1u, h[0], h[0] + ARCHIVE_FRAME_BYTES, h[0] + h[1], h[2], h[2] + h[3],
                          static_cast<uint32_t>(mail.raw.size()) - 1}) {
        edges.insert(edges.end(), {edge - 1, edge, edge + 1});
    }
    ASSERT_EQ(OK, s.append(kAnna, "INBOX", mail).status);
    pass_days(53);
    ASSERT_EQ(1u, archived());
    for (uint32_t from : edges) {
        for (uint32_t to : edges) {
            ASSERT_TRUE(to < from || mail.raw.substr(from, to - from) == range(1, from, to - from))
                << from << " " << to;
        }
    }
}

TEST_F(Archiver, damage_at_the_end_of_a_range_fails_its_first_call_and_no_read_of_text)
{
    ASSERT_EQ(OK, s.append(kAnna, "INBOX", mail).status);
    pass_days(53);
    pack().back() ^= 1;
    EXPECT_EQ("ERR_COLD", range(1, 0, 5, UINT32_MAX));
    EXPECT_EQ("From:", range(1, 0, 5, 200));
    pack().pop_back();
    EXPECT_EQ("ERR_COLD", range(1, 0, 150000));
}

TEST_F(Archiver, an_upload_that_has_changed_takes_no_mail_and_is_deleted_in_the_end)
{
    ASSERT_EQ(OK, s.append(kAnna, "INBOX", mail).status);
    for (int day = 0; day < 60 && objects.size() == 1; day++) {
        pass_days(1);
    }
    const std::string first = objects.rbegin()->first;
    pack()[100] ^= 1;
    pass_days(2);
    EXPECT_EQ(0u, archived());
    pass_days(27);
    EXPECT_EQ(1u, archived());
    EXPECT_EQ(1u, objects.count(first));
    pass_days(9);
    EXPECT_EQ(0u, objects.count(first));
    EXPECT_TRUE(mail.raw == range(1, 0, 150000));
}

TEST_F(Archiver, mail_is_uploaded_once_while_an_earlier_pack_settles)
{
    x.cfg.settle_ms = 100 * kDayMs;
    for (size_t packs = 1; packs <= 2; packs++) {
        ASSERT_EQ(OK, s.append(kAnna, "INBOX", mail).status);
        pass_days(53);
        EXPECT_EQ(packs, objects.size() - objects.count("owner"));
    }
    EXPECT_EQ(0u, archived());
    pass_days(101);
    EXPECT_EQ(2u, archived());
}

TEST_F(Archiver, the_packs_of_an_erased_account_are_deleted_after_the_time_to_keep_them)
{
    Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
    op.account = kAnna;
    op.erase = true;
    ASSERT_EQ(OK, s.append(kAnna, "INBOX", mail).status);
    pass_days(53);
    ASSERT_EQ(1u, archived());
    const std::string key = objects.rbegin()->first;
    ASSERT_EQ(OK, s.apply(METHOD_ACCOUNT_REMOVE, &op.base, kAnna).status);
    s.purge_all();
    pass_days(29);
    EXPECT_EQ(1u, objects.count(key));
    pass_days(9);
    EXPECT_EQ(0u, objects.count(key));
}

TEST_F(Archiver, one_bucket_under_two_urls_is_no_second_copy)
{
    const Pb__ReadArchiveOrder claim = PB__READ_ARCHIVE_ORDER__INIT;
    archive_name from = {{kAnna}, {}};
    archive_pack row;
    ASSERT_EQ(OK, s.append(kAnna, "INBOX", mail).status);
    pass_days(53);
    x.buckets = {2, {&store, &store}};
    x.account = {kAnna};
    EXPECT_EQ(ERR_INVAL, archiver_claim(&x, &claim));
    EXPECT_EQ(ERR_AUTHZ, archiver_claim_check(&x));
    ASSERT_EQ(OK, archive_verify(&x, {ARCHIVE_PACKS, 1, 0}, &from));
    ASSERT_EQ(OK, archiver_pack_next(&x, ARCHIVE_PACKS, {{kAnna}, {}}, &row));
    EXPECT_EQ(1, row.copies);
}

TEST_F(Archiver, a_bucket_without_the_clusters_packs_is_claimed_only_by_force)
{
    Pb__ReadArchiveOrder claim = PB__READ_ARCHIVE_ORDER__INIT;
    ASSERT_EQ(OK, s.append(kAnna, "INBOX", mail).status);
    pass_days(53);
    objects.erase("owner");
    EXPECT_EQ(OK, archiver_claim(&x, &claim));
    objects.clear();
    EXPECT_EQ(ERR_INVAL, archiver_claim(&x, &claim));
    EXPECT_TRUE(objects.empty());
    claim.force = true;
    EXPECT_EQ(OK, archiver_claim(&x, &claim));
}

TEST_F(Archiver, loses_nothing_whichever_allocation_fails)
{
    const Mail small = mail_with({32768});
    has_room = false;
    x.cfg = {0, 1000, 1000, kDayMs, 0, 0};
    bool fired = true;
    for (uint32_t n = 1; fired; n++) {
        ASSERT_LT(n, 2000u);
        ASSERT_EQ(OK, s.append(kAnna, "INBOX", small).status);
        mem_fail_nth(n);
        pass_days(2);
        fired = mem_fail_fired();
        mem_fail_nth(0);
        pass_days(2);
        ASSERT_EQ(1u, archived()) << n;
        ASSERT_TRUE(small.raw == range(n, 0, 150000)) << n;
        ASSERT_EQ(OK, s.expunge(kAnna, inbox, uids({n})).status);
    }
    pass_days(3);
    EXPECT_EQ(1u, objects.size());
}

/* --- a node's cache --- */

TEST(ColdCache, one_account_takes_a_quarter_and_all_take_no_more_than_the_whole)
{
    cold_cache cache;
    const auto add = [&cache](uint64_t account, uint32_t blocks) {
        for (uint32_t i = 0; i < blocks; i++) {
            auto *b = static_cast<cold_block *>(mem_zalloc(sizeof(cold_block)));
            b->range = {{{account}, {}}, UINT32_MAX, i * COLD_BLOCK_BYTES, COLD_BLOCK_BYTES};
            cold_cache_add(&cache, b);
        }
    };
    cold_cache_init(&cache, 256u << 20);
    add(1, 1);
    add(2, 300);
    EXPECT_EQ(64u, cache.bytes >> 20);
    EXPECT_NE(nullptr, cold_cache_latest(&cache, {1}));
    for (uint64_t account = 3; account < 8; account++) {
        add(account, 60);
    }
    EXPECT_EQ(255u, cache.bytes >> 20);
    EXPECT_EQ(nullptr, cold_cache_latest(&cache, {1}));
    cold_cache_fini(&cache);
}

} // namespace
