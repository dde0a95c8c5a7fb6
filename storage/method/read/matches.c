/* ReadMatches: the messages with a given Message-ID or sender. SEARCH cannot be used, because it finds substrings, and
 * because the API may not search mail. ERR_NOTFOUND, ERR_INVAL. */
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/trace_id.h"
#include "proto/message/address.h"
#include "proto/message/cut.h"
#include "proto/message/mail_address.h"
#include "proto/message/message.h"
#include "proto/schema/expunge.pb-c.h"
#include "storage/apply/copy/copy_staging.h"
#include "storage/mailbox/fingerprint.h"
#include "storage/mailbox/kept.h"
#include "storage/mailbox/remote.h"
#include "storage/method/read.h"
#include "storage/queue/trace_removal.h"

#define MATCHES_ROWS_MAX 20000 /* These limits bound one page. */
#define MATCHES_HEADERS_MAX 200
#define MATCHES_READ_BYTES_MAX (8 * 1024 * 1024)
#define MATCHES_FIELD_BYTES_MAX 1024
#define MATCHES_REPLY_BYTES_MAX (128 * 1024) /* The page ends after the message that exceeds this. */
#define MATCHES_CLOCK_ERROR_S 86400
#define ADDRESS_PART_BYTES 512 /* A longer part is cut, and then equals no address. */

struct matches_page {
    const Pb__ReadMatches *req;
    struct store store;
    struct arena *arena;
    size_t rows;
    size_t headers;
    size_t read_bytes;
    size_t reply_bytes;
    size_t n;
    uint32_t uids[MATCHES_HEADERS_MAX];
    uint32_t sizes[MATCHES_HEADERS_MAX];
    Pb__Match *matches[MATCHES_HEADERS_MAX];
};

/* A message of a mailbox, or a kept one. */
struct matches_candidate {
    struct kept_key at; /* For a message of a mailbox, only the UID is set. */
    uint64_t email;
    uint32_t size;
    int64_t internal_s;
    int64_t save_s;
};

static bool field_has_address(struct slice value, const char *address)
{
    const struct mail_address wanted = mail_address_split_str(address);
    uint8_t memory[MSG_ADDRESS_TEXTS * ADDRESS_PART_BYTES];
    struct msg_address a;
    struct msg_lex lex = msg_lex_make(value);
    msg_address_init(&a, memory, ADDRESS_PART_BYTES);
    while (msg_address_next(&lex, &a)) {
        if (slice_ieq(wanted.local, msg_text_slice(&a.mailbox)) && slice_ieq(wanted.domain, msg_text_slice(&a.host))) {
            return true;
        }
    }
    return false;
}

static bool header_matches(const Pb__ReadMatches *req, struct slice header)
{
    bool has_id = req->message_id[0] == '\0';
    bool has_from = req->from[0] == '\0';
    struct slice name;
    struct slice value;
    struct slice line;
    while (msg_header_next(&header, &name, &value, &line)) {
        if (!has_id && slice_ieq_str(name, "message-id")) {
            has_id = slice_eq_str(msg_trim(trace_id_bare(value)), req->message_id);
        } else if (!has_from && slice_ieq_str(name, "from")) {
            has_from = field_has_address(value, req->from);
        }
    }
    return has_id && has_from;
}

/* Copies the value, unless an earlier field of the same name has filled *io. */
static enum err match_field_copy(struct arena *arena, struct slice value, ProtobufCBinaryData *io)
{
    const struct slice cut = msg_cut_header(value, MATCHES_FIELD_BYTES_MAX);
    if (io->len == 0 && cut.n > 0) {
        *io = (ProtobufCBinaryData){cut.n, arena_dup(arena, cut.p, cut.n)};
        TRY_ALLOC(io->data);
    }
    return OK;
}

/* A sender's own X-Envelope-From field comes after the Received field that the server adds. */
static enum err match_describe(const struct matches_page *p, struct slice header, Pb__Match *io)
{
    bool received = false;
    struct slice name;
    struct slice value;
    struct slice line;
    while (msg_header_next(&header, &name, &value, &line)) {
        received = received || slice_ieq_str(name, "received");
        if (slice_ieq_str(name, "x-envelope-from") && !received) {
            io->journal = true;
        } else if (slice_ieq_str(name, "message-id")) {
            TRY(match_field_copy(p->arena, value, &io->message_id));
        } else if (slice_ieq_str(name, "from")) {
            TRY(match_field_copy(p->arena, value, &io->from));
        } else if (slice_ieq_str(name, "return-path")) {
            TRY(match_field_copy(p->arena, value, &io->return_path));
        } else if (slice_ieq_str(name, "subject") && p->req->with_subject) {
            TRY(match_field_copy(p->arena, value, &io->subject));
        }
    }
    return OK;
}

static enum err matches_append(struct matches_page *p, const struct matches_candidate *c, const struct email_row *email,
                               struct slice start)
{
    Pb__Match *m = arena_alloc(p->arena, sizeof(*m));
    uint8_t *fingerprint = arena_alloc(p->arena, FINGERPRINT_BYTES);
    TRY_ALLOC(m);
    TRY_ALLOC(fingerprint);
    pb__match__init(m);
    TRY(match_describe(p, start, m));
    TRY(fingerprint_compute(&p->store, email, start, fingerprint));
    TRY(trace_removal_describe(email, start, c->at.uid, p->arena, &m->trace));
    m->fingerprint = (ProtobufCBinaryData){FINGERPRINT_BYTES, fingerprint};
    m->internal_s = c->internal_s;
    m->kept_ms = c->at.ms;
    m->mailbox = c->at.mailbox;
    p->read_bytes += email_bytes(email);
    p->reply_bytes += pb__match__get_packed_size(m);
    p->uids[p->n] = c->at.uid;
    p->sizes[p->n] = c->size;
    p->matches[p->n++] = m;
    return OK;
}

