/* SEARCH with the index finds what SEARCH without it finds. */
#include <iconv.h>

#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>

#include "tests/unit/storage/text/text_fixture.h"

using namespace text_test;

namespace
{

using Characters = std::vector<std::string>;

Characters characters(const std::string &utf8)
{
    Characters all;
    for (char c : utf8) {
        if ((c & 0xc0) != 0x80 || all.empty()) {
            all.emplace_back();
        }
        all.back() += c;
    }
    return all;
}

struct Script {
    const char *charset;
    const char *letters;
    const char *gaps; /* between words; with none the words run together */
};

const Script kScripts[] = {
    {"us-ascii", "etaoinshrdluETAOIN", "   ,.-_/=+@"},
    {"us-ascii", "0123456789abcdef", " -"},
    {"us-ascii", kBase64, "+/ "},
    {"iso-8859-1", "aeinrstäöüßÉéñª½", " \u00a0-"},
    {"koi8-r", "оеаинтсрвлЁёЙйПр", " ,"},
    {"iso-8859-7", "αεοσςΣάΐτν", " ."},
    {"gb18030", "的一是不了人我在有他这中ab1，", ""},
    {"iso-2022-jp", "のにはをがぱカタナー日本語xy", ""},
    {"euc-kr", "한국어메일검색가각", " "},
    {"tis-620", "กขคงจนมยรเแำ้", ""},
    {"utf-8", "abe\u0302\u0301", " \t\n\u00a0"},
    {"utf-16", "ﬁǆ㍿ﷺ𝐀😀𠮷İıſ①ｶﾞａe\u0301", " \u3000"},
    {"utf-8", "مرحباשלוםनमस्तेab", " "},
};

std::string converted(const std::string &utf8, const char *charset)
{
    std::string out(4 * utf8.size() + 16, '\0');
    iconv_t cd = iconv_open(charset, "utf-8");
    char *from = const_cast<char *>(utf8.data());
    char *to = out.data();
    size_t from_left = utf8.size();
    size_t to_left = out.size();
    EXPECT_EQ(0u, iconv(cd, &from, &from_left, &to, &to_left)) << charset;
    iconv(cd, nullptr, nullptr, &to, &to_left);
    iconv_close(cd);
    return out.substr(0, out.size() - to_left);
}

std::string escaped(const std::string &bytes, char mark, const char *fold)
{
    std::string out;
    for (size_t i = 0; i < bytes.size(); i++) {
        char hex[4];
        snprintf(hex, sizeof(hex), "%c%02X", mark, static_cast<uint8_t>(bytes[i]));
        out += std::string(hex) + (i % 23 == 22 ? fold : "");
    }
    return out;
}

std::string base64(const std::string &bytes)
{
    std::string out;
    uint32_t bits = 0;
    int n = 0;
    for (char c : bytes + std::string((3 - bytes.size() % 3) % 3, '\0')) {
        bits = bits << 8 | static_cast<uint8_t>(c);
        for (n += 8; n >= 6; n -= 6) {
            out += kBase64[bits >> (n - 6) & 63];
            out += out.size() % 78 == 76 ? "\r\n" : "";
        }
    }
    return out;
}

class TextRandom : public Indexed
{
  protected:
    uint64_t pick(uint64_t n)
    {
        return rnd() % n;
    }

    /* It is remembered, for needles. */
    std::string prose(const Script &script, size_t n)
    {
        Characters letters = characters(script.letters);
        Characters gaps = characters(script.gaps);
        std::string s;
        uint64_t word = pick(8) == 0 ? 100 : 7;
        for (size_t i = 0; i < n; i++) {
            s += !gaps.empty() && pick(word) == 0 ? gaps[pick(gaps.size())] : letters[pick(letters.size())];
        }
        texts.push_back(s);
        return s;
    }

    /* Markup and soft line breaks within words: the words that are shown are not those of the source. */
    std::string written(const std::string &shown, uint64_t type)
    {
        static const char *const kMarkup[] = {"<b>", "</b>", "&shy;", "<!-- note -->", "<a href='link'>"};
        std::string s;
        for (const std::string &c : characters(shown)) {
            bool cut = pick(9) == 0;
            s += c + (cut && type == 1 ? kMarkup[pick(std::size(kMarkup))] : cut && type == 2 ? " \r\n" : "");
        }
        if (type == 1) {
            texts.push_back(s);
        }
        return s;
    }

    const Script &script()
    {
        return kScripts[pick(std::size(kScripts))];
    }

