// The tests and commands that look at parts and bodies.
#include <dirent.h>

#include <cstdio>

extern "C" {
#include "frontend/sieve/mail/mail_body.h"
#include "proto/base/mem.h"
}

#include "tests/unit/frontend/sieve/mail_checks.h"

static const char nested[] = R"(Content-Type: multipart/mixed; boundary=out
X-Part: top

before
--out
Content-Type: multipart/alternative; boundary=in
X-Part: choice

--in
Content-Type: text/plain; charset=iso-8859-1
Content-Transfer-Encoding: quoted-printable
X-Part: plain

Gr=FC=DFe aus K=
=F6ln
--in
Content-Type: TEXT/html; charset=utf-8
X-Part: html

<p>Caf&eacute; <b>no</b>ir</p>
--in--
--out
Content-Type: application/pdf (a comment); name*1="sum.pdf"; name*0*=iso-8859-1''r%E9
Content-Disposition: attachment; filename="=?utf-8?q?=C3=A4.exe?="; empty=""
Content-Transfer-Encoding: base64
X-Part: pdf

JVBERv8AZW5k
--out
Content-Type: message/rfc822
X-Part: attached

From: Eve <eve@example.net>
X-Part: inner

inner text
--out--
after
)";

static const char walk[] = R"(if header :mime :matches "x-part" "*" { set "seen" "${seen} ${1}"; })";

TEST(SieveBody, EachTransformSeesItsOwnTextAtEverySplit)
{
    SieveRig rig;
    rig.message = nested;
    std::string holding = R"(allof(body :is "Grüße aus Köln", body :text :is "Café noir", body :is "inner text",
        body :content "text/HTML" :is "<p>Caf&eacute; <b>no</b>ir</p>", body :raw :contains "Gr=FC=DFe",
        body :content ["image", "application/pdf"] :comparator "i;octet" :matches "%PDF??end",
        body :content "multipart/mixed" :is "before", body :content "multipart" :is "after${hex:0d 0a}",
        body :content "multipart/alternative" :is "", body :count "eq" "3", body :content "" :count "eq" "9",
        body :content "message" :is "From: Eve <eve@example.net>${hex:0d 0a}X-Part: inner${hex:0d 0a}",
        header :mime :anychild "x-part" "inner",
        not body :contains ["<p>", "PDF", "before", "Eve", "KölnCafé"], not body :raw :contains "X-Part: top",
        not body :content "multipart" :contains ["--", "X-Part"], not body :content "message" :contains "inner text",
        not body :content ["text/", "/plain", "text/plain/x", "tex", "image"] :contains ""))";
    std::string program = SieveRig::program_of(SieveRig::require_all() + "if " + holding + " { discard; }");
    for (rig.piece_bytes = 1; rig.piece_bytes <= sizeof(nested); rig.piece_bytes++) {
        ASSERT_EQ(rig.run_programs({program}), "discard") << rig.piece_bytes;
    }
}

TEST(SieveBody, AnEmptyBodyIsNotAMissingOne)
{
    SieveRig rig;
    rig.message = "A: b\n\n";
    expect_true(rig, {R"(body :raw :is "")", R"(body :is "")"});
    rig.message = "A: b\n";
    expect_false(rig, {R"(body :raw :contains "")", R"(body :contains "")", R"(body :count "eq" "0")"});
    EXPECT_EQ(rig.value_after(R"(foreverypart { extracttext "t"; set "all" "${all}[${t}]"; })", "${all}"), "[]");
}

TEST(SieveBody, BrokenMimeIsReadAsTheStoreReadsIt)
{
    SieveRig rig;
    rig.message = "Content-Type: multipart/mixed\n\nno boundary\n";
    expect_true(rig, {R"(body :content "text/plain" :contains "no boundary")"});
    rig.message = "Content-Type: multipart/mixed; boundary=b\n\nno delimiter";
    expect_true(rig, {R"(body :content "multipart" :is "no delimiter")"});
    rig.message = "Content-Type: multipart/digest; boundary=b\n\n--b\n\nSubject: one\n--b\n\nSubject: two\n\nno end";
    expect_true(rig, {R"(body :content "message/rfc822" :is "Subject: one${hex:0d 0a}")", R"(body :is "no end")"});
    rig.message = "Content-Type: text/plain/more\n\ncode";
    expect_false(rig, {R"(body :contains "")"});
    rig.message = "Content-Transfer-Encoding: x-unknown\n\ncode";
    expect_true(rig, {R"(not body :contains "")", R"(body :content "text" :is "code")"});
    rig.message = "Content-Type: text/plain; charset=unknown\n\na\xff";
    expect_true(rig, {R"(body :is "a${unicode:fffd}")"});
}

