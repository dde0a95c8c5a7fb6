/* Records that lack nothing: random mails of any size, whose structure the generator knows because it wrote them. */
#include "tests/unit/proto/message/grammar.h"

#include <random>

#include "tests/support/thorough.hh"

namespace
{

std::string q(const std::string &s)
{
    return "\"" + s + "\"";
}

struct Part {
    std::string bytes;     /* header and body */
    std::string structure; /* BODYSTRUCTURE */
    size_t lines = 0;      /* LFs of the body */
    size_t header = 0;
    std::vector<std::pair<std::vector<uint32_t>, std::string>> sections; /* below it: number, content */
};

/* Writes mails, and what IMAP has to tell of them. */
class Writer
{
  public:
    explicit Writer(uint32_t seed) : random_(seed)
    {
    }

    Part message(size_t parts, int depth)
    {
        std::string subject = word(pick(3) == 0 ? 3000 : 20);
        std::string head = "Subject: " + subject + "\r\n";
        std::string to = "NIL";
        size_t people = pick(4) == 0 ? pick(400) : pick(3);
        for (size_t i = 0; i < people; i++) {
            std::string who = word(8) + std::to_string(i);
            head += (i == 0 ? "To: " : ",\r\n ") + q("Dr. " + who) + " <" + who + "@x.example>";
            to = (i == 0 ? "(" : to) + "(" + q("Dr. " + who) + " NIL " + q(who) + " " + q("x.example") + ")";
        }
        head += people > 0 ? "\r\n" : "";
        to += people > 0 ? ")" : "";
        Part p = parts > 1 ? multipart(head, parts, depth) : leaf(head);
        envelope_ = "(NIL " + q(subject) + " NIL NIL NIL " + to + " NIL NIL NIL NIL)";
        return p;
    }

    std::string envelope_; /* of the last message */

  private:
    std::mt19937 random_;
    int boundaries_ = 0;

    size_t pick(size_t n)
    {
        return n == 0 ? 0 : random_() % n;
    }

    std::string word(size_t longest)
    {
        std::string s = "w";
        for (size_t n = pick(longest); n > 0; n--) {
            s += static_cast<char>('a' + pick(26));
        }
        return s;
    }

    void finish(Part *p, const std::string &head, const std::string &body)
    {
        p->bytes = head + "\r\n" + body;
        p->header = head.size() + 2;
        p->lines = static_cast<size_t>(std::count(body.begin(), body.end(), '\n'));
    }

    /* A name in pieces, in any order. */
    std::string pieces(const std::string &name, const std::string &value)
    {
        std::vector<std::string> all;
        for (size_t at = 0; at < value.size(); at += 60) {
            all.push_back(";\r\n " + name + "*" + std::to_string(at / 60) + "=" + value.substr(at, 60));
        }
        std::shuffle(all.begin(), all.end(), random_);
        std::string s;
        for (const auto &piece : all) {
            s += piece;
        }
        return s;
    }

    Part leaf(std::string head)
    {
        Part p;
        std::string name = word(pick(20) == 0 ? 5000 : 40);
        std::string body = word(60) + "\r\n" + word(60);
        bool text = pick(2) == 0;
        head += "Content-Type: " + std::string(text ? "text/x" : "image/png");
        head += (pick(3) == 0 ? pieces("name", name) : "; name=" + q(name)) + "\r\n";
        finish(&p, head, body);
        p.structure = "(" + (text ? q("text") + " " + q("x") : q("image") + " " + q("png")) + " (" + q("name") + " " +
                      q(name) + (text ? " \"charset\" \"us-ascii\"" : "") + ") NIL NIL \"7bit\" " +
                      std::to_string(body.size()) + (text ? " 1" : "") + " NIL NIL NIL NIL)";
        p.sections.push_back({{1}, body});
        return p;
    }

    Part attached(size_t parts, int depth)
    {
        Part inner = message(parts, depth);
        Part p;
        finish(&p, "Content-Type: message/rfc822\r\n", inner.bytes);
        p.structure = "(\"message\" \"rfc822\" NIL NIL NIL \"7bit\" " + std::to_string(inner.bytes.size()) + " " +
                      envelope_ + " " + inner.structure + " " + std::to_string(p.lines) + " NIL NIL NIL NIL)";
        p.sections = inner.sections;
        return p;
    }

