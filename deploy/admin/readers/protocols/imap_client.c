#include "deploy/admin/readers/protocols/imap_client.h"

#include <inttypes.h>

#include "proto/base/assert.h"
#include "proto/base/explain.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"

#define PARSED_BYTES_MAX (4 * RESPONSE_LINES_BYTES_MAX)
/* Of one wait, besides those for the messages of the open folder. */
#define RESPONSES_MAX 200000
#define RESPONSES_FOR_EACH_MESSAGE 4

static const struct {
    const char *word;
    unsigned offers;
} wanted_capabilities[] = {
    {"NAMESPACE", OFFERS_NAMESPACE},
    {"LIST-EXTENDED", OFFERS_LIST_EXTENDED},
    {"SPECIAL-USE", OFFERS_SPECIAL_USE},
    {"CONDSTORE", OFFERS_CONDSTORE},
    {"QRESYNC", OFFERS_CONDSTORE},
    {"SAVEDATE", OFFERS_SAVEDATE},
    {"ACL", OFFERS_ACL},
    {"ACL2=UNION", OFFERS_COURIER_ACL},
};

void imap_client_init(struct imap_client *c, const struct source_account *account)
{
    *c = (struct imap_client){.account = account,
                              .link = server_link_make(source_imap.name, RESPONSE_IMAP, STAGE_BODY_BYTES_MAX)};
}

void imap_client_fini(struct imap_client *c)
{
    server_link_leave(&c->link, "z LOGOUT");
}

/* --- commands --- */

static enum err command_part_write(struct server_link *l, const char *part)
{
    if (part == NULL) {
        return OK;
    }
    return server_link_printf(l, " %s", part);
}

enum err imap_client_queue(struct imap_client *c, const char *command, const char *subject, const char *arguments)
{
    ASSERT(c->n_tags < IMAP_CLIENT_PIPELINE_MAX);
    TRY(server_link_printf(&c->link, "c%" PRIu64 " %s", c->first_tag + c->n_tags++, command));
    TRY(command_part_write(&c->link, subject));
    TRY(command_part_write(&c->link, arguments));
    return server_link_printf(&c->link, "\r\n");
}

struct imap_wait {
    imap_client_visit visit;
    void *user;
    uint64_t ended; /* a bit for each command */
    uint32_t n_ended;
};

static enum err command_ended(struct imap_client *c, struct imap_wait *w, const struct imap_response *r,
                              struct buf *why)
{
    uint64_t tag;
    if (r->tag.p[0] != 'c' || slice_u64(slice_sub(r->tag, 1, r->tag.n), &tag) != OK ||
        tag - c->first_tag >= c->n_tags || (w->ended >> (tag - c->first_tag) & 1) != 0) {
        return server_link_fail(&c->link, ERR_HERE(ERR_PROTOCOL),
                                "the server sent a response to a command that is not in progress", r->tag, why);
    }
    w->ended |= UINT64_C(1) << (tag - c->first_tag);
    w->n_ended++;
    if (r->kind == IMAP_RESPONSE_REFUSED) {
        c->refused = true;
        c->refusal = server_words_of(r->text);
    }
    return OK;
}

static enum err response_take(struct imap_client *c, struct imap_wait *w, struct buf *why)
{
    struct slice text;
    struct imap_response r;
    SCOPED_ARENA(arena, PARSED_BYTES_MAX);
    TRY(server_link_response(&c->link, &text, why));
    if (imap_response_parse(text, &arena, &r) != OK) {
        /* A literal may be somebody's mail. */
        return server_link_fail(&c->link, ERR_HERE(ERR_PROTOCOL), "a response cannot be understood",
                                slice_trim(piece_cut(&text, '\n')), why);
    }
    if ((r.kind == IMAP_RESPONSE_BYE || r.kind == IMAP_RESPONSE_REFUSED) && c->busy.kind != SOURCE_THROTTLES) {
        c->busy = source_busy_of(r.text);
    }
    if (r.kind == IMAP_RESPONSE_BYE) {
        c->refusal = server_words_of(r.text);
        return server_link_fail(&c->link, ERR_CLOSED, "the server ended the session", r.text, why);
    }
    if (r.tag.n > 0) {
        return command_ended(c, w, &r, why);
    }
    if (w->visit == NULL) {
        return OK;
    }
    return w->visit(w->user, &r);
}