TEST(SieveBody, AFloodOfCharsetsEndsNoScript)
{
    SieveRig rig;
    rig.message = "Content-Type: multipart/mixed; boundary=b\n\n" +
                  times(9000, "--b\nContent-Type: text/plain; charset=koi8-r\n\n\xc1\n") +
                  "--b\nContent-Type: text/plain; charset=koi8-r\n\nlast\n--b--\n";
    rig.limits.steps /= 2;
    expect_true(rig, {R"(body :is "а")", R"(body :is "last")"});
}

TEST(SieveBody, TextIsComparedAsItIsReadInAnyPieces)
{
    SieveRig rig;
    rig.message = "Content-Type: multipart/report; boundary=b\n\n--b\n\nthe annual\n\tmeeting in Montre\u0301al\n"
                  "--b\nContent-Type: text/html\n\nflight\u00a0LH<b>1</b>\u200c23 Geb&uuml;h\u00adr\n"
                  "--b\nContent-Type: text/plain; format=flowed; delsp=yes\n\n> gar \n> den\n"
                  "--b\nContent-Type: message/delivery-status\n\nFinal-Recipient: rfc822; lost@far.test\n--b--\n";
    for (size_t piece_bytes : {1, 1000}) {
        rig.piece_bytes = piece_bytes;
        expect_true(rig, {R"(body :is "The annual meeting in Montréal")", R"(body :contains "annual   meeting")",
                          R"(body :matches "*annual meeting*é*")", R"(body :regex "annual meet(ing)? in")",
                          R"(body :comparator "i;octet" :contains "annual meeting")", R"(body :contains "> garden")",
                          R"(body :comparator "i;unicode-casemap" :contains "FLIGHT LH123 GEBÜHR")",
                          R"(body :contains "Gebu${unicode:308}hr")", R"(body :contains "lost@far.test")",
                          R"(body :raw :contains "annual${hex:0d 0a 09}meeting")"});
        expect_false(rig, {R"(body :raw :contains "annual meeting")", R"(body :content "text" :contains "Montréal")",
                           R"(body :content "text" :contains "garden")", R"(body :contains "annualmeeting")"});
    }
}

TEST(SieveBody, AKeyAboutBlanksSeesThem)
{
    const char *const tests[] = {R"(body :contains "   ")",
                                 R"(body :matches "*   *")",
                                 R"(body :contains "${unicode:200b}")",
                                 R"(body :contains "${hex:0a}-- ${hex:0d}")",
                                 R"(body :regex "a {3}b")",
                                 R"(body :regex "a[^${hex:0a}]*c")",
                                 R"(body :regex "a\\s\\s")"};
    SieveRig rig;
    for (const char *test : tests) {
        rig.message = "A: b\n\na   b\u200b c\n-- \n";
        expect_true(rig, {test});
        rig.message = "A: b\n\na b\nc -- d\n";
        expect_false(rig, {test});
    }
}

TEST(SieveBody, TheBudgetGrowsWithTheBodyWhileItIsRead)
{
    SieveRig rig;
    rig.limits.steps = 1000000;
    std::string rule = R"(if body :contains "lottery" { stop; })";
    for (const char *type : {"text/html", "text/plain; charset=koi8-r"}) {
        rig.message =
            std::string("Content-Type: ") + type + "\n\n" + times(2000, "<p>a lot \xd4\xc5\xcb\xd3\xd4</p>\n") + "end";
        EXPECT_EQ(rig.run("require \"body\";" + times(40, rule) + R"(if body :contains "end" { discard; })"),
                  "discard");
        expect_has(rig.run("require \"body\";" + times(1000, rule)), "takes too long");
    }
    expect_has(rig.run(times(5000, R"(if header "a" "b" {})")), "takes too long");
}

