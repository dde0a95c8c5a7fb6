#include <algorithm>

extern "C" {
#include "proto/base/hash.h"
#include "storage/mailbox/email.h"
#include "storage/text/text_segment.h"
}

#include "tests/unit/storage/apply/import_requests.h"
#include "tests/unit/storage/text/text_fixture.h"

using namespace text_test;

namespace
{

/* A word that no other number has. */
std::string word(int n)
{
    std::string w = "st";
    for (int i = 0; i < 3; i++, n /= 25) {
        w += {"lmnrt"[n % 5], "aeiou"[n / 5 % 5]};
    }
    return w;
}

class TextIndex : public Indexed
{
  protected:
    /* Mail n has word(n) in its body, and word(n + 1000) in its subject and its sender's name. */
    void fill(Shard &to, int first, int last, int signature_lines = 0)
    {
        for (int n = first; n <= last; n++) {
            std::string raw = "From: " + word(n + 1000) + " <a@example.org>\r\nSubject: " + word(n + 1000) + "\r\n" +
                              signature(rnd, signature_lines) + "\r\nAll mails have this, and (" + word(n) + ").\r\n";
            ASSERT_EQ(OK, to.append(kAccount, "INBOX", make_mail(raw)).status);
        }
    }

    /* Removes the bodies of all messages but those named: a search that reads another one fails. */
    void keep_only_bodies_of(const Uids &emails)
    {
        Rows all = s.rows();
        Snapshot shard(s);
        for (uint32_t n : hits(plain(OP(ALL)))) {
            struct email_row row;
            ASSERT_EQ(OK, email_get(shard.get(), {kAccount}, n, &row));
            std::string name(9, 'B');
            put_be64(reinterpret_cast<uint8_t *>(&name[1]), row.body_index);
            auto body = all.lower_bound(name);
            ASSERT_EQ(name, body->first.substr(0, name.size()));
            if (std::count(emails.begin(), emails.end(), n) == 0) {
                set_row(s.kv, string_of(slice_make(s.prefix, 4)) + body->first, nullptr);
            }
        }
    }

