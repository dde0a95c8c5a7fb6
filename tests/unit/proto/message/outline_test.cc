extern "C" {
#include "proto/message/outline.h"
}

#include "tests/unit/proto/message/parse.h"

namespace
{

struct Outline {
    arena memory;
    msg_outline o = {};
    explicit Outline(const std::string &message)
    {
        msg_parser *p = nullptr;
        arena_init(&memory, size_t{1} << 24);
        EXPECT_EQ(OK, msg_outline_parser_new(&p));
        EXPECT_EQ(OK, msg_parser_feed(p, to_slice(message)));
        EXPECT_EQ(OK, msg_outline_finish(p, &memory, &o));
        msg_parser_free(p);
    }
    ~Outline()
    {
        arena_fini(&memory);
    }
};

std::string place_of(const msg_part &p)
{
    std::ostringstream text;
    text << p.parent << " " << p.header_off << " " << p.body_off << " " << p.body_bytes << " " << p.kind << " "
         << p.encoding << " " << p.is_text << p.is_html << " " << p.charset;
    return text.str();
}

} // namespace

TEST(Outline, HasThePartsOfTheRecordOfRealMail)
{
    std::vector<std::string> paths = mail_paths();
    ASSERT_GT(paths.size(), 100u);
    for (const std::string &path : paths) {
        std::string message = read_file(path);
        Record record(parse(message, msg_limits_whole));
        Outline outline(message);
        ASSERT_EQ(record.r.n_parts, outline.o.n_parts) << path;
        for (uint32_t i = 0; i < outline.o.n_parts; i++) {
            EXPECT_EQ(place_of(record.part(i)), place_of(outline.o.parts[i].part)) << path;
        }
    }
}

TEST(Outline, GivesTheRestOfTooManyPartsAsBytes)
{
    std::string message = "Content-Type: multipart/mixed; boundary=b\n\nbefore\n";
    for (int i = 0; i < 11000; i++) {
        message += "--b\n\n";
    }
    Outline outline(message + "--b--\nafter!!");
    const msg_outline_part &top = outline.o.parts[0];
    EXPECT_GT(outline.o.n_parts, 10000u);
    EXPECT_EQ(outline.o.n_parts, top.end);
    EXPECT_EQ(6u, top.preamble_bytes);
    EXPECT_EQ(7u, top.epilogue_bytes);
    EXPECT_EQ("plain", to_string(outline.o.parts[10000].subtype));
    EXPECT_EQ("octet-stream", to_string(outline.o.parts[top.end - 1].subtype));
}
