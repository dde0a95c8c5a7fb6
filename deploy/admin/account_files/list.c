/* Lists of addresses as people save them: one on each line, a column of a table, a mail program's "Name <address>", or
 * a Postfix table. A line whose action contradicts the purpose of the list is refused. */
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
        return import_bad(s, line,
                          CODED("list.ip_address value",
                                "%s is an IP address, but the list may contain only mail addresses and domains"),
                          import_shown(s, text));
    }
    if (!mail_address_has_at(text) && slice_find(text, '.') == text.n) {
        return import_bad(s, line, CODED("list.bad_item value", "%s is neither an address nor a domain"),
                          import_shown(s, text));
    }
    TRY(import_address(s, &(struct import_row){.line = line}, slice_str(whole), &folded));
    size_t local = mail_address_split_str(whole).local.n;
    if (memchr(whole, '*', local) != NULL) {
        return import_bad(
            s, line,
            CODED("list.pattern value", "%s is a pattern, but the list may contain only addresses and domains"),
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
        return import_bad(s, line,
                          CODED("list.never_relayed value",
                                "%s is never relayed, because the next server could route such an address elsewhere"),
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
    bool has_actions;      /* Some line has had an action, so the file is an access table. */
    bool after_action;     /* The previous line had an action, whose text may continue on an indented line. */
    uint32_t unknown_line; /* The first line whose key is followed by a word that is no known action, or 0. */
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

/* --- actions --- */

enum list_action { LIST_NO_ACTION, LIST_ACCEPTS, LIST_REJECTS, LIST_OTHER_ACTION };

/* The words with which Postfix, Sendmail, SpamAssassin and exported tables accept or reject an address. */
static enum list_action verdict_of(struct slice word)
{
    if (slice_iamong(word, "OK PERMIT RELAY ACCEPT ALLOW ALLOWED WHITELIST whitelist_from whitelist_auth "
                           "welcomelist_from welcomelist_auth ")) {
        return LIST_ACCEPTS;
    }
    if (slice_iamong(word, "REJECT DISCARD DENY BLOCK BLOCKED BLACKLIST blacklist_from blocklist_from ")) {
        return LIST_REJECTS;
    }
    return LIST_NO_ACTION;
}

/* The first word on the right side of a line of access(5). Restrictions and their classes have underscores. Sendmail
 * quotes a reply, and separates an action from its text with a colon. */
static enum list_action action_of(struct slice word)
{
    uint64_t code = 0;
    if (mail_address_has_at(word)) {
        return LIST_NO_ACTION;
    }
    const bool has_text = slice_find(word, ':') < word.n;
    word = part_take(&word, "\":");
    if (has_text && slice_ieq_str(word, "ERROR")) {
        return LIST_REJECTS;
    }
    if (verdict_of(word) != LIST_NO_ACTION) {
        return verdict_of(word);
    }
    if (word.n == 3 && slice_u64(word, &code) == OK && code >= 400 && code < 600) {
        return code >= 500 ? LIST_REJECTS : LIST_OTHER_ACTION;
    }
    if (slice_iamong(word, "DUNNO DEFER HOLD QUARANTINE FILTER REDIRECT BCC PREPEND WARN INFO SKIP ") ||
        slice_find(word, '_') < word.n) {
        return LIST_OTHER_ACTION;
    }
    return LIST_NO_ACTION;
}

/* Refuses the line unless the action means what the list means. Entries can be removed whatever their action is. */
static enum err action_check(struct list_reader *r, enum list_action action, struct slice word)
{
    const bool accepts = r->set->options.allows_senders || r->kind == import_item_relayed;
    if (r->set->options.stored || action == LIST_NO_ACTION || action == (accepts ? LIST_ACCEPTS : LIST_REJECTS)) {
        return OK;
    }
    if (action == LIST_OTHER_ACTION || r->kind == import_item_relayed) {
        return import_bad(
            r->set, r->lines.number,
            CODED("list.unknown_word word", "the line says %s, which this list cannot express; remove the line"),
            import_shown(r->set, word));
    }
    return import_bad(
        r->set, r->lines.number,
        CODED("list.opposite word command",
              "the line says %s, which is the opposite of this command; move the line to a file for `sender %s`"),
        import_shown(r->set, word), accepts ? "block" : "allow");
}

/* Checks a line without a Postfix action for a verdict in a cell of its own, or before the address. */
static enum err verdicts_check(struct list_reader *r, struct slice line)
{
    struct slice words = line;
    const struct slice first = word_take(&words);
    if (words.n > 0 && slice_find(line, '<') == line.n) {
        TRY(action_check(r, verdict_of(first), first));
    }
    for (struct slice cell = part_take(&line, ",;\t\""); cell.n > 0; cell = part_take(&line, ",;\t\"")) {
        TRY(action_check(r, verdict_of(cell), cell));
    }
    return OK;
}

/* Reads a line of a Postfix table, or else any other line. The text behind an action is never an entry. */
static enum err entry_line_read(struct list_reader *r, struct slice line, bool indented)
{
    struct slice rest = line;
    const struct slice key = part_take(&rest, " \t");
    const struct slice word = part_take(&rest, " \t,");
    const bool has_key =
        import_find_any(key, ",;\"<") == key.n && (import_find_any(key, "@.") < key.n || !mail_address_has_at(line));
    const enum list_action action = has_key ? action_of(word) : LIST_NO_ACTION;
    if (action == LIST_NO_ACTION && indented && r->after_action) {
        return import_note(
            r->set, r->lines.number,
            CODED("list.continuation", "the line continues the one before it, and is not added to the list"));
    }
    r->after_action = action != LIST_NO_ACTION;
    if (key.p[0] == '!') {
        return import_bad(
            r->set, r->lines.number,
            CODED("list.exception value", "%s is an exception, which this list cannot contain; remove the line"),
            import_shown(r->set, key));
    }
    if (action != LIST_NO_ACTION) {
        r->has_actions = true;
        TRY(action_check(r, action, word));
        return import_list_add(r->set, r->kind, r->lines.number, key, r->list);
    }
    if (has_key && word.n > 0 && r->unknown_line == 0) {
        r->unknown_line = r->lines.number;
    }
    TRY(verdicts_check(r, line));
    return line_read(r, line);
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

/* A list that was copied from a web page may have no-break spaces between its words. */
static void no_break_spaces_replace(struct buf *io_file)
{
    uint8_t *text = io_file->base;
    for (size_t i = io_file->off; i + 1 < io_file->off + io_file->len; i++) {
        if (text[i] == 0xc2 && text[i + 1] == 0xa0) {
            text[i] = text[i + 1] = ' ';
        }
    }
}

enum err import_list_read(struct import_set *s, import_item_kind kind, struct buf *io_file, struct import_list *io)
{
    struct slice line;
    enum err e = import_text_decode(s, io_file);
    if (e != OK) {
        return import_go_on(e);
    }
    no_break_spaces_replace(io_file);
    struct list_reader r = {.set = s, .kind = kind, .list = io, .lines.rest = buf_slice(io_file)};
    for (bool first = true; import_line_take(&r.lines, &line); first = first && line.n == 0) {
        arena_reset(&s->scratch);
        const bool indented = import_find_any(line, " \t") == 0;
        line = without_comment(line);
        if (first && line.n > 0 && import_find_any(line, "@.") == line.n && mail_address_has_at(r.lines.rest)) {
            TRY(import_note(s, r.lines.number,
                            CODED("list.heading value", "%s is treated as a heading, and is not added to the list"),
                            import_shown(s, line)));
        } else if (line.n > 0) {
            TRY(import_go_on(entry_line_read(&r, line, indented)));
        }
    }
    if (r.has_actions && r.unknown_line != 0 && !s->options.stored) {
        return import_go_on(
            import_bad(s, r.unknown_line,
                       CODED("list.unknown_action",
                             "the file is an access table, but the action of this line is not known; remove "
                             "the line, or put # before a remark")));
    }
    return OK;
}
