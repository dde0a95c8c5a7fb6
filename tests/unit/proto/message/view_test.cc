// The text that SEARCH and Sieve see, and the form in which they compare it.
extern "C" {
#include "proto/message/view.h"
}

#include <random>

extern "C" {
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/message/canon.h"
#include "proto/message/normal.h"
#include "proto/message/utf8.h"
}

#include "tests/unit/proto/message/parse.h"

namespace
{

using Rows = std::vector<std::pair<std::string, std::string>>;

enum err show(msg_view_kind kind, const std::string &body, size_t split, size_t piece, struct buf *out)
{
    SCOPED(msg_view_close) msg_view view = {};
    TRY(msg_view_open(&view, kind, MSG_ENC_8BIT, "utf-8"));
    TRY(msg_view_feed(&view, slice_sub(to_slice(body), 0, split), out));
    for (size_t at = split; at < body.size(); at += piece) {
        TRY(msg_view_feed(&view, slice_sub(to_slice(body), at, at + piece), out));
    }
    return msg_view_finish(&view, out);
}

void expect_shown(msg_view_kind kind, const Rows &rows)
{
    for (const auto &[body, text] : rows) {
        for (size_t split = 0; split <= body.size(); split++) {
            Buf out;
            ASSERT_EQ(OK, show(kind, body, split, split == 0 ? 1 : body.size(), &out.b));
            ASSERT_EQ(text, out.str()) << body << " at " << split;
        }
    }
}

TEST(View, HtmlBecomesTheTextThatIsShown)
{
    expect_shown(MSG_VIEW_HTML,
                 {{"<!DOCTYPE html><HTML><body>\r\n two\r\n  <i>wo</i>r<wbr>ds </body>", "two words"},
                  {"<p>a</p> <P>b<br/>c<table><tr><td>d<td>e<figcaption>f<h>g", "a\r\nb\r\nc\r\nd e\r\nfg"},
                  {"a<style type='x'>p>b{}</b></STYLE >b<script>1<2<</script>c<style/>d", "abcd"},
                  {"a<!-- <b> -- > --->b<!-->c<!-- --!-> --!>d", "abcd"},
                  {"<a href = \"x>y\" title='>' it's>link</a>", "link"},
                  {"1 < 2 <3 &", "1 < 2 <3 &"},
                  {"<" + std::string(40, 'a') + "><", "<"}});
}

TEST(View, ReferencesAreReadAsBrowsersReadThem)
{
    expect_shown(MSG_VIEW_HTML,
                 {{"&lt;b&gt; &amp;amp; &euro;&AElig;&zwnj;&#65;&#x1F600;&#150;&#0;&#99999999999;&#xd800;",
                   "<b> &amp; €Æ\u200cA😀–\ufffd\ufffd\ufffd"},
                  {"a&nbsp;&#32;b&shy;c &unknown; AT&T &#; &#xg; &;", "a bc &unknown; AT&T &#; &#xg; &;"},
                  {"&lstrok;&Zcaron;&commat;&fjlig;&Afr;&CounterClockwiseContourIntegral;", "łŽ@fj𝔄∳"},
                  {"&copy2026 &notit; &notin; &euro &uumlber &#252ber &#XFC", "©2026 ¬it; ∉ &euro über über ü"},
                  {"&#" + std::string(40, '0') + "65;&amp" + std::string(40, 'a'), "A&" + std::string(40, 'a')}});
}

TEST(View, FlowedLinesAreJoined)
{
    expect_shown(MSG_VIEW_FLOWED, {{"a \r\nb\r\n c \nd ", "a b\r\nc d "},
                                   {">> a \r\n>> b \r\n> c\r\n>", ">> a b \r\n> c\r\n>"},
                                   {"-- \r\nAnn \r\n\r\n", "-- \r\nAnn \r\n"},
                                   {"a \r\r\n\r \r\nb\r", "a \r\r\n\r b\r"}});
    expect_shown(MSG_VIEW_FLOWED_DELSP, {{"> 日本 \r\n> 語  \r\n>x\r\n", "> 日本語 x\r\n"}});
}

TEST(View, TheKindOfAPartIsTheSameByItsRecordAndByItsType)
{
    const std::pair<std::string, msg_view_kind> rows[] = {
        {"text/plain", MSG_VIEW_PLAIN},
        {"broken", MSG_VIEW_PLAIN},
        {"Text/HTML; format=flowed", MSG_VIEW_HTML},
        {"application/XHTML+xml", MSG_VIEW_HTML},
        {"text/plain; Format=\"Flowed\"", MSG_VIEW_FLOWED},
        {"text/plain; delsp=Yes;\r\n format=flowed", MSG_VIEW_FLOWED_DELSP},
        {"text/plain; delsp=yes", MSG_VIEW_PLAIN},
        {"message/Delivery-Status", MSG_VIEW_PLAIN},
        {"message (a) / global-headers", MSG_VIEW_PLAIN},
        {"message/partial", MSG_VIEW_NONE},
        {"image/png", MSG_VIEW_NONE},
    };
    for (const auto &[type, kind] : rows) {
        Record record(parse("Content-Type: " + type + "\r\n\r\nx"));
        msg_part part = record.part(0);
        msg_view_kind hinted = kind;
        EXPECT_EQ(kind, msg_view_kind_of(part.is_text, to_slice(type))) << type;
        bool told = msg_view_kind_by_hints(msg_view_hints_of(&record.r), &part, &hinted);
        EXPECT_EQ(kind, hinted) << type;
        EXPECT_TRUE(told || kind != MSG_VIEW_NONE) << "the header of an attachment is not read: " << type;
    }
}

TEST(View, AnAllocationThatFailsIsAnError)
{
    for (msg_view_kind kind : {MSG_VIEW_HTML, MSG_VIEW_FLOWED}) {
        bool fired = true;
        for (uint64_t nth = 1; fired; nth++) {
            Buf out;
            mem_fail_nth(nth);
            enum err e = show(kind, "> <p>a \r\n> &uuml;", 3, 4, &out.b);
            fired = mem_fail_fired();
            mem_fail_nth(0);
            EXPECT_EQ(fired ? ERR_NOMEM : OK, e) << nth;
        }
    }
}

std::string canonical(const std::vector<std::string> &pieces)
{
    Buf out;
    msg_canon canon = {};
    for (const std::string &piece : pieces) {
        EXPECT_EQ(OK, msg_canon_feed(&canon, to_slice(piece), &out.b));
    }
    EXPECT_EQ(OK, msg_canon_finish(&canon, slice_str(""), &out.b));
    return out.str();
}

TEST(Canon, BlanksAreOneSpaceAtEveryPlaceOfALongText)
{
    for (const char *gap : {" ", "  ", "\t", " \r\n ", "\u00a0", "\u3000\u200b \u2028"}) {
        for (size_t at = 0; at < 40; at++) {
            std::string before(at, 'a');
            std::string behind = "b c\x01\xff" + std::string(40 - at, 'd');
            ASSERT_EQ(before + " " + behind, canonical({before + gap + behind})) << at;
            ASSERT_EQ(before + " " + behind, canonical({before + gap, gap + behind})) << at;
        }
    }
    EXPECT_EQ("abc", canonical({"\ufeffa\u00adb\u200dc"}));
}

TEST(Canon, AccentsAreThoseOfNfcInAnyPieces)
{
    const char *const letters[] = {"e",  "ê",      "ẹ", "\u212b", "か",     "\u1112\u1161",
                                   "한", "\u0958", "ก", "😀",      "\uf900", "ש"};
    const char *const marks[] = {"\u0301", "\u0302", "\u0323", "\u3099", "\u11ab", "\u0e38", "\u0e48", "\u05b8"};
    std::mt19937 random(1);
    for (int i = 0; i < 2000; i++) {
        std::vector<std::string> pieces;
        std::string text;
        for (int letter = 0; letter < 4; letter++) {
            pieces.emplace_back(letters[random() % std::size(letters)]);
            for (unsigned n = random() % 3; n > 0; n--) {
                pieces.emplace_back(marks[random() % std::size(marks)]);
            }
        }
        for (const std::string &piece : pieces) {
            text += piece;
        }
        SCOPED_ARENA(arena, 1 << 16);
        struct slice nfc;
        ASSERT_EQ(OK, normal_stable(&arena, to_slice(text), NORMAL_NFC, &nfc));
        ASSERT_EQ(std::string(reinterpret_cast<const char *>(nfc.p), nfc.n), canonical({text})) << text;
        ASSERT_EQ(canonical({text}), canonical(pieces)) << text;
    }
}

TEST(Canon, EachCharacterIsTheSameInAShortTextAndInALongOne)
{
    const std::string words(20, 'x');
    for (uint32_t c = 0; c < 0x10000; c++) {
        uint8_t octets[4];
        std::string text = "e" + to_string(slice_make(octets, utf8_put(octets, c)));
        ASSERT_EQ(canonical({text}) + words, canonical({text + words})) << c;
    }
}

TEST(Canon, AHeapOfAccentsIsKept)
{
    std::vector<std::string> pieces(1000, "\u0301");
    pieces[0] = "e";
    EXPECT_EQ(2 * 999u, canonical(pieces).size());
}

} // namespace