static enum err responses_take(struct imap_client *c, struct imap_wait *w, struct buf *why)
{
    uint64_t left = RESPONSES_MAX + (uint64_t)RESPONSES_FOR_EACH_MESSAGE * c->folder.counts.messages;
    for (; w->n_ended < c->n_tags; left--) {
        if (left == 0) {
            return server_link_fail(&c->link, ERR_LIMIT, "the server sends too many responses", slice_str(""), why);
        }
        TRY(response_take(c, w, why));
    }
    return OK;
}

enum err imap_client_await(struct imap_client *c, imap_client_visit visit, void *user, struct buf *why)
{
    struct imap_wait w = {.visit = visit, .user = user};
    c->refused = false;
    c->busy = (struct source_busy){SOURCE_NOT_BUSY, 0};
    c->refusal = server_words_of(slice_str(""));
    enum err e = responses_take(c, &w, why);
    if (e != OK) {
        server_link_close(&c->link);
    }
    c->first_tag += c->n_tags;
    c->n_tags = 0;
    return e;
}

enum err imap_client_refused(const struct imap_client *c, const char *command, struct buf *why)
{
    return EXPLAIN(why, ERR_UNAVAILABLE, "IMAP: the server refused %s: %s", command, c->refusal.text);
}

static enum err command_run(struct imap_client *c, const char *command, const char *subject, const char *arguments,
                            imap_client_visit visit, void *user, struct buf *why)
{
    TRY(imap_client_queue(c, command, subject, arguments));
    TRY(imap_client_await(c, visit, user, why));
    if (c->refused) {
        return imap_client_refused(c, command, why);
    }
    return OK;
}

/* --- a server that is busy --- */

static bool throttle_pause(struct imap_client *c, struct backoff_retries *io)
{
    c->given_up = !backoff_after_throttle(c->account, c->busy.backoff_ms, &c->waited_ms, io);
    if (c->given_up) {
        server_link_close(&c->link);
    }
    return !c->given_up;
}

bool imap_client_backs_off(struct imap_client *c, enum err e, struct backoff_retries *io)
{
    if ((e == OK && !c->refused) || c->given_up) {
        return false;
    }
    if (c->busy.kind == SOURCE_DISCONNECTED) {
        server_link_close(&c->link);
        return backoff_after_loss(io);
    }
    return c->busy.kind == SOURCE_THROTTLES && throttle_pause(c, io);
}

bool imap_client_retries(struct imap_client *c, enum err e, struct backoff_retries *io, struct buf *why,
                         size_t why_bytes)
{
    const bool lost = e == ERR_CLOSED && c->busy.kind == SOURCE_NOT_BUSY;
    const bool again = lost ? backoff_after_loss(io) : imap_client_backs_off(c, e, io);
    if (again) {
        buf_truncate(why, why_bytes);
    }
    return again;
}

/* --- the connection --- */

static enum err offers_take(void *user, const struct imap_response *r)
{
    unsigned *offers = user;
    for (struct slice rest = r->text; r->kind == IMAP_RESPONSE_CAPABILITY && rest.n > 0;) {
        struct slice word = piece_cut(&rest, ' ');
        for (size_t i = 0; i < sizeof(wanted_capabilities) / sizeof(wanted_capabilities[0]); i++) {
            if (slice_ieq_str(word, wanted_capabilities[i].word)) {
                *offers |= wanted_capabilities[i].offers;
            }
        }
    }
    return OK;
}

static enum err session_begin(struct imap_client *c, struct buf *why)
{
    const size_t why_bytes = why->len;
    c->n_tags = 0;
    c->offers = 0;
    c->refused = false;
    const enum err e = server_link_log_in(&c->link, c->account, &source_imap, why);
    if (e != OK) {
        c->busy = source_busy_of(slice_sub(buf_slice(why), why_bytes, why->len));
        return e;
    }
    return command_run(c, "CAPABILITY", NULL, NULL, offers_take, &c->offers, why);
}

/* --- the open folder --- */

struct opening {
    struct imap_counts counts;
    bool counted;
};

