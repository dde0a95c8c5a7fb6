#include "tests/unit/storage/search/search_fixture.h"

#include <random>

using namespace search_test;

namespace
{

constexpr size_t kRangeBytes = 8192; /* A search reads this much of a part between two pauses. */

/* Every run pauses at its first opportunity. */
class SearchPauses : public RunBox
{
  protected:
    void SetUp() override
    {
        RunBox::SetUp();
        use_pauses();
        brief.ms = 0;
    }

    static std::string part(const std::string &type, const std::string &body, const std::string &encoding = "8bit")
    {
        return "Content-Type: " + type + "\r\nContent-Transfer-Encoding: " + encoding + "\r\n\r\n" + body + "\r\n";
    }

    static std::string multipart(const std::vector<std::string> &parts)
    {
        std::string all = "Content-Type: multipart/mixed; boundary=b\r\n\r\n";
        for (const std::string &p : parts) {
            all += "--b\r\n" + p;
        }
        return all + "--b--\r\n";
    }

    static std::string base64(const std::string &raw)
    {
        static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
        std::string out;
        for (size_t bit = 0; bit < raw.size() * 8; bit += 6) {
            const unsigned pair = static_cast<uint8_t>(raw[bit / 8]) * 256u + static_cast<uint8_t>(raw[bit / 8 + 1]);
            out += digits[pair >> (10 - bit % 8) & 63];
            out += bit % 450 == 0 ? "\r\n" : "";
        }
        return out;
    }

    static std::string quoted_printable(const std::string &raw)
    {
        static const char digits[] = "0123456789ABCDEF";
        std::string out;
        for (size_t i = 0; i < raw.size(); i++) {
            const auto c = static_cast<uint8_t>(raw[i]);
            out += {'=', digits[c / 16], digits[c % 16]};
            out += i % 23 == 0 ? "=\r\n" : "";
        }
        return out;
    }

    /* Returns the numbers from `first` on, each between the two strings. */
    static std::string numbered(size_t first, size_t n, const std::string &before, const std::string &after)
    {
        std::string all;
        for (size_t i = first; i < first + n; i++) {
            all.append(before).append(std::to_string(i)).append(after);
        }
        return all;
    }

    static Key absent_keys(Op op, int n)
    {
        std::vector<Key> keys;
        keys.reserve(static_cast<size_t>(n));
        for (int i = 0; i < n; i++) {
            keys.push_back(named(op, "x-own", "absent" + std::to_string(i)));
        }
        return any_of(keys);
    }

