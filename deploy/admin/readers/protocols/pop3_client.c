#include "deploy/admin/readers/protocols/pop3_client.h"

#include "deploy/admin/readers/protocols/imap_client_fetch.h"
#include "deploy/admin/readers/protocols/imap_client_messages.h"
#include "deploy/admin/readers/protocols/pop3_match.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"

#define TOPS_PIPELINED 100
#define SESSIONS_MAX 1000
#define CAPA_LINES_MAX 1000
#define UIDL_LINE_BYTES_MAX 1024

struct pop3_reading {
    struct server_link link;
    struct imap_client *imap;
    const struct reader_list *inbox;
    struct arena *arena; /* for UIDLs */
    struct arena scratch;
    struct match_side pop3_side, imap_side;
    size_t *unknown;         /* indexes of messages without a partner, of one side */
    struct match_side known; /* POP3's side in the last session that has listed its UIDLs */
    struct arena known_arena;
    struct backoff_retries retries; /* since the last header */
};

static void pop3_reading_fini(struct pop3_reading *p)
{
    server_link_leave(&p->link, "QUIT");
    arena_fini(&p->scratch);
    arena_fini(&p->known_arena);
}

/* --- replies (RFC 1939, 3) --- */

static enum err pop3_unexpected(struct pop3_reading *p, struct slice line, struct buf *why)
{
    return server_link_fail(&p->link, ERR_HERE(ERR_PROTOCOL), "a reply cannot be understood", line, why);
}

static enum err pop3_status_read(struct pop3_reading *p, bool *out_ok, struct slice *out_line, struct buf *why)
{
    TRY(server_link_line(&p->link, out_line, why));
    *out_ok = slice_istarts_with(*out_line, "+OK");
    if (!*out_ok && !slice_istarts_with(*out_line, "-ERR")) {
        return pop3_unexpected(p, *out_line, why);
    }
    if (!*out_ok && source_busy_of(*out_line).kind != SOURCE_NOT_BUSY) {
        return server_link_fail(&p->link, ERR_UNAVAILABLE, "the server is busy", *out_line, why);
    }
    return OK;
}

static enum err pop3_command_run(struct pop3_reading *p, const char *command, struct slice *out_line, struct buf *why)
{
    bool ok;
    TRY(server_link_printf(&p->link, "%s\r\n", command));
    TRY(pop3_status_read(p, &ok, out_line, why));
    if (!ok) {
        return server_link_fail(&p->link, ERR_UNAVAILABLE, "the server does not list the messages", *out_line, why);
    }
    return OK;
}

/* --- the list --- */

/* The line for one message in the reply to UIDL or LIST. Gives what follows the message's number. */
static enum err pop3_listing_read(struct pop3_reading *p, size_t index, struct slice *out, struct buf *why)
{
    struct slice line;
    uint64_t number;
    TRY(server_link_line(&p->link, &line, why));
    if (slice_eq_str(line, ".")) {
        return server_link_fail(&p->link, ERR_HERE(ERR_PROTOCOL),
                                "the server lists fewer messages than it counts in its reply to STAT", slice_str(""),
                                why);
    }
    struct slice rest = line;
    if (slice_u64(piece_cut(&rest, ' '), &number) != OK || number != index + 1 || slice_trim(rest).n == 0 ||
        line.n > UIDL_LINE_BYTES_MAX || slice_find(line, '\0') < line.n) {
        return pop3_unexpected(p, line, why);
    }
    *out = slice_trim(rest);
    return OK;
}

static enum err pop3_listing_end(struct pop3_reading *p, struct buf *why)
{
    struct slice line;
    TRY(server_link_line(&p->link, &line, why));
    if (!slice_eq_str(line, ".")) {
        return server_link_fail(&p->link, ERR_HERE(ERR_PROTOCOL),
                                "the server lists more messages than it counts in its reply to STAT", line, why);
    }
    return OK;
}

