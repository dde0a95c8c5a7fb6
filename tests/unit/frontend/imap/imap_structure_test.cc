extern "C" {
#include "frontend/imap/content/imap_structure.h"
#include "proto/message/message.h"
}

#include "tests/unit/frontend/imap/imap_fixture.h"

namespace
{

std::string record_of(const std::string &mail, bool rev1)
{
    msg_limits limits = msg_limits_default;
    limits.rev1 = rev1;
    msg_parser *p = nullptr;
    buf out;
    buf_init(&out, 1 << 20);
    EXPECT_EQ(OK, msg_parser_new(&limits, &p));
    EXPECT_EQ(OK, msg_parser_feed(p, S(mail)));
    EXPECT_EQ(OK, msg_parser_finish(p, &out));
    msg_parser_free(p);
    std::string bytes = str(buf_slice(&out));
    buf_fini(&out);
    return bytes;
}

std::string written(slice text)
{
    Out out;
    Text exact(str(text));
    imap_structure_write(&out.out, exact.get());
    return out.take();
}

} // namespace

/* The structure that is written from a stored record equals the one that the parser makes for IMAP4rev1. */
TEST(ImapStructure, MessageGlobalIsToldWithoutWhatIsInIt)
{
    const std::string head = "Content-Type: multipart/mixed; boundary=b\n\n--b\n";
    const std::string global = "Content-Type: Message/GLOBAL; name=x\nContent-Disposition: inline\n\n";
    const std::string rfc822 = "Content-Type: message/rfc822\n\n";
    for (const std::string &mail :
         {std::string("\n\nplain"), global + "Subject: a\n\nx",
          head + "\ntext\n--b\n" + global + "Subject: a\n\nx\n--b--",
          head + rfc822 + global + "From: a@b\n\nx\n--b\n" + global + rfc822 + "\nx\n--b\n" + rfc822 +
              "Subject: y\n\nx",
          /* Neither a parameter nor a text in a literal is a part. */
          head + "Content-Type: text/x; message=global; a=\"\xc3\xa4 (\\\"message\\\" \\\"global\\\" (\"\n\nx\n--b\n" +
              global + "Subject: \xc3\xa4 \"global\" ((\"\n\nx",
          head + "Content-Type: message/x; \"global\"=\"global\"\nContent-Description: \"global\"\n\nx"}) {
        std::string full = record_of(mail, false);
        std::string rev1 = record_of(mail, true);
        msg_record f;
        msg_record r;
        ASSERT_EQ(OK, msg_record_decode(S(full), &f));
        ASSERT_EQ(OK, msg_record_decode(S(rev1), &r));
        EXPECT_EQ(str(r.body), written(f.body)) << mail;
        EXPECT_EQ(str(r.bodystructure), written(f.bodystructure)) << mail;
    }
}

/* Structures come from disk. Damaged ones are passed on, and never read past their end. */
TEST(ImapStructure, DamagedTextIsPassedAsItIs)
{
    const std::string text = "((\"message\" \"global\" NIL NIL NIL \"7bit\" 1 (NIL {2}\r\nab) (\"a\" \"b\") 2 NIL)";
    for (size_t n = 0; n <= text.size(); n++) {
        std::string got = written(S(text.substr(0, n)));
        EXPECT_LE(got.size(), n);
    }
    EXPECT_EQ("{99999999999}", written(S("{99999999999}")));
}
