#include "frontend/imap/content/imap_binary.h"
#include "frontend/imap/content/imap_section.h"

static bool binary_peek_parse(struct imap_cursor *c, struct imap_fetch_arg *arg)
{
    return imap_parse_section_binary(c, arg, "BINARY");
}

IMAP_FETCH_ITEM(binary_peek) = {
    .name = "BINARY.PEEK",
    .parse = binary_peek_parse,
    .answers = imap_binary_answers,
    .format = imap_binary_format,
};
