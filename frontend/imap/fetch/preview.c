#include "frontend/imap/content/imap_fetch_item.h"

/* "PREVIEW" [SP "(" preview-mod *(SP preview-mod) ")"]. Other words in parentheses are modifiers of the command, as in
 * "FETCH 1 PREVIEW (CHANGEDSINCE 7)". LAZY changes nothing: a preview never takes long. */
static bool preview_parse(struct imap_cursor *c, struct imap_fetch_arg *arg)
{
    (void)arg;
    const uint8_t *name_end = c->p;
    if (!imap_take_sp(c) || !imap_take_open(c) || !imap_take_word(c, "LAZY")) {
        c->p = name_end;
        return true;
    }
    while (imap_take_sp(c)) {
        if (!imap_take_word(c, "LAZY")) {
            return imap_parse_fail(c, "Unknown PREVIEW modifier");
        }
    }
    return imap_parse_close(c);
}

static void preview_format(struct imap_fetch_run *run, const struct imap_fetch_arg *arg, const struct imap_row *row)
{
    (void)arg;
    imap_out_str(run->out, "PREVIEW ");
    imap_out_string(run->out, row->preview);
}

IMAP_FETCH_ITEM(preview) = {
    .name = "PREVIEW",
    .capability = "PREVIEW", /* RFC 8970 */
    .columns = FETCH_COL_PREVIEW,
    .parse = preview_parse,
    .format = preview_format,
};