TEST(SieveBody, PartsThatAreReadAgainKeepTheirCharset)
{
    SieveRig rig;
    std::string part = "--b\nContent-Type: text/plain; charset=koi8-r\n\n" + std::string(100, '\xc1');
    rig.message = "Content-Type: multipart/mixed; boundary=b\n\n--b\n\n" + std::string(4 * 1024 * 1024 - 100, 'x') +
                  "\n" + times(2100, part + "\n") + part + "\xc2\n--b--\n";
    expect_true(rig, {R"(allof(not body :is "", body :contains "аб"))"});
}

TEST(SieveMime, OptionsTakeTypesAndParametersApart)
{
    SieveRig rig;
    rig.message = nested;
    expect_true(rig,
                {R"(header :mime :type "content-type" "multipart")",
                 R"(header :mime :anychild :subtype "content-type" "pdf")",
                 R"(header :mime :anychild :contenttype "content-type" "application/pdf")",
                 R"(header :mime :anychild :contenttype "content-disposition" "attachment")",
                 R"(header :mime :anychild :subtype "content-disposition" "")", R"(header :mime :type "x-part" "")",
                 R"(header :mime :anychild :param "NAME" "content-type" "résum.pdf")",
                 R"(header :mime :anychild :param "filename" "content-disposition" "ä.exe")",
                 R"(header :mime :anychild :param ["empty", "none"] :count "eq" "content-disposition" "1")",
                 R"(address :mime :anychild :domain "from" "example.net")",
                 R"(exists :mime :anychild ["from", "content-disposition"])"});
    expect_false(rig, {R"(header :mime :subtype "content-type" "pdf")", R"(exists :mime "from")",
                       R"(header :mime :param "name" :contains "content-type" "")"});
    expect_refused(R"(if header :anychild "a" "" {})", "mime");
}

TEST(SieveMime, LoopsWalkDepthFirstAndInnerOnesOnlyInside)
{
    SieveRig rig;
    rig.message = nested;
    auto seen = [&](const std::string &commands) { return rig.value_after(commands, "${seen}"); };
    std::string loop = std::string("foreverypart {") + walk + "}";
    EXPECT_EQ(seen(loop + walk), " top choice plain html pdf attached inner top");
    EXPECT_EQ(seen(R"(foreverypart { if header :mime "x-part" "choice" {)" + loop + walk + "}}"), " plain html choice");
    EXPECT_EQ(seen(R"(foreverypart { if header :mime :anychild "x-part" "inner" {)" + std::string(walk) + "}}"),
              " top attached inner");
    EXPECT_EQ(seen(R"(foreverypart { if not header "x-part" "top" {)" + std::string(walk) + "}}"), "");
    EXPECT_EQ(seen(std::string(R"(foreverypart :name "o" { foreverypart {)") + walk +
                   R"(if header :mime "x-part" "plain" { break :name "o"; }}})" + walk),
              " choice plain top");
    expect_refused(times(5, "foreverypart {") + times(5, "}"), "nested more than 4 deep");
}

TEST(SieveMime, ExtractedTextIsCutByCharacters)
{
    SieveRig rig;
    rig.message = nested;
    EXPECT_EQ(
        rig.value_after(R"(foreverypart { extracttext :upper :first 4 "t"; set "all" "${all}[${t}]"; })", "${all}")
            .substr(0, 13),
        "[][][GRüß][");
    EXPECT_EQ(rig.value_after(R"(foreverypart { extracttext "t"; if header :mime "x-part" "html" { break; }})", "${t}"),
              "Café noir");
    rig.message = "A: b\n\n" + times(30000, "€");
    EXPECT_EQ(rig.value_after(R"(foreverypart { extracttext "t"; set :length "n" "${t}"; })", "${n}"), "21845");
    expect_refused(R"(extracttext "t";)", "be inside \"foreverypart\"");
}

TEST(SieveMime, HeadersOfPartsAreReadAgainWhenTheyAreTooManyToKeep)
{
    SieveRig rig;
    rig.message = "Content-Type: multipart/mixed; boundary=b\n\n";
    for (int i = 0; i < 100; i++) {
        rig.message += "--b\nX-Pad: " + std::string(50000, 'x') + "\nX-N: " + std::to_string(i) + "\n\n";
    }
    expect_true(rig, {R"(allof(header :mime :anychild "x-n" "99", header :mime :anychild "x-n" "0",
                               header :mime :anychild :count "eq" "x-n" "100"))"});
}