    bool index_has(const std::string &w)
    {
        std::string upper = w;
        std::transform(w.begin(), w.end(), upper.begin(), [](char c) { return static_cast<char>(toupper(c)); });
        Rows all = rows();
        return std::any_of(all.begin(), all.end(),
                           [&](const auto &r) { return r.second.find(upper) != r.second.npos; });
    }
};

/* --- narrowing --- */

TEST_F(TextIndex, only_the_bodies_of_candidates_are_read)
{
    fill(s, 1, 60, 10);
    limits.step_emails_max = 25;
    catch_up(s);
    keep_only_bodies_of({7, 50});
    ASSERT_EQ(ERR_CORRUPT, search(text(OP(BODY), word(7))).status);
    EXPECT_EQ(Uids{7}, found(text(OP(BODY), word(7))));
    EXPECT_EQ(Uids{7}, found(text(OP(TEXT), "and (" + word(7))));
    EXPECT_EQ(Uids{50}, found(text(OP(TEXT), word(1050).substr(1))));
    EXPECT_EQ(Uids{}, found(text(OP(BODY), word(1020))));
    EXPECT_EQ((Uids{7, 50}), found(any_of({text(OP(BODY), word(7)), text(OP(TEXT), word(50))})));
    EXPECT_EQ(Uids{7}, found(all_of({text(OP(BODY), "e"), text(OP(BODY), "mails"), text(OP(BODY), word(7))})));
    EXPECT_EQ(59u, found(none_of(text(OP(BODY), word(7)))).size());
    EXPECT_EQ(Uids{}, found(named(OP(HEADER), "ARC-Seal", word(9))));
    EXPECT_EQ(0u, use.uncovered);
}

TEST_F(TextIndex, mail_that_was_imported_in_any_order_is_found)
{
    const import_requests::Run run(kAccount);
    auto send = [this](const import_requests::Request &r) {
        ASSERT_EQ(OK, s.apply_head(s.head_of(r.method, kAccount, {}), r.op, r.body).status);
    };
    s.level = LEVEL_MIGRATION;
    send(run.set_source("old"));
    send(run.put({"INBOX"}));
    inbox = s.mailbox_id(kAccount, "INBOX");
    for (int n : {40, 7, 23, 2}) {
        const Mail m = make_mail("Subject: any\r\n\r\n" + word(n) + "\r\n");
        send(run.message(inbox, {static_cast<uint32_t>(n), m.raw, m.record}));
    }
    catch_up(s);
    EXPECT_EQ(Uids{7}, found(text(OP(BODY), word(7))));
    EXPECT_EQ(3u, use.excluded);
}

TEST_F(TextIndex, keys_about_fields_of_the_record_are_narrowed)
{
    fill(s, 1, 20);
    catch_up(s);
    EXPECT_EQ(Uids{3}, found(named(OP(HEADER), "Subject", word(1003))));
    EXPECT_EQ(19u, use.excluded);
    EXPECT_EQ(Uids{3}, found(named(OP(ADDRESS), "From", word(1003))));
    EXPECT_EQ(19u, use.excluded);
}

TEST_F(TextIndex, words_that_only_the_addresses_of_a_field_have_are_found)
{
    add("From: \"Wood\\ward\" <x@y>\r\n\r\n");
    add("Cc: =?utf-8?q?Wood=22ward?= <x@y>\r\n\r\n");
    add("Sender: \"Wood\\ward\" <x@y>\r\n\r\n");
    catch_up(s);
    EXPECT_EQ(Uids{1}, found(named(OP(ADDRESS), "From", "woodward")));
    EXPECT_EQ(Uids{2}, found(named(OP(ADDRESS), "Cc", "woodward")));
    EXPECT_EQ(Uids{3}, found(named(OP(ADDRESS), "Sender", "woodward")));
    EXPECT_EQ(Uids{}, found(text(OP(TEXT), "woodward")));
}

TEST_F(TextIndex, the_ends_of_words_in_a_needle_narrow)
{
    add("\r\nthe cat sat\r\n");
    add("\r\nthe scatter sat\r\n");
    catch_up(s);
    EXPECT_EQ((Uids{1, 2}), found(text(OP(BODY), "cat")));
    for (const char *needle : {" cat", "cat "}) {
        EXPECT_EQ(Uids{1}, found(text(OP(BODY), needle)));
        EXPECT_EQ(1u, use.excluded);
    }
}

TEST_F(TextIndex, one_or_two_letters_narrow_unless_they_stand_in_very_many_words)
{
    std::string many = "\r\n";
    for (int n = 0; n < 2000; n++) {
        many += word(n) + "\r\n";
    }
    add(many);
    add("\r\na quick fox\r\n");
    catch_up(s);
    for (const char *needle : {"ox", "q"}) {
        EXPECT_EQ(Uids{2}, found(text(OP(BODY), needle)));
        EXPECT_EQ(1u, use.excluded) << needle;
    }
    EXPECT_EQ(Uids{1}, found(text(OP(BODY), "st")));
    EXPECT_EQ(0u, use.excluded);
}

TEST_F(TextIndex, scripts_without_spaces_are_narrowed)
{
    const std::string head = "Content-Type: text/plain; charset=utf-8\r\n\r\n";
    add(head + "明天的会议改到下午三点");
    add(head + "议会的改革明年开始");
    add(head + "พรุ่งนี้การประชุมจะเลื่อนไปเป็นช่วงบ่ายสามโมง");
    catch_up(s);
    EXPECT_EQ(Uids{1}, found(text(OP(BODY), "会议")));
    EXPECT_EQ(2u, use.excluded);
    EXPECT_EQ(Uids{3}, found(text(OP(BODY), "ประชุม")));
    EXPECT_EQ(2u, use.excluded);
    EXPECT_EQ(Uids{}, found(text(OP(BODY), "ขอบคุณ")));
    EXPECT_EQ(3u, use.excluded);
}

TEST_F(TextIndex, signatures_take_little_room_and_make_few_candidates)
{
    fill(s, 1, 200, 60);
    catch_up(s);
    EXPECT_LT(status().bytes, 200u * 60 * 72 * 3 / 4 / 5); /* a fifth of their random bytes */
    for (const char *needle : {"mail box", "invoice", "20251103"}) {
        EXPECT_EQ(Uids{}, found(text(OP(TEXT), needle)));
        EXPECT_GE(use.excluded, 198u) << needle;
    }
}

TEST_F(TextIndex, mail_that_is_not_indexed_is_read_and_counted)
{
    fill(s, 1, 10);
    EXPECT_EQ(Uids{4}, found(text(OP(BODY), word(4))));
    EXPECT_EQ(10u, use.uncovered);
    catch_up(s);
    fill(s, 11, 13);
    EXPECT_EQ(Uids{12}, found(text(OP(BODY), word(12))));
    EXPECT_EQ(3u, use.uncovered);
    EXPECT_EQ(10u, use.excluded);
}

TEST_F(TextIndex, the_index_is_not_opened_for_punctuation_or_for_a_few_of_many_messages)
{
    fill(s, 1, 300);
    catch_up(s);
    uint64_t before = kv_mem_operations(index);
    EXPECT_EQ(300u, found(text(OP(TEXT), ").")).size());
    EXPECT_EQ(before, kv_mem_operations(index));
    EXPECT_EQ(Uids{}, found(all_of({uid_key({5}), text(OP(TEXT), word(6))})));
    EXPECT_EQ(0u, use.excluded + use.uncovered);
}

TEST_F(TextIndex, a_search_that_continues_looks_only_into_the_segments_ahead)
{
    fill(s, 1, 40);
    limits.step_emails_max = 10;
    for (int i = 0; i < 4; i++) {
        step(s);
    }
    auto first = *rows().lower_bound(string_of(slice_make(s.prefix, 5)) + std::string(7, '\0') + "\x0br");
    set_row(index, first.first, nullptr);
    use = {index, 0, 0, false};
    s.text = &use;
    EXPECT_EQ(Uids{35}, call(text(OP(BODY), word(35)), 11).uids);
    EXPECT_FALSE(use.unsound);
    EXPECT_EQ(Uids{35}, call(text(OP(BODY), word(35)), 10).uids);
    EXPECT_TRUE(use.unsound);
}

/* --- cleanup --- */

TEST_F(TextIndex, small_accounts_and_small_batches_wait)
{
    limits = {10, 4, 0, nullptr, 0};
    fill(s, 1, 9);
    EXPECT_FALSE(step(s));
    fill(s, 10, 10);
    EXPECT_TRUE(step(s));
    fill(s, 11, 13);
    EXPECT_FALSE(step(s));
    EXPECT_EQ(10u, status().indexed);
    EXPECT_EQ(3u, status().waiting);
    fill(s, 14, 14);
    EXPECT_TRUE(step(s));
    EXPECT_EQ(0u, status().waiting);
}

TEST_F(TextIndex, a_step_ends_with_its_time_but_takes_one_email)
{
    TickClock clock;
    clock.step = 1;
    fill(s, 1, 20);
    limits.clock = &clock.base;
    step(s);
    EXPECT_EQ(1u, done.emails_read);
    limits.end_ms = clock.now + 5;
    step(s);
    EXPECT_EQ(6u, done.emails_read);
}

TEST_F(TextIndex, mail_that_comes_one_by_one_is_read_once_and_lies_in_few_segments)
{
    for (int n = 1; n <= 128; n++) {
        fill(s, n, n, 4);
        catch_up(s);
        ASSERT_LE(status().segments, 7u);
    }
    EXPECT_EQ(128u, done.emails_read);
    EXPECT_LT(done.bytes, 12 * status().bytes);
}

TEST_F(TextIndex, the_words_of_deleted_mail_go_when_most_is_gone_or_on_request)
{
    fill(s, 1, 10);
    catch_up(s);
    EXPECT_EQ(0, check(s, true));
    s.expunge(kAccount, inbox, uid_range(1, 5));
    EXPECT_EQ(0, check(s));
    EXPECT_TRUE(index_has(word(1)));
    s.expunge(kAccount, inbox, uid_range(10, 10));
    EXPECT_EQ(1, check(s));
    EXPECT_FALSE(index_has(word(1)));
    s.expunge(kAccount, inbox, uid_range(7, 7));
    EXPECT_EQ(1, check(s, true));
    EXPECT_FALSE(index_has(word(7)));
    EXPECT_EQ(Uids{8}, found(text(OP(BODY), word(8))));
    EXPECT_EQ(2u, use.excluded);
    EXPECT_EQ(10u, done.emails_read);
}

TEST_F(TextIndex, accounts_and_replicas_are_listed_and_dropped)
{
    Shard other(1, 8);
    ASSERT_EQ(OK, other.create_account(kAccount));
    fill(s, 1, 3);
    fill(other, 1, 3);
    catch_up(s);
    catch_up(other);
    struct text_owner first = {};
    struct text_owner second = {};
    bool gone = false;
    ASSERT_EQ(OK, text_index_next(index, &first, &first));
    ASSERT_EQ(OK, text_index_next(index, &first, &second));
    EXPECT_EQ(ERR_NOTFOUND, text_index_next(index, &second, &second));
    EXPECT_EQ(kAccount, first.account.v);
    EXPECT_EQ(7u, get_be32(first.prefix));
    EXPECT_EQ(OK, text_index_drop_replica(index, second.prefix, &gone));
    EXPECT_EQ(ERR_NOTFOUND, text_index_next(index, &first, &second));
    EXPECT_EQ(3u, status().indexed);
    EXPECT_EQ(OK, text_index_drop_account(index, &first, &gone));
    EXPECT_TRUE(gone);
    EXPECT_EQ(Rows{}, rows());
}

/* An account whose only segment has several times TEXT_DELETES_MAX rows. `watched` is a view of the index. */
class TextLargeSegment : public TextIndex
{
  protected:
    struct Watched {
        struct kv base;
        struct kv_ops ops;
        TextLargeSegment *test;
    };