    Limits brief;
};

/* The needle is the whole text, so a byte that is lost, repeated or decoded wrongly at any pause breaks the match. */
TEST_F(SearchPauses, text_across_pauses_is_found_in_every_charset_and_transfer_encoding)
{
    struct Sample {
        std::string type;
        std::string body;
        std::string shown;
    };
    std::string utf16 = "\xfe\xff";
    std::string japanese = "\x1b$B"; /* The only shift sequence is far before the pauses. */
    std::string hiragana;
    for (char c : numbered(0, 2500, "", ";")) {
        utf16 += {'\0', c};
        japanese += {'\x24', static_cast<char>(c - '0' + 0x21)};
        hiragana += {'\xe3', '\x81', static_cast<char>(c - '0' + 0x81)};
    }
    const std::vector<Sample> samples = {
        {"text/plain; charset=utf-8", numbered(0, 2500, "e\xcc\x81 \t", ""), numbered(0, 2500, "\xc3\xa9 ", "")},
        {"text/plain; charset=euc-kr", numbered(0, 3000, "\xb0\xa1", ""), numbered(0, 3000, "\xea\xb0\x80", "")},
        {"text/plain; charset=iso-2022-jp", japanese, hiragana},
        {"text/plain; charset=utf-16", utf16, numbered(0, 2500, "", ";")},
        {"text/html", numbered(0, 1000, "<b a='>'>&auml;</b>", "<!-- c -->"), numbered(0, 1000, "\xc3\xa4", "")},
        {"text/plain; format=flowed; delsp=yes", numbered(0, 2500, "f", " \r\n"), numbered(0, 2500, "f", "")},
    };
    for (const Sample &x : samples) {
        for (const std::string &raw : {part(x.type, x.body, "binary"), part(x.type, base64(x.body), "base64"),
                                       part(x.type, quoted_printable(x.body), "quoted-printable")}) {
            const uint32_t uid = add(raw);
            int runs = 0;
            const Found f = run_all(all_of({uid_key({uid}), text(OP(BODY), x.shown)}), brief, &runs);
            EXPECT_EQ((Uids{uid}), f.uids) << raw.substr(0, 100);
            EXPECT_GT(runs, 2);
        }
    }
}

TEST_F(SearchPauses, random_programs_find_the_same_with_and_without_pauses)
{
    const std::string pad(1000, '-');
    const std::string long_header = numbered(0, 600, "X-Own: " + pad + "h", ";\r\n");
    std::vector<std::string> many;
    many.reserve(300);
    for (size_t i = 0; i < 300; i++) { /* The record holds fewer parts. */
        many.push_back("X-Own: m" + std::to_string(i) + ";\r\n" +
                       part("text/plain", numbered(i * 2, 2, pad + "b", ";")));
    }
    add(long_header + part("text/plain", numbered(0, 300, "b", ";")));
    add(multipart(many), FLAG_SEEN);
    add(multipart(
        {part("text/html", numbered(0, 600, "<a href=m", ";>h1;</a>") + numbered(200, 200, "b", ";")),
         part("message/rfc822", long_header + part("text/plain; format=flowed", numbered(0, 99, "b", ";")))}));
    add(part("text/plain", "b1;"));
    std::mt19937_64 rnd{20270109};
    const auto leaf = [&] {
        const Op op = std::vector<Op>{OP(BODY), OP(TEXT), OP(HEADER), OP(FLAGS)}[rnd() % 4];
        Key k = named(op, "x-own", std::string(1, "bhm"[rnd() % 3]));
        k.text += std::to_string(rnd() % 650) + ";";
        k.set = FLAG_SEEN;
        return rnd() % 4 == 0 ? none_of(k) : k;
    };
    clock.step = 1;
    int all_runs = 0;
    for (int i = 0; i < 25; i++) {
        const Key k = any_of({all_of({leaf(), leaf()}), all_of({leaf(), any_of({leaf(), leaf()})})});
        const Found whole = run(k);
        ASSERT_EQ(0u, whole.next_uid);
        int runs = 0;
        brief.ms = rnd() % 3;
        const Found f = run_all(k, brief, &runs);
        ASSERT_EQ(OK, f.status);
        ASSERT_EQ(whole.uids, f.uids) << "program " << i;
        ASSERT_EQ(whole.modseq, f.modseq);
        all_runs += runs;
    }
    EXPECT_GT(all_runs, 1000);
}

TEST_F(SearchPauses, each_run_is_short_and_nothing_is_read_twice)
{
    add(part("text/plain", std::string(100 * kRangeBytes, 'x') + "needle"));
    int runs = 0;
    EXPECT_EQ((Uids{1}), run_all(text(OP(BODY), "needle"), brief, &runs).uids);
    EXPECT_GE(runs, 100);
    EXPECT_LE(runs, 103);
}

TEST_F(SearchPauses, the_limit_counts_work_and_spares_a_few_keys)
{
    const size_t bytes = 10 * kRangeBytes;
    add("X-Own: " + std::string(bytes / 16, 'x') + "\r\n" + part("text/plain", std::string(bytes, 'x')));
    clock.step = 1000;
    for (Limits l : {Limits{}, brief}) {
        for (Op op : {OP(BODY), OP(HEADER)}) {
            l.work_bytes = 0;
            EXPECT_EQ(OK, run_all(absent_keys(op, SEARCH_FREE_KEYS), l).status);
            l.work_bytes = 3 * bytes - 1;
            EXPECT_EQ(OK, run_all(absent_keys(op, SEARCH_FREE_KEYS + 2), l).status);
            EXPECT_EQ(ERR_LIMIT, run_all(absent_keys(op, SEARCH_FREE_KEYS + 3), l).status);
        }
    }
}

TEST_F(SearchPauses, a_pause_that_is_lost_or_belongs_to_another_search_is_not_used)
{
    const std::string raw = part("text/plain", "early" + std::string(3 * kRangeBytes, 'x') + "late");
    add(raw);
    add(raw);
    const Key late = text(OP(BODY), "late");
    const Key both = all_of({text(OP(BODY), "early"), late});
    EXPECT_EQ((Uids{1, 2}), run(text(OP(BODY), "early"), 1, {}, run(late, 1, brief).pause_id).uids);
    EXPECT_EQ((Uids{2}), run(both, 2, {}, run(both, 1, brief).pause_id).uids);
    const Found paused = run(both, 1, brief);
    ASSERT_NE(0u, paused.pause_id);
    use_pauses();
    EXPECT_EQ((Uids{1, 2}), run(both, paused.next_uid, {}, paused.pause_id).uids);
}

TEST_F(SearchPauses, a_message_is_evaluated_by_its_flags_before_the_pause)
{
    add(part("text/plain", "early" + std::string(3 * kRangeBytes, 'x') + "late"));
    const Key k = any_of({all_of({flags(FLAG_SEEN, 0), text(OP(BODY), "early")}),
                          all_of({flags(0, FLAG_SEEN), text(OP(BODY), "late")})});
    const Found paused = run(k, 1, brief);
    ASSERT_NE(0u, paused.pause_id);
    ASSERT_EQ(OK, s.store(kAccount, inbox, uids({1}), PB__OP_STORE__MODE__REPLACE, FLAG_SEEN).status);
    EXPECT_EQ((Uids{1}), run(k, 1, {}, paused.pause_id).uids);
}

TEST_F(SearchPauses, a_full_table_refuses_new_pauses_until_old_ones_expire)
{
    add(part("text/plain", std::string(3 * kRangeBytes, 'x')));
    const Key k = text(OP(BODY), "y");
    uint64_t id = 0;
    for (int i = 0; i < SEARCH_PAUSES_ACCOUNT_MAX; i++) {
        id = run(k, 1, brief).pause_id;
        ASSERT_NE(0u, id);
    }
    EXPECT_EQ(ERR_OVERLOAD, run(k, 1, brief).status);
    EXPECT_EQ(id, run(k, 1, brief, id).pause_id);
    clock.now += SEARCH_PAUSE_KEEP_MS + 1;
    EXPECT_NE(0u, run(k, 1, brief).pause_id);
}

} // namespace
