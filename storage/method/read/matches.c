/* ReadMatches: the messages with a given Message-ID or sender. SEARCH cannot be used, because it finds substrings, and
 * because the API may not search mail. ERR_NOTFOUND, ERR_INVAL. */
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/trace_id.h"
#include "proto/message/address.h"
#include "proto/message/mail_address.h"
#include "proto/message/message.h"
#include "proto/schema/expunge.pb-c.h"
#include "storage/mailbox/content.h"
#include "storage/mailbox/remote.h"
#include "storage/method/read.h"

#define MATCHES_ROWS_MAX 20000 /* These three bound one page. */
#define MATCHES_HEADERS_MAX 200
#define MATCHES_READ_BYTES_MAX (8 * 1024 * 1024)
#define MATCHES_HEADER_BYTES_FIRST (16 * 1024)
#define MATCHES_HEADER_BYTES_MAX (4 * 1024 * 1024)
#define MATCHES_CLOCK_ERROR_S 86400
#define ADDRESS_PART_BYTES 512 /* A longer part is cut, and then equals no address. */

struct matches_page {
    const Pb__ReadMatches *req;
    struct store store;
    size_t headers;
    size_t read_bytes;
    size_t n;
    uint32_t uids[MATCHES_HEADERS_MAX];
    uint32_t sizes[MATCHES_HEADERS_MAX];
};

static bool header_is_complete(struct slice text)
{
    struct slice name;
    struct slice value;
    struct slice line;
    while (msg_header_next(&text, &name, &value, &line)) {
    }
    return text.n > 0;
}

/* Reads the header from the message itself. The copy in the message's record may be incomplete, because a sender can
 * make the header too long for it. */
static enum err matches_header_read(const struct store *s, const struct email_row *email, struct buf *out)
{
    const uint32_t local_bytes =
        email_is_archived(email) ? email->first_hole + delivery_fields_bytes(&email->fields) : email_bytes(email);
    const uint32_t end = u32_min(local_bytes, MATCHES_HEADER_BYTES_MAX);
    while (out->len < end && !header_is_complete(buf_slice(out))) {
        const uint32_t offset = (uint32_t)out->len;
        TRY(content_read(s, email, offset, u32_min(u32_max(offset, MATCHES_HEADER_BYTES_FIRST), end - offset), out));
    }
    return OK;
}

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

static enum err matches_add(struct matches_page *p, uint32_t uid, const struct message_row *row)
{
    struct email_row email;
    SCOPED_BUF(header, MATCHES_HEADER_BYTES_MAX);
    if ((p->req->by_save_date ? row->save_s : row->internal_s) < p->req->since_s) {
        return OK;
    }
    TRY(email_get(&p->store, (struct account_id){p->req->account}, row->email, &email));
    TRY(matches_header_read(&p->store, &email, &header));
    p->headers++;
    p->read_bytes += header.len;
    if (header_matches(p->req, buf_slice(&header))) {
        p->uids[p->n] = uid;
        p->sizes[p->n++] = row->size;
    }
    return OK;
}

/* Finds the first UID that can match, so that the old rows of a large mailbox are skipped. Save dates rise with the
 * UIDs unless mail was imported, and no message arrives after it was saved. */
static enum err matches_start_find(const struct matches_page *p, struct arena *arena, uint32_t *out_uid)
{
    const struct account_id account = {p->req->account};
    Pb__Remote *remote;
    struct key prefix;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    *out_uid = u32_max(p->req->from_uid, 1);
    TRY(remote_get(&p->store, account, 0, arena, &remote));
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

static enum err matches_find(struct matches_page *p, uint32_t from_uid, uint32_t *out_next_uid)
{
    SCOPED(message_walk_close) struct message_walk walk = {.next = 0};
    TRY(message_walk_open(&walk, &p->store, (struct account_id){p->req->account}, (uint32_t)p->req->mailbox, NULL,
                          from_uid));
    for (size_t rows = 0;; rows++) {
        uint32_t uid;
        struct message_row row;
        const enum err e = message_walk_next(&walk, &uid, &row);
        if (e != OK) {
            return store_optional(e);
        }
        if (rows == MATCHES_ROWS_MAX || p->headers == MATCHES_HEADERS_MAX || p->read_bytes >= MATCHES_READ_BYTES_MAX) {
            *out_next_uid = uid;
            return OK;
        }
        TRY(matches_add(p, uid, &row));
    }
}

static enum err matches_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                            struct buf *attach)
{
    struct matches_page page = {.req = (const Pb__ReadMatches *)request, .store = method_store(rc)};
    Pb__ReadMatchesResult answer = PB__READ_MATCHES_RESULT__INIT;
    struct account_row account;
    struct mailbox_row mailbox;
    uint32_t from_uid;
    (void)attach;
    if (page.req->message_id[0] == '\0' && page.req->from[0] == '\0') {
        return ERR_INVAL;
    }
    TRY(method_mailbox(&page.store, page.req->account, page.req->mailbox, &account, &mailbox));
    TRY(matches_start_find(&page, rc->arena, &from_uid));
    TRY(matches_find(&page, from_uid, &answer.next_uid));
    answer.uids = page.uids;
    answer.sizes = page.sizes;
    answer.n_uids = answer.n_sizes = page.n;
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(matches) = {
    .method = METHOD_MATCHES,
    .run = matches_run,
};
