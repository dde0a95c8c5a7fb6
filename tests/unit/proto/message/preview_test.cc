extern "C" {
#include "proto/message/preview.h"
}

#include "tests/unit/proto/message/parse.h"

namespace
{

struct Source {
    std::string message;
    size_t read_bytes = 0;

    std::string preview()
    {
        Record record(parse(message));
        msg_preview p = {};
        EXPECT_EQ(OK, msg_preview_make(&record.r, read, this, &p));
        return to_string(slice_make(p.utf8, p.bytes));
    }
    static err read(void *ctx, uint32_t offset, uint32_t bytes, buf *out)
    {
        Source *s = static_cast<Source *>(ctx);
        s->read_bytes += bytes;
        return buf_append_slice(out, slice_sub(to_slice(s->message), offset, offset + bytes));
    }
};

std::string preview(const std::string &message)
{
    return Source{crlf(message)}.preview();
}

std::string multipart(const std::vector<std::string> &parts)
{
    std::string message = "Content-Type: multipart/mixed; boundary=b\n\npreamble";
    for (const std::string &part : parts) {
        message += "\n--b\n" + part;
    }
    return message + "\n--b--\n";
}

const std::string UTF8 = "Content-Type: text/plain; charset=utf-8\n\n";
const std::string HTML = "Content-Type: text/html\n\n";

TEST(Preview, BlanksAndControlsBecomeOneSpace)
{
    EXPECT_EQ("a b c d e", preview(UTF8 + "\ufeff \n a \t b\n\nc\u00a0\u2028d\x1b" + std::string(1, '\0') + "e \n"));
    EXPECT_EQ("a b\u200cc", preview(UTF8 + "a " + times(300, "\u200c\u00a0\u034f") + "b\u200cc"));
}

TEST(Preview, EncodingsAndMarkupAreUndone)
{
    EXPECT_EQ("Grüße", preview("Content-Type: text/plain; charset=iso-8859-1\n"
                               "Content-Transfer-Encoding: quoted-printable\n\nGr=FC=\n=DFe"));
    EXPECT_EQ("hi", preview("Content-Transfer-Encoding: base64\n\naGk"));
    EXPECT_EQ("a & b €", preview(HTML + "<style>p {}</style><script>x</script><p>a &amp;<br>b</p>&euro;"));
}

TEST(Preview, ItHas200WholeCharacters)
{
    EXPECT_EQ(times(200, "😀"), preview(UTF8 + times(201, "😀")));
    for (size_t blanks = 2040; blanks < 2050; blanks++) { /* a step ends within a character */
        EXPECT_EQ(times(200, "€"), preview(UTF8 + std::string(blanks, ' ') + times(300, "€")));
    }
}

TEST(Preview, QuotedLinesCountOnlyWhenThereAreNoOthers)
{
    EXPECT_EQ("Ann: yes > no", preview("\nAnn:\n> really?\n>> well\nyes > no\n"));
    EXPECT_EQ(">really? so", preview("\n> really?\n> so\n\n"));
    EXPECT_EQ(">" + std::string(199, 'x'), preview("\n>" + std::string(300, 'x')));
}

TEST(Preview, ABlockquoteCountsAsQuotedLines)
{
    const std::string quote = "<BLOCKQUOTE type=cite>a<br>b<blockquote>c</blockquote>d</blockquote>";
    EXPECT_EQ("yes no", preview(HTML + "</blockquote>yes" + quote + "no"));
    EXPECT_EQ(">a b c d", preview(HTML + quote));
}

TEST(Preview, TheFirstTextWithWordsCounts)
{
    const std::string image = "Content-Type: image/png\n\nPNG";
    const std::string attached = "Content-Type: message/rfc822\n\nSubject: inner\n\ninner text";
    EXPECT_EQ("plain", preview(multipart({image, "\nplain", HTML + "html"})));
    EXPECT_EQ("html", preview(multipart({attached, "\n \n", HTML + "html"})));
    EXPECT_EQ("", preview(multipart({image, attached, "Content-Transfer-Encoding: x-uuencode\n\nbegin"})));
    EXPECT_EQ("", preview("Subject: no body\n"));
}

TEST(Preview, TextsForProgramsAndAttachmentsDoNotCount)
{
    for (const std::string fields : {"Content-Type: text/calendar; method=REPLY", "Content-Type: TEXT/vCard",
                                     "Content-Type: text/x-amp-html", "Content-Type: text/rfc822-headers",
                                     "Content-Type: text/plain; name=log.txt", "Content-Disposition: attachment",
                                     "Content-Type: text/html\nContent-Disposition:\n ATTACHMENT; filename=a"}) {
        const std::string part = fields + "\n\nsource";
        EXPECT_EQ("", preview(part)) << fields;
        EXPECT_EQ("", preview(multipart({"\n", part}))) << fields;
        EXPECT_EQ("words", preview(multipart({part, HTML + "words"}))) << fields;
    }
    EXPECT_EQ("shown", preview(multipart({"Content-Disposition: inline; filename=a.txt\n\nshown"})));
}

TEST(Preview, WhatNoReaderSeesIsLeftOut)
{
    EXPECT_EQ("words", preview(HTML + "<head><TITLE>Template 7</TITLE></head>words"));
    EXPECT_EQ("a b",
              preview(HTML + "<xml><o:Dpi>96</o:Dpi></xml>a<svg/> <SVG><desc>c</desc></svg><template>d</template>b"));
    EXPECT_EQ("words", preview("\n <!DOCTYPE html><style>" + times(900, "p {}\n") + "</style>words"));
    EXPECT_EQ("a b", preview(UTF8 + "\ufffc a" + times(300, "\u2800\u3164") + "b"));
    EXPECT_EQ("", preview("\n-----BEGIN PGP MESSAGE-----\n\nhQEMA\n"));
}

TEST(Preview, LongUrlsAreCut)
{
    const std::string url = "https://" + std::string(60, 'a');
    const std::string tracked = url + std::string(3000, 'b');
    EXPECT_EQ(url + " words", preview("\n" + url + " words"));
    EXPECT_EQ("(" + url + "…)or " + url + "… words", preview("\n(" + tracked + ")or " + tracked + "\nwords"));
    EXPECT_EQ(url + "…言葉", preview(UTF8 + tracked + "言葉"));
}

TEST(Preview, OnlyTheStartOfATextIsRead)
{
    Source usual{crlf(multipart({"Content-Type: image/png\n\n" + times(9000, "PNG\n"), "\n" + times(9000, "word\n")}))};
    EXPECT_EQ(times(39, "word ") + "word", usual.preview());
    EXPECT_LE(usual.read_bytes, 2048u);
    EXPECT_EQ("late", preview(HTML + "<img src='data:," + times(50000, "AAAA\n") + "'>late"));
    EXPECT_EQ("", preview(multipart({times(40, "\n \n--b\n") + "\nlate"})));
    Source endless{crlf(HTML + "<style>" + times(100000, "p {}\n") + "</style>late")};
    EXPECT_EQ("", endless.preview());
    EXPECT_EQ(MSG_PREVIEW_READ_BYTES_MAX, endless.read_bytes);
}

} // namespace
