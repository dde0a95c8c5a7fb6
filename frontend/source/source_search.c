#include "frontend/source/source_search.h"

#include "frontend/imap_syntax/imap_parse.h"
#include "frontend/imap_syntax/response_list.h"
#include "frontend/source/source_internal.h"
#include "frontend/source/source_steps.h"
#include "proto/base/calendar.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/list.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/quoted.h"
#include "proto/base/scope.h"

#define TAG "ps"
#define FOLDERS_BYTES_MAX (4 * 1024 * 1024)
#define RESPONSE_MS 60000
#define SEARCH_MS 600000

static enum err folder_examine(struct source_dialogue *d);

static struct source_search_dialogue *search_of(struct source_dialogue *d)
{
    return LIST_ENTRY(d, struct source_search_dialogue, dialogue);
}

/* quoted = DQUOTE *QUOTED-CHAR DQUOTE. ERR_PROTOCOL: no quoted string can have this text. */
static enum err append_quoted(struct buf *out, struct slice text)
{
    if (!source_fits_line(text)) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    return quoted_append(out, text);
}

/* --- one folder --- */

static enum err search_answered(struct source_dialogue *d, struct slice response)
{
    struct source_search_dialogue *s = search_of(d);
    struct slice rest = response;
    const struct slice tag = piece_cut(&rest, ' ');
    const struct slice name = piece_cut(&rest, ' ');
    if (slice_eq_str(tag, "*") && slice_ieq_str(name, "SEARCH")) {
        s->answered = true;
        s->found = s->found || (rest.n > 0 && rest.p[0] >= '1' && rest.p[0] <= '9');
    }
    if (!slice_eq_str(tag, TAG)) {
        return OK;
    }
    if (!s->found && (!s->answered || !slice_ieq_str(name, "OK"))) {
        return source_fail(d, ERR_UNAVAILABLE, "refused SEARCH", response);
    }
    return folder_examine(d);
}

static enum err examine_answered(struct source_dialogue *d, struct slice response)
{
    struct source_search_dialogue *s = search_of(d);
    struct slice rest = response;
    char date[CALENDAR_TEXT_BYTES];
    if (!slice_eq_str(piece_cut(&rest, ' '), TAG)) {
        return OK;
    }
    const bool opened = slice_ieq_str(piece_cut(&rest, ' '), "OK");
    if (!opened && slice_ieq_str(source_code(&rest), "NOPERM")) {
        return folder_examine(d);
    }
    if (!opened) {
        return source_fail(d, ERR_UNAVAILABLE, "refused EXAMINE", response);
    }
    s->answered = false;
    TRY(buf_printf(&d->commands, TAG " UID SEARCH SINCE %s HEADER %s ",
                   calendar_format(s->header->since_s, "%d-%b-%Y", date, sizeof(date)), s->header->field));
    TRY(append_quoted(&d->commands, s->header->value));
    return source_send(d, "", search_answered);
}

static enum err folder_examine(struct source_dialogue *d)
{
    struct source_search_dialogue *s = search_of(d);
    struct slice rest = slice_sub(buf_slice(&s->folders), s->searched, s->folders.len);
    if (s->found || rest.n == 0) {
        d->next = SOURCE_LOGGED_IN;
        return OK;
    }
    const struct slice name = piece_cut(&rest, '\n');
    s->searched += name.n + 1;
    TRY(buf_append_str(&d->commands, TAG " EXAMINE "));
    TRY(buf_append_slice(&d->commands, name));
    return source_send(d, "", examine_answered);
}

/* --- the list of folders --- */

/* A string, or a word such as NIL. */
static bool loose_astring_parse(struct imap_cursor *c, struct slice *out)
{
    if (imap_peek(c) == '"' || imap_peek(c) == '{') {
        return imap_parse_string(c, out);
    }
    const struct slice rest = slice_make(c->p, (size_t)(c->end - c->p));
    *out = slice_sub(rest, 0, slice_find(rest, ' '));
    c->p += out->n;
    return rest.n > 0;
}

/* mailbox-list = "(" [mbx-list-flags] ")" SP (DQUOTE QUOTED-CHAR DQUOTE / nil) SP mailbox */
static enum err folder_keep(struct source_search_dialogue *s, struct slice rest)
{
    SCOPED_ARENA(arena, 4 * SOURCE_RESPONSE_BYTES_MAX);
    struct imap_cursor c;
    struct slice separator;
    struct slice name;
    struct slice flags = piece_cut(&rest, ')');
    flags = slice_sub(flags, 1, flags.n);
    imap_cursor_init(&c, rest, &arena, &imap_limits_default);
    if (!imap_parse_sp(&c) || !loose_astring_parse(&c, &separator) || !imap_parse_sp(&c) ||
        !response_list_name_parse(&c, &name)) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    if (source_has_word(flags, "\\Noselect") || source_has_word(flags, "\\NonExistent") ||
        slice_ieq_str(name, "INBOX")) {
        return OK;
    }
    TRY(append_quoted(&s->folders, name));
    return buf_append_u8(&s->folders, '\n');
}

static enum err list_answered(struct source_dialogue *d, struct slice response)
{
    struct slice rest = response;
    const struct slice tag = piece_cut(&rest, ' ');
    const struct slice name = piece_cut(&rest, ' ');
    if (slice_eq_str(tag, TAG) && slice_ieq_str(name, "OK")) {
        return folder_examine(d);
    }
    if (slice_eq_str(tag, TAG)) {
        return source_fail(d, ERR_UNAVAILABLE, "refused LIST", response);
    }
    if (!slice_ieq_str(name, "LIST")) {
        return OK;
    }
    enum err e = folder_keep(search_of(d), rest);
    if (e != OK) {
        return source_fail(d, e, "listed a folder that cannot be searched", response);
    }
    return OK;
}

/* INBOX comes first, so that a message which the user files meanwhile is seen in one place or the other. */
enum err source_search_begin(struct source_search_dialogue *d, const struct header_search *header, struct buf *why)
{
    static const struct source_protocol protocol = {.name = "IMAP", .syntax = RESPONSE_IMAP};
    static const struct source_login login = {.protocol = &protocol};
    *d = (struct source_search_dialogue){.header = header};
    source_dialogue_init(&d->dialogue, NULL, &login, false, NULL, why);
    buf_init(&d->folders, FOLDERS_BYTES_MAX);
    TRY(buf_append_str(&d->folders, "INBOX\n"));
    return source_send(&d->dialogue, TAG " LIST \"\" \"*\"", list_answered);
}

void source_search_fini(struct source_search_dialogue *d)
{
    source_dialogue_fini(&d->dialogue);
    buf_fini(&d->folders);
}

enum err source_search(struct sources *s, const Pb__Source *source, const char *user,
                       const struct header_search *header, struct dial **io_dial, bool *out_found, struct buf *why)
{
    const struct source_login login = {.protocol = &source_imap, .user = user};
    SCOPED(source_search_fini) struct source_search_dialogue d = {.header = header};
    TRY(source_log_in(s, source, &login, io_dial, NULL, why));
    TRY(source_search_begin(&d, header, why));
    const uint64_t until_ms = clock_mono_ms(clock_system()) + SEARCH_MS;
    while (d.dialogue.next == SOURCE_READ) {
        const uint64_t response_ms = clock_mono_ms(clock_system()) + RESPONSE_MS;
        TRY(source_dialogue_advance(&d.dialogue, *io_dial, u64_min(until_ms, response_ms)));
    }
    *out_found = d.found;
    return OK;
}