    std::string header_text()
    {
        const Script &sc = script();
        std::string t = prose(sc, 1 + pick(40));
        return pick(2) == 0 && t.find('\n') == std::string::npos
                   ? t
                   : std::string("=?") + sc.charset + "?q?" + escaped(converted(t, sc.charset), '=', "") + "?=";
    }

    /* Quotes, escapes and comments vanish from what ADDRESS compares, so its words are not those of the field. */
    std::string address()
    {
        std::string a = random_text(rnd, "abcdefgh", 4);
        std::string b = random_text(rnd, "abcdefgh", 4);
        const std::string forms[] = {"\"" + a + "\\" + b + "\" <x@y>", a + "\"" + b + "\"@y", a + "(c)" + b + "@y",
                                     "=?utf-8?q?" + a + "=3C" + b + "?= <x@y>",
                                     header_text() + " <" + a + "@" + b + ">"};
        texts.push_back(a + b);
        return forms[pick(std::size(forms))];
    }

    std::string part(int depth)
    {
        const Script &sc = script();
        uint64_t kind = pick(depth == 0 ? 4 : 7);
        if (kind == 4) {
            return "Content-Type: message/rfc822\r\n\r\n" + mail(depth - 1);
        }
        if (kind > 4) {
            std::string line = "--b" + std::to_string(depth);
            std::string all = "Content-Type: multipart/mixed; boundary=" + line.substr(2) + "\r\n\r\n";
            for (uint64_t n = 1 + pick(3); n > 0; n--) {
                all += line + "\r\n" + part(depth - 1) + "\r\n";
            }
            return all + line + "--\r\n";
        }
        static const char *const kTypes[] = {"text/plain", "text/html", "text/plain; format=flowed; delsp=yes",
                                             "message/delivery-status"};
        uint64_t type = pick(std::size(kTypes));
        std::string bytes = converted(written(prose(sc, pick(25) == 0 ? 9000 : pick(300)), type), sc.charset);
        if (kind == 3) {
            return "Content-Type: application/pdf\r\nContent-Disposition: attachment; filename*=utf-8''" +
                   escaped(prose(sc, 12), '%', "") + "\r\n\r\n" + base64(bytes);
        }
        const std::string bodies[] = {"8bit\r\n\r\n" + bytes, "base64\r\n\r\n" + base64(bytes),
                                      "quoted-printable\r\n\r\n" + escaped(bytes, '=', "=\r\n")};
        return std::string("Content-Type: ") + kTypes[type] + "; charset=" + (pick(15) == 0 ? "unknown" : sc.charset) +
               "\r\nContent-Transfer-Encoding: " + bodies[kind];
    }

    std::string mail(int depth)
    {
        std::string h = "From: " + address() + "\r\n";
        h += "To: " + address() + ",\r\n " + address() + "\r\n";
        h += "Subject: " + header_text() + "\r\n";
        h += "X-Note: " + header_text() + "\r\n";
        texts.push_back(signature(rnd, static_cast<int>(pick(8))));
        h += texts.back();
        return h + "MIME-Version: 1.0\r\n" + part(depth);
    }

    std::string needle()
    {
        const std::string &t = texts[pick(texts.size())];
        Characters c = characters(t.substr(pick(t.size() + 1), 400));
        std::string n;
        size_t from = !c.empty() && (c[0][0] & 0xc0) == 0x80 ? 1 : 0;
        for (size_t i = from, end = from + 1 + pick(pick(5) == 0 ? 100 : 9); i < end && i < c.size(); i++) {
            n += c[i];
        }
        return n;
    }

    Key leaf()
    {
        static const char *const kFields[] = {"Subject", "X-Note", "From", "arc-seal", "To", "Content-Type"};
        switch (pick(8)) {
        case 0:
            return named(OP(HEADER), kFields[pick(6)], needle());
        case 1:
            return named(OP(ADDRESS), kFields[pick(6)], needle());
        case 2:
            return flags(FLAG_SEEN, 0);
        default:
            return text(pick(2) == 0 ? OP(BODY) : OP(TEXT), needle());
        }
    }

    Key program(int depth)
    {
        if (depth == 0 || pick(2) == 0) {
            return leaf();
        }
        std::vector<Key> children;
        for (uint64_t n = 1 + pick(pick(20) == 0 ? 50 : 3); n > 0; n--) {
            children.push_back(program(depth - 1));
        }
        uint64_t op = pick(4);
        return op == 0 ? none_of(children[0]) : op == 1 ? all_of(children) : any_of(children);
    }

    void compare(const Key &k)
    {
        Uids expected = hits(k);
        ASSERT_EQ(expected, found(k)) << k.op << " " << k.name << " '" << k.text << "'";
        ASSERT_FALSE(use.unsound);
        matches += expected.size();
        excluded += use.excluded;
    }

