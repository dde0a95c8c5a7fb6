/* The IMAP stream as a client sends it: framing, then every command's grammar. The input chooses where the stream is
 * cut, and each cut must give the same commands. Also mailbox names in modified UTF-7 and in UTF-8. */
#include <cstdint>
#include <cstdlib>
#include <string>

#include "tests/unit/frontend/imap/search_model.hh"

extern "C" {
#include "frontend/backend/share_name.h"
#include "frontend/imap/append/imap_append_parse.h"
#include "frontend/imap/append/imap_url.h"
#include "frontend/imap/mailboxes/imap_list.h"
#include "frontend/imap/mailboxes/imap_match.h"
#include "frontend/imap/search/imap_search.h"
#include "frontend/imap/session/imap_cmd.h"
#include "frontend/imap_syntax/imap_frame.h"
#include "frontend/imap_syntax/imap_out.h"
#include "frontend/imap_syntax/imap_utf7.h"
}

namespace
{

const size_t LIMIT = 8192;

/* Split into requests that storage accepts, a program finds what it finds as a whole. */
void split_search(Pb__SearchKey *key)
{
    SearchModel model;
    uint64_t found;
    uint64_t modseq;
    if (model.search(key, &found, &modseq) != OK || found != (SearchModel::evaluate(key) & model.existing)) {
        abort();
    }
}

void parse(struct slice text, imap_state state, unsigned enabled = 0)
{
    struct arena arena;
    imap_command cmd;
    arena_init(&arena, 8 << 20);
    imap_parsed got = imap_command_parse(text, state, enabled, (enabled & IMAP_ENABLED_DOTS) != 0 ? "S" : nullptr,
                                         &imap_limits_default, &arena, &cmd);
    if (got != IMAP_PARSED_OK && cmd.reply.text == nullptr) {
        abort(); /* a refusal has a reason */
    }
    if (got == IMAP_PARSED_OK && strcmp(cmd.descriptor->name, "SEARCH") == 0) {
        split_search(static_cast<imap_search *>(cmd.args)->key);
    }
    arena_fini(&arena);
}

/* Gives the commands, one after another; literals that do not fit are refused. */
std::string run(const uint8_t *data, size_t size, size_t piece, bool parse_them)
{
    imap_frame f;
    std::string log;
    imap_frame_init(&f, LIMIT);
    for (size_t at = 0; at < size;) {
        size_t n = size - at < piece ? size - at : piece;
        struct slice in = slice_make(data + at, n);
        size_t taken;
        imap_frame_status status;
        if (imap_frame_feed(&f, in, &taken, &status) != OK) {
            abort();
        }
        at += taken;
        if (status == IMAP_FRAME_LITERAL) {
            if (parse_them) {
                parse(buf_slice(&f.text), IMAP_STATE_SELECTED);
            }
            if (f.literal_bytes <= f.text.limit_bytes - f.text.len) {
                imap_frame_accept(&f);
            } else {
                imap_frame_refuse(&f);
            }
        } else if (status != IMAP_FRAME_MORE) {
            struct slice text = buf_slice(&f.text);
            log += std::to_string(status) + ":" + std::string(reinterpret_cast<const char *>(text.p), text.n) + "\n";
            if (parse_them) {
                parse(text, IMAP_STATE_SELECTED);
                parse(text, IMAP_STATE_SELECTED, IMAP_ENABLED_UTF8 | IMAP_ENABLED_QRESYNC | IMAP_ENABLED_CONDSTORE);
                parse(text, IMAP_STATE_SELECTED, IMAP_ENABLED_REV2);
                parse(text, IMAP_STATE_NOT_AUTHENTICATED);
            }
            imap_frame_next(&f);
        }
    }
    imap_frame_fini(&f);
    return log;
}

enum err gather(void *user, struct slice bytes)
{
    static_cast<std::string *>(user)->append(reinterpret_cast<const char *>(bytes.p), bytes.n);
    return OK;
}

/* A name that a session of one encoding has sent comes back the same from a session of either encoding. */
void name_between_sessions(struct slice text, unsigned sender, unsigned reader)
{
    struct arena arena;
    imap_cursor c;
    char *sent;
    char *again;
    arena_init(&arena, 1 << 20);
    imap_cursor_init(&c, text, &arena, &imap_limits_default);
    c.enabled = sender;
    if (imap_parse_pattern(&c, &sent) && strpbrk(sent, "\r\n") == nullptr) {
        std::string wire;
        imap_out o;
        imap_out_init(&o, gather, &wire);
        o.utf8 = reader != 0;
        imap_out_mailbox(&o, sent);
        imap_out_flush(&o);
        imap_out_release(&o);
        imap_cursor_init(&c, slice_make(wire.data(), wire.size()), &arena, &imap_limits_default);
        c.enabled = reader;
        if (!imap_parse_pattern(&c, &again) || !imap_parse_end(&c) || strcmp(sent, again) != 0) {
            abort();
        }
    }
    arena_fini(&arena);
}

/* The input as the lines of an APPEND behind its mailbox, without their literals; and each line as a URL. */
void append_lines(struct slice rest)
{
    struct arena arena;
    imap_append_grammar grammar = {};
    bool good = true;
    arena_init(&arena, 8 << 20);
    while (rest.n > 0) {
        size_t lf = slice_find(rest, '\n');
        imap_append_step *steps;
        imap_cursor c;
        imap_url url;
        if (imap_url_parse(slice_sub(rest, 0, lf), &arena, &url) == OK && (url.uid == 0 || url.section == nullptr)) {
            abort();
        }
        const char *code = imap_url_bad_code(slice_sub(rest, 0, lf + 1), &arena);
        if (code != nullptr && strpbrk(code, "]\r\n") != nullptr) {
            abort();
        }
        imap_cursor_init(&c, slice_sub(rest, 0, lf + 1), &arena, &imap_limits_default);
        good = good && imap_parse_append_line(&c, &grammar, &steps);
        for (; good && steps != nullptr; steps = steps->next) {
            if (steps->kind == IMAP_APPEND_MESSAGE && steps->next == nullptr) {
                abort(); /* a message's first part is on its line */
            }
        }
        rest = slice_sub(rest, lf + 1, rest.n);
    }
    arena_fini(&arena);
}

/* If a name decodes, encoding the result gives the name again. */
void name(struct slice text)
{
    struct buf utf8;
    struct buf again;
    buf_init(&utf8, 1 << 16);
    buf_init(&again, 1 << 16);
    if (imap_utf7_decode(text, &utf8) == OK &&
        (imap_utf7_encode(buf_slice(&utf8), &again) != OK || !slice_eq(buf_slice(&again), text))) {
        abort();
    }
    buf_fini(&utf8);
    buf_fini(&again);
}

/* The parts of a share's name make the name again. A pattern that matches a share is never taken for one that cannot.
 */
void share(const std::string &text)
{
    const std::string full = std::string("Other Users/") + text.c_str();
    share_name parts;
    if (share_name_split("Other Users", full.c_str(), &parts)) {
        std::string again = "Other Users/" + std::string(reinterpret_cast<const char *>(parts.owner.p), parts.owner.n);
        if (full != again + "/" + parts.folder && (full != again || parts.folder[0] != '\0')) {
            abort();
        }
    }
    imap_list l = {};
    uint64_t steps = 100000;
    l.reference = "";
    const char *pattern = text.c_str();
    l.patterns = &pattern;
    l.n_patterns = 1;
    if (imap_match(slice_str(l.patterns[0]), slice_str("S/a@b/c"), &steps) &&
        !imap_list_may_match(&l, "S/a@b", IMAP_LIST_SUBTREE)) {
        abort();
    }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 1) {
        return 0;
    }
    size_t piece = static_cast<size_t>(data[0]) % 16 + 1;
    if (run(data + 1, size - 1, size, true) != run(data + 1, size - 1, piece, false)) {
        abort();
    }
    struct slice start = slice_make(data + 1, size - 1 < 800 ? size - 1 : 800);
    name(start);
    name_between_sessions(start, IMAP_ENABLED_UTF8, 0);
    name_between_sessions(start, 0, IMAP_ENABLED_UTF8);
    share(std::string(reinterpret_cast<const char *>(data) + 1, size - 1));
    append_lines(slice_make(data + 1, size - 1));
    return 0;
}