TEST(SieveMime, NoAllocationThatFailsLosesTheMessage)
{
    SieveRig rig;
    rig.message = std::string("Message-ID: <1@a>\nDate: 1 Jan 2020 10:00 +0000\nTo: =?utf-8?q?a?= <a@b>\n") + nested;
    std::string program =
        SieveRig::program_of(SieveRig::require_all() + R"(addheader "A" "ü"; deleteheader "x-part" "top";
        foreverypart { extracttext "t"; }
        if allof(body :contains "noir", header :mime :anychild :param "name" "content-type" "résum.pdf", not duplicate,
                 address "to" "a@b", envelope :domain "to" "example.com", header "a" "ü", date "date" "year" "2020") {
            fileinto "found";
        })");
    for (uint64_t nth = 1;; nth++) {
        mem_fail_nth(nth);
        std::string words = rig.run_programs({program});
        bool fired = mem_fail_fired();
        mem_fail_nth(0);
        if (!fired) {
            EXPECT_EQ(words, "fileinto found");
            break;
        }
        // The rig's own read allocates too.
        bool kept = words.find("too much memory") != std::string::npos && rig.result.n_actions == 1 &&
                    rig.result.actions[0].script == nullptr;
        ASSERT_TRUE(kept || words == "ERR_NOMEM" || words == "fileinto found") << nth << ": " << words;
    }
}

// --- the view itself ---

struct ViewOf {
    std::string header, body;
    uint64_t repeats; // of the body
    size_t piece_bytes;
    uint64_t read_bytes = 0;
    sieve_message message;
    sieve_budget budget = {sieve_limits_default.steps, nullptr, 0};
    struct arena arena;
    sieve_mail *mail = nullptr;

    ViewOf(const std::string &fields, const std::string &text, size_t piece, uint64_t n = 1)
        : header(fields), body(text), repeats(n), piece_bytes(piece)
    {
        message = {slice_make(header.data(), header.size()), body.size() * repeats, true, read, this};
        arena_init(&arena, SIEVE_ARENA_BYTES);
        EXPECT_EQ(sieve_mail_new(&message, &arena, &budget, &mail), OK);
    }
    ~ViewOf()
    {
        sieve_mail_free(&mail);
        arena_fini(&arena);
    }
    static enum err read(void *user, uint64_t offset, struct buf *, struct slice *out)
    {
        ViewOf &v = *static_cast<ViewOf *>(user);
        size_t at = offset % v.body.size();
        *out = slice_sub(slice_make(v.body.data(), v.body.size()), at, at + v.piece_bytes);
        v.read_bytes += out->n;
        return OK;
    }
    // The type, the Content-Type field and both forms of the body of every part.
    std::string everything()
    {
        std::string all;
        sieve_sink sink = {[](sieve_sink *s, struct slice piece) {
                               *static_cast<std::string *>(s->user) += SieveRig::text(piece);
                               return OK;
                           },
                           &all, false};
        msg_outline outline = {};
        EXPECT_EQ(sieve_mail_outline(mail, &outline), OK);
        for (uint32_t i = 0; i < outline.n_parts; i++) {
            const msg_outline_part &p = outline.parts[i];
            sieve_field *field = nullptr;
            EXPECT_EQ(sieve_mail_field(mail, i, slice_str("content-type"), &field), OK);
            all += SieveRig::text(p.type) + (field != nullptr ? SieveRig::text(sieve_field_raw(field)) : "");
            all += std::to_string(p.preamble_bytes) + " " + std::to_string(p.epilogue_bytes) + " " +
                   std::to_string(p.fields_bytes);
            EXPECT_LE(p.preamble_bytes + p.epilogue_bytes, p.part.body_bytes);
            if (p.part.kind == MSG_PART_LEAF) {
                EXPECT_EQ(sieve_mail_decode(mail, &p, SIEVE_BODY_CONTENT, &sink), OK);
                EXPECT_EQ(sieve_mail_decode(mail, &p, SIEVE_BODY_TEXT, &sink), OK);
            }
        }
        return all;
    }
};