    Part multipart(std::string head, size_t parts, int depth)
    {
        Part p;
        std::string b = "b" + std::to_string(boundaries_++) + "=";
        std::string body;
        uint32_t number = 1;
        while (parts > 0) {
            size_t n = depth > 0 && pick(4) == 0 ? 1 + pick(parts) : 1;
            bool message = depth > 0 && pick(4) == 0;
            Part child = message ? attached(n, depth - 1) : n > 1 ? multipart("", n, depth - 1) : leaf("");
            body += "--" + b + "\r\n" + child.bytes + "\r\n";
            p.structure += child.structure;
            if (message || n > 1) {
                p.sections.push_back({{number}, child.bytes.substr(child.header)});
            }
            for (auto &s : child.sections) {
                std::vector<uint32_t> path = {number};
                if (message || n > 1) {
                    path.insert(path.end(), s.first.begin(), s.first.end());
                }
                p.sections.push_back({path, s.second});
            }
            parts -= n;
            number++;
        }
        finish(&p, head + "Content-Type: multipart/mixed; boundary=" + q(b) + "\r\n", body + "--" + b + "--");
        p.structure = "(" + p.structure + " \"mixed\" (\"boundary\" " + q(b) + ") NIL NIL NIL)";
        return p;
    }
};

void expect_sections(const Record &rec, const Part &m)
{
    for (const auto &s : m.sections) {
        msg_part p{};
        ASSERT_EQ(OK, rec.find(s.first, &p)) << s.first.size() << " " << s.first[0];
        ASSERT_EQ(s.second, m.bytes.substr(p.body_off, p.body_bytes));
    }
}

} // namespace

TEST(Whole, StructureEnvelopeAndEveryPartAreWhatWasWritten)
{
    for (uint32_t seed = 0; seed < short_or_thorough(12u, 30u); seed++) {
        SCOPED_TRACE(seed);
        Writer w(seed);
        Part m = w.message(seed == 0 ? 1000 : 1 + seed * 10, static_cast<int>(seed % 6));
        Record whole(parse(m.bytes, msg_limits_whole));
        ASSERT_EQ(0u, whole.r.lacks);
        ASSERT_EQ(m.structure, whole.structure());
        ASSERT_EQ(w.envelope_, whole.envelope());
        expect_sections(whole, m);

        /* The stored record is right or says that it is not. */
        Record small(parse(m.bytes));
        ASSERT_LE(small.bytes.size(), 32768u);
        EXPECT_TRUE(msg_record_lacks(&small.r, MSG_LACKS_BODYSTRUCTURE) || small.structure() == m.structure);
        EXPECT_TRUE(msg_record_lacks(&small.r, MSG_LACKS_ENVELOPE) || small.envelope() == w.envelope_);
        if (whole.r.n_parts <= 240) {
            ASSERT_FALSE(msg_record_lacks(&small.r, MSG_LACKS_PARTS));
            expect_sections(small, m);
        }
        Buf scratch;
        slice envelope = slice_make(nullptr, 0);
        if (msg_record_envelope(&small.r, &scratch.b, &envelope) == OK) {
            EXPECT_EQ(w.envelope_, to_string(envelope));
        }
    }
}

TEST(Whole, WhatIsBeyondTenThousandPartsIsOnePartWithAllOfIt)
{
    std::string m = "Content-Type: multipart/mixed; boundary=b\n\n--b\nContent-Type: multipart/mixed; boundary=c\n\n";
    std::string one = "--c\nContent-Type: image/png\nContent-Transfer-Encoding: base64\n\nAAAA\n";
    for (int i = 0; i < 12000; i++) {
        m += one;
    }
    m += "--c--\n\n--b\n\nbehind\n--b\n\nlast\n--b--\n";
    Record rec(parse(m, msg_limits_whole));
    msg_part p{};
    ASSERT_EQ(OK, rec.find({1, 10000}, &p));
    EXPECT_EQ("AAAA", m.substr(p.body_off, p.body_bytes));
    uint32_t last = 10000;
    while (rec.find({1, last + 1}, &p) == OK) {
        last++;
    }
    ASSERT_EQ(OK, rec.find({1, last}, &p));
    EXPECT_EQ((12001 - last) * one.size() - 4 - 1, p.body_bytes);
    EXPECT_EQ(MSG_ENC_BINARY, p.encoding);
    ASSERT_EQ(OK, rec.find({2}, &p));
    EXPECT_EQ("\nbehind\n--b\n\nlast", m.substr(p.body_off, p.body_bytes));
    EXPECT_EQ(ERR_NOTFOUND, rec.find({3}, &p));
    EXPECT_NE(std::string::npos, rec.body().find("(\"application\" \"octet-stream\" NIL NIL NIL \"binary\" 17)"));
    EXPECT_TRUE(Grammar(rec.structure()).body_only(true));
}

