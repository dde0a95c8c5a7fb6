/* Lists of addresses as people save them: one on each line, a column of a table, a mail program's "Name <address>", or
 * a Postfix table, whose right side is passed over. */
#include "deploy/admin/account_files/reader.h"
#include "proto/message/mail_address.h"
#include "storage/directory/relayed.h"

/* --- items --- */

/* "*@example.test", "*.example.test" and ".example.test" are other programs' ways to name a domain. */
static const char *sender_complete(struct import_set *s, struct slice text)
{
    if (slice_istarts_with(text, "*@") || slice_istarts_with(text, "*.")) {
        text = slice_sub(text, 1, text.n);
    }
    if (mail_address_has_at(text)) {
        return arena_slice_str(&s->scratch, text);
    }
    text = slice_sub(text, slice_istarts_with(text, "."), text.n);
    return arena_printf(&s->scratch, "@%.*s", (int)text.n, (const char *)text.p);
}

/* The local part is not folded as the directory's names are, since it is another server's. */
enum err import_item_sender(struct import_set *s, uint32_t line, struct slice text, const char **out)
{
    const char *whole = sender_complete(s, text);
    const char *folded;
    TRY_ALLOC(whole);
    if (!mail_address_has_at(text) && strspn(whole + 1, "0123456789./") == strlen(whole + 1)) {
        return import_bad(s, line, "%s is an IP address, but the list may contain only mail addresses and domains",
                          import_shown(s, text));
    }
    if (!mail_address_has_at(text) && slice_find(text, '.') == text.n) {
        return import_bad(s, line, "%s is neither an address nor a domain", import_shown(s, text));
    }
    TRY(import_address(s, &(struct import_row){.line = line}, slice_str(whole), &folded));
    size_t local = mail_address_split_str(whole).local.n;
    if (memchr(whole, '*', local) != NULL) {
        return import_bad(s, line, "%s is a pattern, but the list may contain only addresses and domains",
                          import_shown(s, text));
    }
    char *made = arena_printf(&s->scratch, "%.*s@%s", (int)local, whole, mail_address_domain(folded));
    TRY_ALLOC(made);
    for (size_t i = 0; i < local; i++) {
        made[i] = (char)ascii_lower((uint8_t)made[i]);
    }
    *out = made;
    return OK;
}

enum err import_item_relayed(struct import_set *s, uint32_t line, struct slice text, const char **out)
{
    TRY(import_address(s, &(struct import_row){.line = line}, text, out));
    if (!dir_relayed_safe(mail_address_split_str(*out).local)) {
        return import_bad(s, line, "%s is never relayed, because the next server could route such an address elsewhere",
                          import_shown(s, text));
    }
    return OK;
}

enum err import_list_add(struct import_set *s, import_item_kind kind, uint32_t line, struct slice text,
                         struct import_list *io)
{
    const char *item = NULL;
    enum err e = kind(s, line, text, &item);
    if (e != OK) {
        return import_go_on(e);
    }
    return import_text_append(s, item, &io->items, &io->n);
}

/* --- files --- */

struct list_reader {
    struct import_set *set;
    import_item_kind kind;
    struct import_list *list;
    struct import_lines lines;
};

/* Takes what stands before the next of these characters. Empty: there is nothing left. */
static struct slice part_take(struct slice *io_text, const char *separators)
{
    struct slice part = {.n = 0};
    while (part.n == 0 && io_text->n > 0) {
        size_t n = import_find_any(*io_text, separators);
        part = import_trim(slice_sub(*io_text, 0, n));
        *io_text = slice_sub(*io_text, n + 1, io_text->n);
    }
    return part;
}

/* Without quotes, brackets, and the "smtp:" of Active Directory. Empty: there is none. */
static struct slice word_take(struct slice *io_text)
{
    struct slice word = part_take(io_text, " \t\"<>");
    if (word.n > 2 && word.p[0] == '\'' && word.p[word.n - 1] == '\'') {
        word = slice_sub(word, 1, word.n - 1);
    }
    if (slice_istarts_with(word, "smtp:") || slice_istarts_with(word, "mailto:")) {
        return slice_sub(word, slice_find(word, ':') + 1, word.n);
    }
    return word;
}

/* Words before the addresses are a name, and words behind them a remark. */
static enum err cell_read(struct list_reader *r, struct slice cell)
{
    bool found = false;
    size_t bracket = slice_find(cell, '<');
    if (bracket < cell.n) {
        cell = slice_sub(cell, bracket, cell.n);
    }
    for (struct slice word = word_take(&cell); word.n > 0 && (mail_address_has_at(word) || !found);
         word = word_take(&cell)) {
        found = mail_address_has_at(word);
        if (found) {
            TRY(import_list_add(r->set, r->kind, r->lines.number, word, r->list));
        }
    }
    return OK;
}

/* In a line without any address, the first word of each cell is a domain or a name. */
static enum err line_read(struct list_reader *r, struct slice line)
{
    bool addresses = mail_address_has_at(line);
    for (struct slice cell = part_take(&line, ",;"); cell.n > 0; cell = part_take(&line, ",;")) {
        if (addresses) {
            TRY(cell_read(r, cell));
        } else {
            TRY(import_list_add(r->set, r->kind, r->lines.number, word_take(&cell), r->list));
        }
    }
    return OK;
}

static struct slice without_comment(struct slice line)
{
    for (size_t i = 0; i < line.n; i++) {
        if (line.p[i] == '#' && (i == 0 || line.p[i - 1] <= ' ')) {
            return import_trim(slice_sub(line, 0, i));
        }
    }
    return import_trim(line);
}

enum err import_list_read(struct import_set *s, import_item_kind kind, struct buf *io_file, struct import_list *io)
{
    struct slice line;
    enum err e = import_text_decode(s, io_file);
    if (e != OK) {
        return import_go_on(e);
    }
    struct list_reader r = {.set = s, .kind = kind, .list = io, .lines.rest = buf_slice(io_file)};
    for (bool first = true; import_line_take(&r.lines, &line); first = first && line.n == 0) {
        arena_reset(&s->scratch);
        line = without_comment(line);
        if (first && line.n > 0 && import_find_any(line, "@.") == line.n && mail_address_has_at(r.lines.rest)) {
            TRY(import_note(s, r.lines.number, "%s is treated as a heading, and is not added to the list",
                            import_shown(s, line)));
        } else {
            TRY(line_read(&r, line));
        }
    }
    return OK;
}
