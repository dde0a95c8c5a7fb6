#include "frontend/imap/content/imap_binary.h"
#include "frontend/imap/content/imap_section.h"

static bool binary_parse(struct imap_cursor *c, struct imap_fetch_arg *arg)
{
    arg->sets_seen = true;
    return imap_parse_section_binary(c, arg, "BINARY");
}

IMAP_FETCH_ITEM(binary) = {
    .name = "BINARY",
    .capability = "BINARY", /* RFC 3516 */
    .parse = binary_parse,
    .answers = imap_binary_answers,
    .format = imap_binary_format,
};