static enum err pop3_count_read(struct pop3_reading *p, struct buf *why)
{
    struct slice line;
    uint64_t n;
    TRY(pop3_command_run(p, "STAT", &line, why));
    struct slice rest = line;
    (void)piece_cut(&rest, ' ');
    if (slice_u64(piece_cut(&rest, ' '), &n) != OK || n > LINK_MESSAGES_MAX) {
        return pop3_unexpected(p, line, why);
    }
    p->pop3_side = (struct match_side){arena_calloc(&p->scratch, n + 1, sizeof(struct match_message)), n};
    p->imap_side =
        (struct match_side){arena_calloc(&p->scratch, p->inbox->n + 1, sizeof(struct match_message)), p->inbox->n};
    p->unknown = arena_calloc(&p->scratch, size_max(n, p->inbox->n) + 1, sizeof(*p->unknown));
    if (p->pop3_side.messages == NULL || p->imap_side.messages == NULL || p->unknown == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

/* A header is not asked for again if its message has kept its number and its UIDL. */
static enum err pop3_uidls_read(struct pop3_reading *p, struct buf *why)
{
    struct slice text;
    TRY(pop3_command_run(p, "UIDL", &text, why));
    for (size_t i = 0; i < p->pop3_side.n; i++) {
        TRY(pop3_listing_read(p, i, &text, why));
        struct match_message *m = &p->pop3_side.messages[i];
        if (i < p->known.n && slice_eq_str(text, p->known.messages[i].uidl)) {
            *m = (struct match_message){.uidl = p->known.messages[i].uidl, .header = p->known.messages[i].header};
        } else {
            m->uidl = arena_slice_str(p->arena, text);
        }
        TRY_ALLOC(m->uidl);
    }
    p->known = p->pop3_side;
    return pop3_listing_end(p, why);
}

static enum err pop3_sizes_read(struct pop3_reading *p, struct buf *why)
{
    struct slice text;
    TRY(pop3_command_run(p, "LIST", &text, why));
    for (size_t i = 0; i < p->pop3_side.n; i++) {
        TRY(pop3_listing_read(p, i, &text, why));
        if (slice_u64(piece_cut(&text, ' '), &p->pop3_side.messages[i].size) != OK) {
            return pop3_unexpected(p, text, why);
        }
    }
    return pop3_listing_end(p, why);
}

/* --- headers --- */

static size_t unknown_collect(struct pop3_reading *p, const struct match_side *side)
{
    size_t n = 0;
    for (size_t i = 0; i < side->n; i++) {
        if (side->messages[i].partner == 0 && side->messages[i].header == 0) {
            p->unknown[n++] = i;
        }
    }
    return n;
}

/* How many commands may be under way at once (RFC 2449, 6.6). */
static enum err pop3_window_read(struct pop3_reading *p, size_t *out, struct buf *why)
{
    struct slice line;
    bool ok;
    *out = 1;
    TRY(server_link_printf(&p->link, "CAPA\r\n"));
    TRY(pop3_status_read(p, &ok, &line, why));
    for (int i = 0; ok && !slice_eq_str(line, "."); i++) {
        if (i == CAPA_LINES_MAX) {
            return pop3_unexpected(p, line, why);
        }
        TRY(server_link_line(&p->link, &line, why));
        if (slice_ieq_str(line, "PIPELINING")) {
            *out = TOPS_PIPELINED;
        }
    }
    return OK;
}

/* A message whose TOP is refused has no digest. */
static enum err pop3_top_read(struct pop3_reading *p, struct match_message *m, struct buf *why)
{
    SCOPED_BUF(header, 2 * MATCH_HEADER_BYTES + 2);
    struct slice line;
    bool ok;
    TRY(pop3_status_read(p, &ok, &line, why));
    for (size_t bytes = 0; ok; bytes += line.n + 2) {
        if (bytes > STAGE_BODY_BYTES_MAX) {
            return server_link_fail(&p->link, ERR_LIMIT, "a message header exceeds the size limit", slice_str(""), why);
        }
        TRY(server_link_line(&p->link, &line, why));
        if (slice_eq_str(line, ".")) {
            m->header = pop3_match_digest(buf_slice(&header));
            p->retries = (struct backoff_retries){0};
            return OK;
        }
        if (header.len < MATCH_HEADER_BYTES) {
            TRY(buf_append_slice(&header, slice_sub(line, slice_istarts_with(line, "."), MATCH_HEADER_BYTES)));
            TRY(buf_append_str(&header, "\r\n"));
        }
    }
    return OK;
}

static enum err pop3_headers_read(struct pop3_reading *p, struct buf *why)
{
    size_t window;
    size_t n = unknown_collect(p, &p->pop3_side);
    TRY(pop3_window_read(p, &window, why));
    for (size_t first = 0; first < n; first += window) {
        size_t end = size_min(first + window, n);
        for (size_t i = first; i < end; i++) {
            TRY(server_link_printf(&p->link, "TOP %zu 0\r\n", p->unknown[i] + 1));
        }
        for (size_t i = first; i < end; i++) {
            TRY(pop3_top_read(p, &p->pop3_side.messages[p->unknown[i]], why));
        }
    }
    return OK;
}

static const struct reader_message *unknown_message(void *user, size_t i)
{
    const struct pop3_reading *p = user;
    return &p->inbox->messages[p->unknown[i]];
}

static enum err unknown_header_take(void *user, size_t i, const struct imap_fetched *fetched)
{
    const struct pop3_reading *p = user;
    p->imap_side.messages[p->unknown[i]].header = pop3_match_digest(fetched->octets);
    return OK;
}

static enum err unknown_header_miss(void *user, size_t i, enum err e, const char *reason)
{
    const struct pop3_reading *p = user;
    (void)reason;
    p->imap_side.messages[p->unknown[i]].gone = e == ERR_EXPUNGED;
    return OK;
}

static enum err imap_headers_read(struct pop3_reading *p, struct buf *why)
{
    const struct imap_client_fetch fetch = {.items = "(BODY.PEEK[HEADER])",
                                            .needed = FETCHED_HEADER,
                                            .n = unknown_collect(p, &p->imap_side),
                                            .user = p,
                                            .message = unknown_message,
                                            .take = unknown_header_take,
                                            .miss = unknown_header_miss};
    return imap_client_fetch(p->imap, &fetch, why);
}

/* --- the match --- */

static bool both_have_unknown(const struct pop3_reading *p)
{
    return pop3_match_left(&p->pop3_side) > 0 && pop3_match_left(&p->imap_side) > 0;
}

/* A POP3 client may wait for the maildrop, so the session ends before IMAP is asked. */
static enum err pop3_session_read(struct pop3_reading *p, struct buf *why)
{
    TRY(server_link_log_in(&p->link, p->imap->account, &source_pop3, why));
    TRY(pop3_count_read(p, why));
    TRY(pop3_uidls_read(p, why));
    for (size_t i = 0; i < p->inbox->n; i++) {
        const struct reader_message *m = &p->inbox->messages[i];
        p->imap_side.messages[i] = (struct match_message){.uidl = m->uidl, .size = m->size};
    }
    TRY(pop3_match_pair(&p->pop3_side, &p->imap_side, MATCH_BY_UIDL));
    if (both_have_unknown(p)) {
        TRY(pop3_sizes_read(p, why));
        TRY(pop3_headers_read(p, why));
    }
    server_link_leave(&p->link, "QUIT");
    return OK;
}

/* Frees the lists of a session that has failed, or those of an earlier one if its own are the known ones. */
static void pop3_session_forget(struct pop3_reading *p)
{
    if (p->known.messages != NULL && p->known.messages == p->pop3_side.messages) {
        const struct arena earlier = p->known_arena;
        p->known_arena = p->scratch;
        p->scratch = earlier;
    }
    arena_reset(&p->scratch);
    p->pop3_side = (struct match_side){NULL, 0};
}

static bool pop3_backs_off(struct pop3_reading *p, enum err e, struct slice reason)
{
    const struct source_busy busy = source_busy_of(reason);
    if (busy.kind == SOURCE_THROTTLES) {
        return backoff_after_throttle(p->imap->account, busy.backoff_ms, &p->imap->waited_ms, &p->retries);
    }
    return (e == ERR_CLOSED || busy.kind == SOURCE_DISCONNECTED) && backoff_after_loss(&p->retries);
}

/* A session that is lost or throttled is replaced. So the maildrop is not locked during a pause. */
static enum err pop3_sessions_read(struct pop3_reading *p, struct buf *why)
{
    const size_t why_bytes = why->len;
    for (unsigned sessions = 1;; sessions++) {
        const enum err e = pop3_session_read(p, why);
        if (e == OK || sessions == SESSIONS_MAX ||
            !pop3_backs_off(p, e, slice_sub(buf_slice(why), why_bytes, why->len))) {
            return e;
        }
        buf_truncate(why, why_bytes);
        pop3_session_forget(p);
    }
}

static void leftovers_report(const struct pop3_reading *p)
{
    size_t only_pop3 = pop3_match_left(&p->pop3_side);
    size_t only_imap = pop3_match_left(&p->imap_side);
    if (only_pop3 > 0) {
        source_account_report(p->imap->account, READER_NOTE,
                              "POP3 lists messages that IMAP does not have in INBOX: %zu", only_pop3);
    }
    if (only_imap > 0) {
        source_account_report(p->imap->account, READER_NOTE,
                              "INBOX has messages that POP3 does not list, and that POP3 clients will fetch: %zu",
                              only_imap);
    }
}

/* A message that has come since IMAP's list could be taken for an older one of its size. Then the next run decides. */
static enum err leftovers_match(struct pop3_reading *p, struct buf *why)
{
    bool arrived;
    TRY(imap_client_has_from(p->imap, p->inbox->uidnext, &arrived, why));
    if (arrived) {
        return OK;
    }
    TRY(pop3_match_pair(&p->pop3_side, &p->imap_side, MATCH_BY_SIZE));
    TRY(pop3_match_pair(&p->pop3_side, &p->imap_side, MATCH_BY_ORDER));
    leftovers_report(p);
    return OK;
}

enum err pop3_client_uidls(struct imap_client *imap, struct reader_list *inbox, struct arena *arena, struct buf *why)
{
    SCOPED(pop3_reading_fini)
    struct pop3_reading p = {
        .link = server_link_make(source_pop3.name, RESPONSE_IMAP, 0), .imap = imap, .inbox = inbox, .arena = arena};
    arena_init(&p.scratch, SIZE_MAX / 2);
    arena_init(&p.known_arena, SIZE_MAX / 2);
    if (inbox->n == 0) {
        return OK;
    }
    TRY(pop3_sessions_read(&p, why));
    if (both_have_unknown(&p)) {
        TRY(imap_headers_read(&p, why));
        TRY(pop3_match_pair(&p.pop3_side, &p.imap_side, MATCH_BY_HEADER_AND_SIZE));
        TRY(pop3_match_pair(&p.pop3_side, &p.imap_side, MATCH_BY_HEADER));
    }
    if (pop3_match_left(&p.pop3_side) > 0 || pop3_match_left(&p.imap_side) > 0) {
        TRY(leftovers_match(&p, why));
    }
    pop3_match_apply(&p.pop3_side, inbox);
    return OK;
}