TEST(SieveView, FiftyMebibytesAreStreamedInSmallPiecesWithinTheBudget)
{
    ViewOf view("Content-Transfer-Encoding: base64\r\n", times(1024, times(1022, "A") + "\r\n"), 1 << 20, 50);
    msg_outline outline;
    ASSERT_EQ(sieve_mail_outline(view.mail, &outline), OK);
    uint64_t bytes = 0;
    sieve_sink sink = {[](sieve_sink *s, struct slice piece) {
                           *static_cast<uint64_t *>(s->user) += piece.n;
                           return piece.n <= SIEVE_PIECE_BYTES ? OK : ERR_FULL;
                       },
                       &bytes, false};
    EXPECT_EQ(sieve_mail_decode(view.mail, &outline.parts[0], SIEVE_BODY_CONTENT, &sink), OK);
    EXPECT_EQ(bytes, 50u * 1024 * 1022 * 3 / 4);
    EXPECT_LT(view.arena.used_bytes, 4096u);
    EXPECT_GT(view.budget.steps, sieve_limits_default.steps / 2);
}

TEST(SieveView, ALargeBodyWithLittleTextIsDecodedOnce)
{
    ViewOf view("Content-Type: text/html\r\n", "a<img src='" + std::string(1 << 16, 'x') + "'>", 1 << 20, 100);
    msg_outline outline;
    sieve_sink sink = {[](sieve_sink *, struct slice) { return OK; }, nullptr, false};
    ASSERT_EQ(sieve_mail_outline(view.mail, &outline), OK);
    ASSERT_EQ(sieve_mail_decode(view.mail, &outline.parts[0], SIEVE_BODY_TEXT, &sink), OK);
    uint64_t read_bytes = view.read_bytes;
    ASSERT_EQ(sieve_mail_decode(view.mail, &outline.parts[0], SIEVE_BODY_TEXT, &sink), OK);
    EXPECT_EQ(view.read_bytes, read_bytes);
}

TEST(SieveView, ASmallBodyIsDecodedOnce)
{
    ViewOf view("Content-Type: text/html\r\n", "<p>text</p>", 4);
    std::string first = view.everything();
    uint64_t read_bytes = view.read_bytes;
    EXPECT_EQ(view.everything(), first);
    EXPECT_EQ(view.read_bytes, read_bytes);
}

static void mail_files_find(const std::string &folder, std::vector<std::string> *out)
{
    DIR *dir = opendir(folder.c_str());
    for (const dirent *entry; dir != nullptr && (entry = readdir(dir)) != nullptr;) {
        std::string name = entry->d_name;
        if (name.size() > 4 && name.substr(name.size() - 4) == ".eml") {
            out->push_back(folder + "/" + name);
        } else if (name[0] != '.') {
            mail_files_find(folder + "/" + name, out);
        }
    }
    if (dir != nullptr) {
        closedir(dir);
    }
}

static std::string mail_file_read(const std::string &path)
{
    std::string text;
    FILE *file = fopen(path.c_str(), "rb");
    for (int c; (c = getc(file)) != EOF;) {
        text += static_cast<char>(c);
    }
    fclose(file);
    return text;
}

TEST(SieveView, RealMailIsTheSameInAnyPiecesAndFailsNoScript)
{
    std::vector<std::string> paths;
    mail_files_find(PB_TEST_DATA "/mail", &paths);
    ASSERT_GT(paths.size(), 100u);
    std::string program = SieveRig::program_of(SieveRig::require_all() + R"(
        foreverypart {
            extracttext "text";
            if anyof(header :mime :param ["name", "filename"] ["content-type", "content-disposition"] "no such",
                     header :mime :contenttype "content-type" "no such", address :mime ["from", "to", "cc"] "no such",
                     date "received" "std11" "no such") { discard; }
        }
        if anyof(body :content "" :contains "no such thing", duplicate) { discard; }
        if header :matches "subject" "*" { addheader :last "X-Subject" "${1}"; }
        deleteheader "x-subject";)");
    for (const std::string &path : paths) {
        SieveRig rig;
        rig.message = mail_file_read(path);
        ASSERT_EQ(rig.run_programs({program}), "implicit keep") << path;
        EXPECT_EQ(SieveRig::text(rig.result.actions[0].header), rig.header) << path;
        std::string whole = ViewOf(rig.header, rig.body, SIEVE_PIECE_BYTES).everything();
        for (size_t piece_bytes : {1, 61}) {
            EXPECT_TRUE(ViewOf(rig.header, rig.body, piece_bytes).everything() == whole) << path << " " << piece_bytes;
        }
    }
}
