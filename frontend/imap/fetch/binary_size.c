#include "frontend/imap/content/imap_binary.h"
#include "frontend/imap/content/imap_section.h"

static bool binary_size_parse(struct imap_cursor *c, struct imap_fetch_arg *arg)
{
    if (!imap_parse_section_binary(c, arg, "BINARY.SIZE")) {
        return false;
    }
    return !arg->section->partial || imap_parse_fail(c, "BINARY.SIZE takes no partial");
}

IMAP_FETCH_ITEM(binary_size) = {
    .name = "BINARY.SIZE",
    .parse = binary_size_parse,
    .answers = imap_binary_answers,
    .format = imap_binary_format_size,
};