TEST(Whole, FieldsBehindMegabytesOfOthersCount)
{
    std::string to;
    for (int i = 0; i < 60000; i++) {
        to += (i > 0 ? ",\r\n " : "") + q("P " + std::to_string(i)) + " <p" + std::to_string(i) + "@x>";
    }
    std::string junk;
    while (junk.size() < (9u << 20)) {
        junk += "X-Junk: " + std::string(900, 'j') + "\r\n\tfolded\r\n";
    }
    std::string m = "To: " + to + "\r\n" + junk + "Subject: late\r\n" + "Content-Type: text/html\r\n\r\nx";
    Record rec(parse(m, msg_limits_whole));
    EXPECT_EQ(0u, rec.r.lacks);
    EXPECT_EQ(0u, rec.envelope().find("(NIL \"late\" NIL NIL NIL ((\"P 0\" NIL \"p0\" \"x\")"));
    EXPECT_NE(std::string::npos, rec.envelope().find("(\"P 59999\" NIL \"p59999\" \"x\")) NIL NIL NIL NIL)"));
    EXPECT_TRUE(rec.part(0).is_html);
    /* The stored record has the short ones, and says which it has not. */
    Record small(parse(m));
    EXPECT_EQ(0u, small.envelope().find("(NIL \"late\" "));
    EXPECT_EQ("text", small.body().substr(2, 4));
    EXPECT_TRUE(msg_record_lacks(&small.r, MSG_LACKS_ENVELOPE));
    EXPECT_FALSE(msg_record_lacks(&small.r, MSG_LACKS_BODYSTRUCTURE | MSG_LACKS_PARTS));
    slice names[] = {slice_str("to"), slice_str("subject")};
    EXPECT_FALSE(msg_headers_cached(&small.r, names, 1));
    EXPECT_TRUE(msg_headers_cached(&small.r, names + 1, 1));
}

/* The block is thinned out while a line, a name or a fold is still coming. */
TEST(Whole, AThinnedHeaderIsTheSameAtEverySplit)
{
    msg_limits limits = msg_limits_default;
    limits.header_bytes_max = 8192;
    std::string tail = "\r\nno field\r\nSubject: late\r\nCc: c@d\r\n\r\nbody";
    for (size_t n = 8110; n < 8200; n++) {
        for (const std::string &field : {std::string("X-Junk: "), std::string("To: "), std::string()}) {
            std::string m = "From: a@b\r\n" + field + std::string(n, 'x') + "\r\n y@z" + tail;
            std::string bytes = parse(m, limits);
            std::vector<size_t> cuts;
            for (size_t at = 8050; at < m.size(); at++) {
                cuts.push_back(at);
            }
            ASSERT_EQ(bytes, parse_at(m, cuts, limits)) << field << n;
            ASSERT_NE(std::string::npos, Record(bytes).envelope().find("(NIL \"late\" ((NIL NIL \"a\" \"b\"))"))
                << field << n << Record(bytes).envelope();
            ASSERT_NE(std::string::npos, Record(bytes).envelope().find(" ((NIL NIL \"c\" \"d\")) NIL NIL NIL)")) << n;
        }
    }
}

TEST(Whole, FieldsArePickedAtEverySplitAsFromABlock)
{
    const std::string block = "From: a@b\r\nX: 1\r\n folded\r\nno field\r\nfrom : again\r\nTo:c\n\tfold\nFrom: last";
    const slice names[] = {slice_str("FROM"), slice_str("no field")};
    auto put = [](void *ctx, slice s) { return buf_append_slice(static_cast<buf *>(ctx), s); };
    for (const std::string &end : {std::string(), std::string("\r\n\r\nFrom: body"), std::string("\n\nx")}) {
        std::string all = block + end;
        for (bool not_listed : {false, true}) {
            Buf want;
            ASSERT_EQ(OK, msg_headers_select(to_slice(all), names, 2, not_listed, &want.b));
            for (size_t cut = 0; cut <= all.size(); cut++) {
                Buf got;
                msg_pick p;
                msg_pick_init(&p, names, 2, not_listed);
                ASSERT_EQ(OK, msg_pick_feed(&p, slice_make(all.data(), cut), put, &got.b));
                ASSERT_EQ(OK, msg_pick_feed(&p, slice_make(all.data() + cut, all.size() - cut), put, &got.b));
                ASSERT_EQ(OK, msg_pick_finish(&p, put, &got.b));
                ASSERT_EQ(want.str(), got.str()) << cut << not_listed << end;
            }
        }
    }
}