    void SetUp() override
    {
        TextIndex::SetUp();
        for (int i = 0; i < 100; i++) {
            std::string body = word(i);
            for (int words = 0; words < 2000; words++) {
                body += (words % 8 == 0 ? "\r\n" : " ") + random_text(rnd, "abcdefghijklmnopqrstuvwxyz", 8);
            }
            ASSERT_EQ(OK, s.append(kAccount, "INBOX", simple_mail(i, body + "\r\n")).status);
        }
        catch_up(s);
        ASSERT_GT(rows().size(), 2u * TEXT_DELETES_MAX);
        watched = {{&watched.ops}, {}, this};
        watched.ops.begin = [](struct kv *kv, bool write, struct kv_txn **out) {
            TextLargeSegment *test = reinterpret_cast<Watched *>(kv)->test;
            test->counts.push_back(test->rows().size());
            return test->counts.size() == test->fails ? ERR_FULL : kv_begin(test->index, write, out);
        };
    }

    enum err erase_first()
    {
        uint64_t from = 1;
        struct text_change *c = nullptr;
        s.expunge(kAccount, inbox, uids({1}));
        EXPECT_EQ(OK, text_index_erase(index, Snapshot(s).get(), {kAccount}, &from, &c));
        enum err e = text_index_commit(&watched.base, c);
        text_change_free(c);
        return e;
    }