static enum err matches_add(struct matches_page *p, const struct matches_candidate *c)
{
    struct email_row email;
    SCOPED_BUF(start, SIZE_MAX / 2);
    if ((p->req->by_save_date ? c->save_s : c->internal_s) < p->req->since_s) {
        return OK;
    }
    TRY(email_get(&p->store, (struct account_id){p->req->account}, c->email, &email));
    TRY(fingerprint_header_read(&p->store, &email, &start));
    if (header_matches(p->req, buf_slice(&start))) {
        TRY(matches_append(p, c, &email, buf_slice(&start)));
    }
    p->headers++;
    p->read_bytes += start.len;
    return OK;
}

static bool matches_page_is_full(const struct matches_page *p)
{
    return p->rows == MATCHES_ROWS_MAX || p->headers == MATCHES_HEADERS_MAX ||
           p->read_bytes >= MATCHES_READ_BYTES_MAX || p->reply_bytes >= MATCHES_REPLY_BYTES_MAX;
}

/* Finds the first UID that can match, so that the old rows of a large mailbox are skipped. Save dates rise with the
 * UIDs unless mail was imported, and no message arrives after it was saved. */
static enum err matches_start_find(const struct matches_page *p, uint32_t *out_uid)
{
    const struct account_id account = {p->req->account};
    Pb__Remote *remote;
    struct key prefix;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    *out_uid = u32_max(p->req->from_uid, 1);
    TRY(remote_get(&p->store, account, 0, p->arena, &remote));
    if (*out_uid > 1 || remote != NULL || p->req->since_s < MATCHES_CLOCK_ERROR_S) {
        return OK;
    }
    key_mailbox(&prefix, &p->store, account, ACCOUNT_MESSAGES, (uint32_t)p->req->mailbox);
    TRY(scan_open(&sc, &p->store, &prefix));
    for (size_t rows = 0; rows < MATCHES_ROWS_MAX; rows++) {
        struct slice rest;
        struct slice value;
        uint32_t uid;
        struct message_row row;
        const enum err e = scan_prev(&sc, &rest, &value);
        if (e != OK) {
            return store_optional(e);
        }
        TRY(message_decode(rest, value, &uid, &row));
        if (row.save_s < p->req->since_s - MATCHES_CLOCK_ERROR_S) {
            *out_uid = uid;
            break;
        }
    }
    return OK;
}

static enum err matches_find(struct matches_page *p, Pb__ReadMatchesResult *io)
{
    struct account_row account;
    struct mailbox_row mailbox;
    uint32_t from_uid;
    SCOPED(message_walk_close) struct message_walk walk = {.next = 0};
    TRY(method_mailbox(&p->store, p->req->account, p->req->mailbox, &account, &mailbox));
    TRY(matches_start_find(p, &from_uid));
    TRY(message_walk_open(&walk, &p->store, (struct account_id){p->req->account}, (uint32_t)p->req->mailbox, NULL,
                          from_uid));
    for (;; p->rows++) {
        uint32_t uid;
        struct message_row row;
        const enum err e = message_walk_next(&walk, &uid, &row);
        if (e != OK) {
            return store_optional(e);
        }
        if (matches_page_is_full(p)) {
            io->next_uid = uid;
            return OK;
        }
        TRY(matches_add(p, &(struct matches_candidate){{.uid = uid}, row.email, row.size, row.internal_s, row.save_s}));
    }
}

static enum err matches_find_kept(struct matches_page *p, Pb__ReadMatchesResult *io)
{
    const struct account_id a = {p->req->account};
    struct kept_key at = {p->req->from_ms, p->req->from_mailbox, p->req->from_uid};
    struct account_row account;
    bool purging;
    bool copying;
    SCOPED(kept_walk_close) struct kept_walk walk = {.scan = {.c = NULL}};
    TRY(account_get_live(&p->store, a, &account));
    TRY(kept_is_pending(&p->store, a, &purging));
    TRY(copy_staging_is_open(&p->store, a, &copying));
    io->pending = purging || copying;
    TRY(kept_walk_open(&walk, &p->store, a, &at));
    for (;; p->rows++) {
        struct kept_row row;
        const enum err e = kept_walk_next(&walk, &at, &row);
        if (e != OK) {
            return store_optional(e);
        }
        if (matches_page_is_full(p)) {
            io->next_ms = at.ms;
            io->next_mailbox = at.mailbox;
            io->next_uid = at.uid;
            return OK;
        }
        if (!kept_is_removed(&row) && (p->req->mailbox == 0 || p->req->mailbox == at.mailbox)) {
            TRY(matches_add(
                p, &(struct matches_candidate){at, row.email, row.size, row.internal_s, (int64_t)(at.ms / 1000)}));
        }
    }
}

static enum err matches_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                            struct buf *attach)
{
    struct matches_page page = {.req = (const Pb__ReadMatches *)request, .store = method_store(rc), .arena = rc->arena};
    Pb__ReadMatchesResult answer = PB__READ_MATCHES_RESULT__INIT;
    (void)attach;
    if (page.req->message_id[0] == '\0' && page.req->from[0] == '\0') {
        return ERR_INVAL;
    }
    if (page.req->kept) {
        TRY(matches_find_kept(&page, &answer));
    } else {
        TRY(matches_find(&page, &answer));
    }
    answer.uids = page.uids;
    answer.sizes = page.sizes;
    answer.matches = page.matches;
    answer.n_uids = answer.n_sizes = answer.n_matches = page.n;
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(matches) = {
    .method = METHOD_MATCHES,
    .run = matches_run,
};