static enum err opening_take(void *user, const struct imap_response *r)
{
    struct opening *o = user;
    if (r->kind == IMAP_RESPONSE_EXISTS) {
        o->counts.messages = r->number;
        o->counted = true;
    }
    if (r->kind == IMAP_RESPONSE_EXPUNGE && o->counts.messages > 0) {
        o->counts.messages--;
    }
    if (r->kind == IMAP_RESPONSE_OK && r->counts.uidvalidity != 0) {
        o->counts.uidvalidity = r->counts.uidvalidity;
    }
    if (r->kind == IMAP_RESPONSE_OK && r->counts.uidnext != 0) {
        o->counts.uidnext = r->counts.uidnext;
    }
    if (r->kind == IMAP_RESPONSE_OK && r->counts.highestmodseq != 0) {
        o->counts.highestmodseq = r->counts.highestmodseq;
    }
    return OK;
}

static enum err folder_examine(struct imap_client *c, const char *quoted_name, struct imap_counts *out, struct buf *why)
{
    struct opening o = {.counted = false};
    const char *parameters = NULL;
    if ((c->offers & OFFERS_CONDSTORE) != 0) {
        parameters = "(CONDSTORE)";
    }
    TRY(command_run(c, "EXAMINE", quoted_name, parameters, opening_take, &o, why));
    if (!o.counted || o.counts.uidvalidity == 0) {
        return EXPLAIN(why, ERR_HERE(ERR_PROTOCOL), "IMAP: the answer to EXAMINE lacks EXISTS or UIDVALIDITY");
    }
    if (o.counts.messages > LINK_MESSAGES_MAX) {
        return EXPLAIN(why, ERR_LIMIT, "IMAP: the folder has more than %d messages", LINK_MESSAGES_MAX);
    }
    *out = o.counts;
    return OK;
}

/* --- commands that are sent again --- */

static enum err session_replace(struct imap_client *c, struct buf *why)
{
    struct imap_counts now;
    TRY(session_begin(c, why));
    if (c->folder.name == NULL) {
        return OK;
    }
    TRY(folder_examine(c, c->folder.name, &now, why));
    if (now.uidvalidity != c->folder.counts.uidvalidity) {
        return EXPLAIN(why, ERR_STALE,
                       "IMAP: the folder has been replaced while it was read (its UIDVALIDITY changed)");
    }
    return OK;
}

static enum err session_ensure(struct imap_client *c, struct buf *why)
{
    if (c->given_up) {
        return EXPLAIN(why, ERR_THROTTLED,
                       "IMAP: no more mail is read for this account in this run, because the old server throttles "
                       "requests for longer than --wait allows; try again later, or increase --wait");
    }
    if (c->link.dial != NULL) {
        return OK;
    }
    const enum err e = session_replace(c, why);
    if (e != OK) {
        server_link_close(&c->link);
    }
    return e;
}

enum err imap_client_connect(struct imap_client *c, struct buf *why)
{
    const size_t why_bytes = why->len;
    struct backoff_retries retries = {0};
    enum err e;
    do {
        e = session_ensure(c, why);
    } while (e != OK && imap_client_retries(c, e, &retries, why, why_bytes));
    return e;
}

enum err imap_client_run(struct imap_client *c, const char *command, const char *subject, const char *arguments,
                         imap_client_visit visit, void *user, struct buf *why)
{
    const size_t why_bytes = why->len;
    struct backoff_retries retries = {0};
    enum err e;
    do {
        TRY(imap_client_connect(c, why));
        e = command_run(c, command, subject, arguments, visit, user, why);
    } while (imap_client_retries(c, e, &retries, why, why_bytes));
    return e;
}

enum err imap_client_examine(struct imap_client *c, const char *quoted_name, struct buf *why)
{
    const size_t why_bytes = why->len;
    struct backoff_retries retries = {0};
    enum err e;
    c->folder.name = NULL;
    do {
        TRY(imap_client_connect(c, why));
        e = folder_examine(c, quoted_name, &c->folder.counts, why);
    } while (imap_client_retries(c, e, &retries, why, why_bytes));
    TRY(e);
    c->folder.name = quoted_name;
    return OK;
}

enum err imap_client_resume(struct imap_client *c, struct buf *why)
{
    if (c->folder.name == NULL) {
        return EXPLAIN(why, ERR_STALE,
                       "IMAP: the folder is not open on the old server, so its messages cannot be read");
    }
    return imap_client_connect(c, why);
}