    void expect_small_transactions()
    {
        ASSERT_GE(counts.size(), 3u);
        for (size_t i = 1; i < counts.size(); i++) {
            EXPECT_LE(counts[i - 1] - counts[i], size_t{TEXT_DELETES_MAX});
        }
        EXPECT_LE(counts.back(), size_t{TEXT_DELETES_MAX});
    }

    Watched watched = {};
    std::vector<size_t> counts; /* of the index's rows, before each transaction */
    size_t fails = 0;           /* the number of the transaction that fails */
};

TEST_F(TextLargeSegment, it_is_rewritten_in_small_transactions)
{
    ASSERT_EQ(OK, erase_first());
    expect_small_transactions();
    EXPECT_EQ(99u, status().indexed);
    EXPECT_EQ(0, check(s));
}

TEST_F(TextLargeSegment, it_is_dropped_in_small_transactions)
{
    struct text_owner owner = {};
    bool gone = false;
    ASSERT_EQ(OK, text_index_next(index, &owner, &owner));
    ASSERT_EQ(OK, text_index_drop_account(&watched.base, &owner, &gone));
    expect_small_transactions();
    EXPECT_TRUE(gone);
    EXPECT_EQ(Rows{}, rows());
}

TEST_F(TextLargeSegment, a_rewrite_that_is_cut_short_changes_no_answer_and_leaves_no_rows_behind)
{
    uint64_t from = 1;
    struct text_change *c = nullptr;
    fails = 2;
    ASSERT_EQ(ERR_FULL, erase_first());
    EXPECT_EQ(Uids{51}, found(text(OP(BODY), word(50))));
    ASSERT_EQ(OK, text_index_erase(index, Snapshot(s).get(), {kAccount}, &from, &c));
    EXPECT_TRUE(finish(c));
    EXPECT_EQ(Rows{}, rows());
}

/* --- mail that is too much --- */

TEST_F(TextIndex, huge_and_hostile_mail_is_left_out_and_still_found)
{
    std::string words;
    while (words.size() < 300000) {
        words += random_text(rnd, "abcdefghijklmnopqrstuvwxyz", 9) + " ";
    }
    add("Subject: hostile\r\n\r\n" + words + "first\r\n");
    add("Subject: huge\r\n\r\n" + std::string(9 << 20, ' ') + "second\r\n");
    add("Subject: small\r\n\r\n" + words.substr(0, 10) + "third\r\n");
    catch_up(s);
    EXPECT_LT(status().bytes, 1000u);
    EXPECT_EQ(Uids{1}, found(text(OP(BODY), " first")));
    EXPECT_EQ(Uids{2}, found(text(OP(BODY), " second")));
    EXPECT_EQ((Uids{1, 3}), found(text(OP(BODY), words.substr(0, 9))));
    EXPECT_EQ(Uids{2}, found(named(OP(HEADER), "Subject", "huge")));
    EXPECT_EQ(2u, use.excluded);
}

TEST_F(TextIndex, a_damaged_mail_stops_no_step_and_is_not_hidden_from_a_search)
{
    fill(s, 1, 3);
    keep_only_bodies_of({1, 3});
    catch_up(s);
    EXPECT_EQ(0u, status().waiting);
    use = {index, 0, 0, false};
    s.text = &use;
    EXPECT_EQ(ERR_CORRUPT, search(text(OP(BODY), word(3))).status);
}

TEST_F(TextIndex, a_damaged_row_of_the_last_email_does_not_make_its_segment_over_and_over)
{
    fill(s, 1, 3);
    struct key k;
    key_account(&k, Snapshot(s).get(), {kAccount}, ACCOUNT_EMAILS);
    key_u64(&k, 3);
    const std::string damaged = "short";
    set_row(s.kv, string_of(key_slice(&k)), &damaged);
    EXPECT_TRUE(step(s));
    EXPECT_FALSE(step(s));
}

TEST_F(TextIndex, parts_that_the_record_lacks_are_indexed)
{
    std::string raw = "MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n";
    for (int i = 0; i < 300; i++) {
        raw += "--b\r\n\r\nx\r\n";
    }
    add(raw + "--b\r\nContent-Transfer-Encoding: base64\r\n\r\nbmVlZGxl\r\n--b--\r\n");
    catch_up(s);
    EXPECT_EQ(Uids{1}, found(text(OP(BODY), "needle")));
    EXPECT_EQ(Uids{}, found(text(OP(BODY), "thread")));
    EXPECT_EQ(1u, use.excluded);
}

/* --- other histories --- */

class TextFork : public TextIndex
{
  protected:
    /* Both shards get the same five mails by the same entries. Then they part, as after a restore. */
    void SetUp() override
    {
        TextIndex::SetUp();
        ASSERT_EQ(OK, other.create_account(kAccount));
        fill(s, 1, 5);
        fill(other, 1, 5);
        rng_seeded_init(&other.rng, 43);
    }