    /* Mail comes, goes and is copied, and the index is kept up by halves. */
    void live()
    {
        for (uint64_t n = pick(8); n > 0; n--) {
            add(mail(2), pick(2) == 0 ? FLAG_SEEN : 0);
        }
        Uids all = hits(plain(OP(ALL)));
        if (!all.empty() && pick(3) == 0) {
            EXPECT_EQ(OK, s.copy(kAccount, inbox, uids({all[pick(all.size())]}), "INBOX").status);
        }
        for (size_t n = all.size() / 6; n > 0; n--) {
            EXPECT_EQ(OK, s.expunge(kAccount, inbox, uids({all[pick(all.size())]})).status);
        }
        limits.step_emails_max = static_cast<uint32_t>(pick(6));
        for (uint64_t n = pick(6); n > 0; n--) {
            step(s);
        }
        if (pick(4) == 0) {
            check(s, pick(2) == 0);
        }
    }

    std::vector<std::string> texts = {"text"};
    size_t matches = 0;
    uint64_t excluded = 0;
};

TEST_F(TextRandom, programs_find_the_same_while_mail_comes_and_goes)
{
    const char *seed = getenv("PB_SEED");
    rnd.seed(seed != nullptr ? std::stoull(seed) : 1);
    for (int round = 0; round < 20; round++) {
        live();
        texts.erase(texts.begin(), texts.end() - static_cast<long>(std::min<size_t>(texts.size(), 300)));
        for (int i = 0; i < 30; i++) {
            ASSERT_NO_FATAL_FAILURE(compare(program(2)));
        }
    }
    EXPECT_EQ(0u, done.unsound);
    EXPECT_GT(matches, 1000u);
    EXPECT_GT(excluded, 3000u);
}

TEST_F(TextRandom, needles_cut_at_every_place_are_found_in_every_script)
{
    std::string body;
    for (const Script &sc : kScripts) {
        body += prose(sc, 60);
    }
    add("Content-Type: text/plain; charset=utf-8\r\n\r\n" + body);
    add("Content-Type: text/plain; charset=utf-8\r\n\r\n" + signature(rnd, 8) + body);
    catch_up(s);
    Characters c = characters(body);
    for (size_t from = 0; from + 12 <= c.size(); from++) {
        std::string n;
        for (size_t i = 0; i < 12; i++) {
            n += c[from + i];
            if (i == 1 || i == 3 || i == 4 + from % 8) {
                ASSERT_EQ((Uids{1, 2}), found(text(OP(BODY), n))) << n;
            }
        }
    }
}

/* Text is read, mapped and cut in pieces of 2, 8 and 64 KiB. */
TEST_F(TextRandom, words_across_the_borders_of_pieces_are_found)
{
    for (const char *filler : {" ", "q", "x7", "ก", "一"}) {
        for (size_t border : {size_t{8192}, size_t{65536}}) {
            std::string before;
            while (before.size() < border - 24) {
                before += filler;
            }
            for (size_t shift = 0; shift < 27; shift += border == 8192 ? 1 : 9) {
                add("Content-Type: text/plain; charset=utf-8\r\n\r\n" + std::string(shift, 'z') + before +
                    "strändе日本語");
            }
        }
    }
    catch_up(s);
    Uids all = hits(plain(OP(ALL)));
    for (const char *n : {"stra", "tra\u0308", "rän", "ändе", "strändе日", "日本", "本語"}) {
        EXPECT_EQ(all, found(text(OP(BODY), n))) << n;
    }
    EXPECT_EQ(Uids{}, found(text(OP(BODY), "absent")));
    EXPECT_EQ(all.size(), use.excluded);
}

TEST_F(TextRandom, sample_mails_give_the_same)
{
    std::set<std::filesystem::path> files;
    for (const auto &e : std::filesystem::recursive_directory_iterator(PB_TEST_DATA "/mail")) {
        if (e.path().extension() == ".eml" && e.file_size() > 0 && e.file_size() < 20000) {
            files.insert(e.path());
        }
    }
    for (const auto &path : files) {
        std::stringstream bytes;
        bytes << std::ifstream(path, std::ios::binary).rdbuf();
        texts.push_back(bytes.str());
        add(bytes.str());
    }
    limits.step_emails_max = 20;
    catch_up(s);
    for (int i = 0; i < 150; i++) {
        ASSERT_NO_FATAL_FAILURE(compare(leaf()));
    }
    EXPECT_GT(matches, 1000u);
    EXPECT_GT(excluded, 3000u);
}

} // namespace