    Shard other;
};

TEST_F(TextFork, email_numbers_that_now_mean_other_mail_are_not_believed)
{
    fill(s, 6, 10);
    fill(other, 106, 110);
    catch_up(s);
    EXPECT_EQ(Uids{8}, found_in(other, text(OP(BODY), word(108))));
    EXPECT_TRUE(use.unsound);
    other.expunge(kAccount, inbox, uid_range(9, 10));
    EXPECT_EQ(Uids{8}, found_in(other, text(OP(BODY), word(108))));
    catch_up(other);
    EXPECT_EQ(1u, done.unsound);
    EXPECT_EQ(Uids{8}, found_in(other, text(OP(BODY), word(108))));
    EXPECT_EQ(7u, use.excluded);
}

TEST_F(TextFork, queued_mail_has_no_id_and_is_no_proof_of_a_common_history)
{
    fill(s, 6, 10);
    fill(other, 106, 110);
    for (Shard *shard : {&s, &other}) {
        struct key k;
        key_account(&k, Snapshot(*shard).get(), {kAccount}, ACCOUNT_EMAILS);
        key_u64(&k, 10);
        const std::string key = string_of(key_slice(&k));
        std::string row = shard->rows().at(key.substr(4));
        memset(&row[offsetof(struct email_row, emailid)], 0, sizeof(email_row::emailid));
        set_row(shard->kv, key, &row);
    }
    catch_up(s);
    EXPECT_EQ(Uids{8}, found_in(other, text(OP(BODY), word(108))));
    EXPECT_EQ(Uids{8}, found(text(OP(BODY), word(8))));
    EXPECT_EQ(9u, use.excluded);
}

TEST_F(TextFork, an_index_that_is_ahead_serves_for_the_common_mail_and_is_made_anew)
{
    fill(s, 6, 10);
    catch_up(s);
    EXPECT_EQ(Uids{2}, found_in(other, text(OP(BODY), word(2))));
    EXPECT_EQ(4u, use.excluded);
    catch_up(other);
    EXPECT_EQ(1u, done.unsound);
    EXPECT_EQ(15u, done.emails_read);
}

TEST_F(TextFork, deleted_mail_that_comes_back_is_found_and_indexed_again)
{
    s.expunge(kAccount, inbox, uids({2, 5}));
    catch_up(s);
    EXPECT_EQ(Uids{5}, found_in(other, text(OP(BODY), word(5))));
    EXPECT_EQ(2u, use.uncovered);
    EXPECT_EQ(1, check(other));
    catch_up(other);
    EXPECT_EQ(Uids{2}, found_in(other, text(OP(BODY), word(2))));
    EXPECT_EQ(4u, use.excluded);
}

TEST_F(TextFork, segments_of_two_histories_are_not_merged)
{
    fill(s, 6, 6);
    fill(other, 106, 112);
    step(s);
    Rows foreign = rows();
    limits.step_emails_max = 6;
    catch_up(other);
    struct text_owner owner = {};
    bool gone = false;
    ASSERT_EQ(OK, text_index_next(index, &owner, &owner));
    ASSERT_EQ(OK, text_index_drop_account(index, &owner, &gone));
    step(other);
    step(other);
    for (const auto &[key, value] : foreign) {
        set_row(index, key, &value);
    }
    catch_up(other);
    EXPECT_EQ(Uids{6}, found_in(other, text(OP(BODY), word(106))));
    EXPECT_EQ(11u, use.excluded);
}

/* --- versions --- */

TEST_F(TextIndex, a_segment_of_another_version_is_not_used_and_is_made_anew)
{
    fill(s, 1, 3);
    catch_up(s);
    auto [key, head] = *rows().begin();
    head[0] ^= 1;
    uint32_t sum = crc32c(crc32c(0, key.data(), key.size()), head.data(), head.size() - 4);
    put_le32(reinterpret_cast<uint8_t *>(&head[head.size() - 4]), sum);
    set_row(index, key, &head);
    EXPECT_EQ(Uids{2}, found(text(OP(BODY), word(2))));
    EXPECT_EQ(3u, use.uncovered);
    EXPECT_EQ(3u, status().waiting);
    catch_up(s);
    EXPECT_EQ(6u, done.emails_read);
}

/* If this fails, segments on disk no longer say what a search would find. Raise FORMAT in text_version.c, then put the
 * new numbers here. */
TEST_F(TextIndex, the_format_and_the_text_of_mails_change_only_with_the_version)
{
    add("From: \"Ann \\\"A\\\" Lee\" (boss) <ann@example.org>\r\nTo: team: a@b, =?utf-8?b?w6RyZ2Vy?= <c@d>;\r\n"
        "Subject: =?koi8-r?q?=D0=D2=C9?=\r\n =?koi8-r?q?=D7=C5=D4?= folded\r\nno field\r\n" +
        signature(rnd, 6) +
        "MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\npreamble\r\n"
        "--b\r\nContent-Type: text/html; charset=windows-1252\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n"
        "<b>Stra</b>=DFe &Zcaron; &amp; so=\r\nft =80uro =XY\r\n"
        "--b\r\nContent-Type: text/plain; charset=unknown\r\n\r\nbad\xff 日本語のメール ﬁne\r\n"
        "--b\r\nContent-Type: text/plain; format=flowed; delsp=yes\r\n\r\n> hy\u00adph \r\n> en\r\n"
        "--b\r\nContent-Type: message/delivery-status\r\n\r\nStatus: caf\xe9\r\n"
        "--b\r\nContent-Type: image/png; name*0*=utf-8''gr%C3%BC; name*1=n.png\r\n\r\npixels\r\n"
        "--b\r\nContent-Type: message/rfc822\r\n\r\nSubject: inner\r\nContent-Transfer-Encoding: base64\r\n\r\n"
        "bmVl ZGxl\r\n--b--\r\nepilogue\r\n");
    catch_up(s);
    struct text_head head;
    memcpy(&head, rows().begin()->second.data(), sizeof(head));
    EXPECT_EQ(2u, head.version >> 32);
    EXPECT_EQ(1150053884u, head.sum);
}

/* --- faults --- */

TEST_F(TextIndex, damage_to_any_byte_changes_no_answer_and_is_repaired)
{
    fill(s, 1, 3, 4);
    catch_up(s);
    const Rows sound = rows();
    for (const auto &[key, value] : sound) {
        for (size_t at = 0; at <= value.size(); at++) {
            std::string damaged = value + (at == value.size() ? "x" : "");
            damaged[at] ^= static_cast<char>(1 << at % 8);
            set_row(index, key, &damaged);
            ASSERT_EQ(Uids{2}, found(text(OP(TEXT), word(2)))) << at;
            ASSERT_EQ(3u, use.uncovered) << at;
        }
        EXPECT_EQ(1, check(s));
        catch_up(s);
        EXPECT_EQ(sound, rows());
    }
}

TEST_F(TextIndex, a_row_that_is_missing_or_in_the_wrong_place_is_found_by_a_check)
{
    fill(s, 1, 30, 60);
    catch_up(s);
    const Rows sound = rows();
    ASSERT_GT(sound.size(), 4u);
    for (auto row = std::next(sound.begin(), 2); row != sound.end(); ++row) {
        for (const std::string *value : {&std::prev(row)->second, static_cast<const std::string *>(nullptr)}) {
            set_row(index, row->first, value);
            ASSERT_EQ(Uids{20}, found(text(OP(TEXT), word(20))));
            ASSERT_EQ(1, check(s));
            catch_up(s);
            ASSERT_EQ(sound, rows());
        }
    }
}

TEST_F(TextIndex, a_search_survives_each_failed_allocation_and_each_failed_read_of_the_index)
{
    fill(s, 1, 4, 4);
    catch_up(s);
    Key k = any_of({text(OP(TEXT), word(2)), named(OP(ADDRESS), "From", word(1004))});
    use.index = index;
    s.text = &use;
    Packed key(k);
    Pb__ReadSearch q = PB__READ_SEARCH__INIT;
    q.account = kAccount;
    q.mailbox = inbox;
    q.key = key.root;
    const std::string expected = s.read(METHOD_SEARCH, &q.base).bytes;
    bool fired = true;
    for (s.fail_alloc_nth = 1; fired; s.fail_alloc_nth++) {
        Result r = s.read(METHOD_SEARCH, &q.base);
        fired = mem_fail_fired() != 0;
        mem_fail_nth(0);
        ASSERT_TRUE(r.status == OK ? r.bytes == expected : fired) << s.fail_alloc_nth;
        ASSERT_FALSE(use.unsound);
    }
    s.fail_alloc_nth = 0;
    for (uint64_t nth = 1; kv_mem_faults(index)->get_corrupt_nth == 0; nth++) {
        kv_mem_faults(index)->get_corrupt_nth = nth;
        ASSERT_EQ((Uids{2, 4}), found(k));
    }
}

TEST_F(TextIndex, steps_that_fail_at_any_place_leave_a_sound_index)
{
    const std::function<void(uint64_t)> faults[] = {
        [](uint64_t nth) { mem_fail_nth(nth); },
        [&](uint64_t nth) { kv_mem_faults(index)->put_full_nth = nth; },
        [&](uint64_t nth) { kv_mem_faults(index)->commit_full_nth = nth; },
    };
    int n = 0;
    for (const auto &fault : faults) {
        fill(s, n + 1, n + 2, 4);
        n += 2;
        limits.step_emails_max = 1;
        uint64_t failures = 0;
        for (uint64_t nth = 1, more = 1; more != 0;) {
            Snapshot shard(s);
            Rows before = rows();
            struct text_change *c = nullptr;
            fault(nth);
            enum err e = text_index_step(index, shard.get(), {kAccount}, &limits, &c);
            more = e != OK || c != nullptr;
            e = c != nullptr ? text_index_commit(index, c) : e;
            fault(0);
            text_change_free(c);
            ASSERT_TRUE(e == OK || ((e == ERR_NOMEM || e == ERR_FULL) && before == rows())) << nth;
            nth = e == OK ? 1 : nth + 1;
            failures += e == OK ? 0 : 1;
        }
        EXPECT_GT(failures, 0u);
        EXPECT_EQ(0, check(s));
        EXPECT_EQ(Uids{static_cast<uint32_t>(n)}, found(text(OP(TEXT), word(n))));
        EXPECT_EQ(static_cast<uint64_t>(n - 1), use.excluded);
    }
}

} // namespace
