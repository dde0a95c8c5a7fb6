#include "frontend/smtp/message/smtp_content.h"

#include "frontend/mail/dsn/dsn_returned.h"
#include "frontend/mail/queued/queued_header.h"
#include "frontend/mail/screen/forgery.h"
#include "frontend/mail/submit_downgrade.h"
#include "frontend/net/fiber.h"
#include "frontend/smtp/checks/smtp_caught.h"
#include "frontend/smtp/checks/smtp_journal.h"
#include "frontend/smtp/checks/smtp_lookup.h"
#include "frontend/smtp/checks/smtp_sender.h"
#include "frontend/smtp/checks/smtp_srs.h"
#include "frontend/smtp/message/smtp_paths.h"
#include "frontend/smtp/message/smtp_sieve.h"
#include "frontend/smtp/message/smtp_verdict.h"
#include "frontend/smtp/syntax/smtp_people_copy.h"
#include "frontend/smtp/syntax/smtp_repair.h"
#include "frontend/smtp/syntax/smtp_trace.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/mail/trace_id.h"
#include "proto/message/utf8.h"

#define FIELDS_BYTES_MAX 2048
#define DSN_BYTES_MAX (256 * 1024)

void smtp_content_init(struct smtp_content *c, struct smtp_session *s)
{
    memset(c, 0, sizeof(*c));
    c->session = s;
    c->verdict = smtp_status_of(OK, false);
    smtp_head_init(&c->head);
    smtp_inspect_init(&c->inspect, s);
    submit_content_init(&c->outgoing, &s->cfg->submit);
    c->outgoing.client_ip = conn_peer_ip(s->conn);
    buf_init(&c->held, SMTP_REPAIR_BYTES_MAX);
    buf_init(&c->date, FIELDS_BYTES_MAX / 4);
    buf_init(&c->message_id, FIELDS_BYTES_MAX / 4);
}

static void content_release(struct smtp_content *c)
{
    smtp_inspect_fini(&c->inspect);
    smtp_binary_fini(&c->binary);
    downgrade_free(c->downgrade);
    c->downgrade = NULL;
    smtp_body_fini(&c->body);
    submit_content_fini(&c->outgoing);
}

void smtp_content_fini(struct smtp_content *c)
{
    content_release(c);
    smtp_head_fini(&c->head);
    buf_fini(&c->held);
    buf_fini(&c->date);
    buf_fini(&c->message_id);
}

void smtp_content_refuse(struct smtp_content *c, struct smtp_status why)
{
    c->verdict = why;
    content_release(c);
}

static void refuse_on_error(struct smtp_content *c, enum err err)
{
    if (err != OK) {
        smtp_content_refuse(c, smtp_status_of(err, c->session->cfg->quota_permanent));
    }
}

static bool takes_more(const struct smtp_content *c)
{
    return !smtp_content_refused(c) && !smtp_body_upload_failed(&c->body);
}

/* Gives bytes in their final form to storage, and to the signer if the message is queued. */
static enum err write_bytes(struct smtp_content *c, struct slice bytes)
{
    if (c->session->envelope.n_mails > 0 || c->outgoing.dkim != NULL) {
        TRY(submit_content_write(&c->outgoing, bytes));
        c->body.signer_bytes = submit_content_bytes(&c->outgoing);
    }
    return smtp_body_write(&c->body, bytes);
}

/* --- the beginning --- */

static void record_delivered_to(void *session, struct slice address)
{
    struct smtp_session *s = session;
    smtp_envelope_mark_loop(&s->envelope, address);
}

static enum err write_downgraded(void *content, struct slice bytes)
{
    return write_bytes(content, bytes);
}

/* A server on the way would change 8-bit text and long lines, and so break our signature. */
static enum err downgrade_begin(struct smtp_content *c)
{
    const struct smtp_session *s = c->session;
    const struct downgrade_config config = {.write = write_downgraded,
                                            .user = c,
                                            .place = smtp_session_spool(s),
                                            .utf8 = s->envelope.options.utf8,
                                            .keep_signed = true};
    if (config.place == NULL) {
        return OK;
    }
    return downgrade_new(&config, &c->downgrade);
}

/* A message for local recipients is signed if a journal sends its copy to another server. The From field can add such a
 * journal, which is in time unless the first bytes have been written. */
static enum err sign_for_journals(struct smtp_content *c)
{
    if (c->outgoing.dkim != NULL || c->body.bytes > 0 || !journals_need_signatures(&c->session->envelope.journals)) {
        return OK;
    }
    return submit_content_begin_signed(&c->outgoing);
}

static enum err prepare_submission(struct smtp_content *c)
{
    struct smtp_session *s = c->session;
    const struct smtp_envelope *e = &s->envelope;
    int64_t date_s = smtp_session_wall_s(s);
    if (e->options.release_ms != 0) {
        date_s = (int64_t)(e->options.release_ms / 1000);
    }
    TRY(smtp_trace_date(date_s, &c->date));
    TRY(smtp_trace_message_id(e->id, s->cfg->hostname, &c->message_id));
    c->head.sender = smtp_sender_field;
    c->head.checks_id = true;
    c->holds_header = true;
    c->head.keeps_bcc = e->sent_copy;
    c->head.add_date = buf_slice(&c->date);
    c->head.add_message_id = buf_slice(&c->message_id);
    if (e->n_remotes > 0) {
        TRY(downgrade_begin(c));
        return submit_content_begin_signed(&c->outgoing);
    }
    return sign_for_journals(c);
}

void smtp_content_begin(struct smtp_content *c)
{
    struct smtp_session *s = c->session;
    c->head.user = s;
    c->head.finds_report = smtp_srs_is_addressed(&s->envelope);
    c->inspected = smtp_inspect_wanted(s);
    /* A trusted server's Authentication-Results are its own to make, and smtp_inspect.h handles those of spooled
     * mail. */
    if (s->role == SMTP_ROLE_SUBMISSION || (!c->inspected && smtp_session_from_outside(s))) {
        c->head.hostname = slice_str(smtp_session_authserv_id(s));
    }
    if (s->envelope.n_remotes > 0) {
        c->head.delivered_to = record_delivered_to;
        c->head.checks_id =
            s->envelope.n_targets + s->envelope.n_lists == 0; /* A mailbox gets the bytes that were sent. */
    }
    const enum err measured = smtp_paths_find_long_lists(&s->envelope);
    refuse_on_error(c, smtp_body_begin(&c->body, s));
    refuse_on_error(c, measured);
    if (s->role == SMTP_ROLE_SUBMISSION && !smtp_content_refused(c)) {
        refuse_on_error(c, prepare_submission(c));
    }
    if (s->envelope.options.binary && !smtp_content_refused(c)) {
        refuse_on_error(c, smtp_binary_init(&c->binary, smtp_session_bare_in_chunks(s)));
    }
}

/* --- the bytes --- */

static enum err write_converted(struct smtp_content *c, struct smtp_status st, const struct buf *lines)
{
    if (st.code != 250) {
        smtp_content_refuse(c, st);
        return OK;
    }
    TRY(write_bytes(c, buf_slice(lines)));
    return smtp_body_charge_memory(&c->body, msg_binary_memory(c->binary.parts));
}

/* The client's bytes, which follow our fields. They may get the message refused. */
static enum err write_incoming(struct smtp_content *c, struct slice bytes)
{
    if (c->downgrade != NULL) { /* submission does not offer BINARYMIME */
        TRY(downgrade_feed(c->downgrade, bytes));
        return smtp_body_charge_memory(&c->body, downgrade_memory(c->downgrade));
    }
    if (!c->session->envelope.options.binary) {
        return write_bytes(c, bytes);
    }
    SCOPED_BUF(lines, SMTP_BINARY_OUT_BYTES_MAX);
    return write_converted(c, smtp_binary_feed(&c->binary, bytes, &lines), &lines);
}

/* Authentication-Results stands above our Received (RFC 8601, 4). */
static enum err write_results(struct smtp_content *c)
{
    if (c->outgoing.results.n == 0) {
        return OK;
    }
    TRY(write_bytes(c, slice_str("Authentication-Results: ")));
    TRY(write_bytes(c, c->outgoing.results));
    return write_bytes(c, slice_str("\r\n"));
}

static enum err write_trace(struct smtp_content *c)
{
    struct smtp_session *s = c->session;
    struct smtp_trace t = {
        .hostname = s->cfg->hostname,
        .id = s->envelope.id,
        .helo = s->helo,
        .ip = s->role == SMTP_ROLE_SUBMISSION || c->replaced ? NULL : conn_peer_ip(s->conn),
        .name = s->xclient.name,
        .tls = conn_is_tls(s->conn) ? conn_tls_description(s->conn) : "",
        .mailbox = s->envelope.n_rcpts == 1 ? s->envelope.rcpts[0].address : NULL,
        .reverse_path = s->envelope.reverse_path,
        .now_s = smtp_session_wall_s(s),
        .lmtp = s->role == SMTP_ROLE_LMTP,
        .extended = s->xclient.proto == SMTP_XCLIENT_PROTO_UNKNOWN ? s->extended
                                                                   : s->xclient.proto == SMTP_XCLIENT_PROTO_EXTENDED,
        .authenticated = s->authenticated,
        .utf8 = s->envelope.options.utf8,
    };
    SCOPED_BUF(b, 4096);
    if (s->envelope.n_remotes > 0 && !utf8_is_ascii(slice_str(t.mailbox))) {
        t.mailbox = NULL; /* the next server shall not need SMTPUTF8 for a field of ours */
    }
    TRY(smtp_trace_format(&t, &b));
    struct slice fields = buf_slice(&b);
    c->outgoing.skip = (uint32_t)slice_find(fields, '\n') + 1; /* Return-Path is for mailboxes only */
    TRY(smtp_body_write(&c->body, slice_sub(fields, 0, c->outgoing.skip)));
    TRY(write_results(c));
    return write_bytes(c, slice_sub(fields, c->outgoing.skip, fields.n));
}

static struct smtp_status check_authors(struct smtp_session *s, const struct smtp_head_people *people,
                                        struct identity_authors *out)
{
    const struct smtp_status st = smtp_sender_check_authors(s, people, out);
    if (st.code != 250) {
        return st;
    }
    s->envelope.unproven_authors =
        out->foreign ? forgery_authors_of_user(people->from, s->account.name, out->domain) : 0;
    const enum err err = smtp_journal_add_authors(s, people->from);
    if (err == ERR_LIMIT) {
        return (struct smtp_status){552, "5.5.3", "too many recipients for a message with this From address"};
    }
    return smtp_status_of(err, false);
}

static enum err check_header(struct smtp_content *c)
{
    struct smtp_session *s = c->session;
    const struct smtp_head_people people = smtp_head_people_of(&c->head);
    struct identity_authors authors = {.domain = NULL};
    struct smtp_status st = c->verdict;
    if (c->head.received > s->cfg->received_max) {
        st = (struct smtp_status){554, "5.4.6", "too many hops, this message is in a loop"};
    } else if (smtp_envelope_loops(&s->envelope, NULL)) {
        st = smtp_status_of_loop();
    } else if (s->role == SMTP_ROLE_SUBMISSION) {
        st = check_authors(s, &people, &authors);
        c->inspect.verifies = authors.foreign && smtp_inspect_may_verify_submission(s);
        c->inspected = c->inspected || c->inspect.verifies;
        c->outgoing.flags |= authors.pending ? QUEUE_FLAG_PENDING : 0;
    } else if (c->head.proven_only && s->envelope.to_pending) {
        st = (struct smtp_status){550, "5.7.1", "this message is only for domains whose owner is proven"};
    }
    if (st.code == 250) {
        st = smtp_srs_check(s, &c->head);
    }
    if (st.code != 250) {
        smtp_content_refuse(c, st);
    }
    if (smtp_content_refused(c) || !s->authenticated) {
        return OK;
    }
    TRY(sign_for_journals(c));
    if (s->envelope.n_remotes == 0 && !c->body.spools && c->outgoing.dkim == NULL) {
        return OK;
    }
    return submit_content_set_author(&c->outgoing, s->account.name, authors.domain);
}

/* Text without a header may be of any length. A header that is too long to be kept in memory cannot be checked. */
static enum err write_for_inspection(struct smtp_content *c, struct slice bytes)
{
    TRY(smtp_inspect_write(&c->inspect, bytes));
    if (c->inspect.mail.state == SPOOLED_CUT && c->head.state != SMTP_HEAD_BODY &&
        smtp_session_from_outside(c->session)) {
        smtp_content_refuse(c, (struct smtp_status){552, "5.3.4", "the header is too large"});
        return OK;
    }
    return smtp_body_charge_memory(&c->body, smtp_inspect_memory(&c->inspect));
}

static enum err pass_on(struct smtp_content *c, struct slice bytes)
{
    if (c->inspected) {
        return write_for_inspection(c, bytes);
    }
    if (c->outgoing.skip == 0) {
        TRY(write_trace(c));
    }
    return write_incoming(c, bytes);
}

/* What the header filter has let through. */
static enum err write_filtered(struct smtp_content *c, struct slice bytes)
{
    if (c->head.state == SMTP_HEAD_BODY) {
        TRY(check_header(c));
    } else if (smtp_inspect_may_verify_submission(c->session)) { /* its author is not known yet */
        c->inspected = true;
    }
    if (smtp_content_refused(c)) {
        return OK;
    }
    if (c->head.state == SMTP_HEAD_BODY) {
        c->session->envelope.sent_bcc = smtp_head_bcc(&c->head);
        TRY(smtp_body_end_header(&c->body));
    }
    return pass_on(c, bytes);
}

static enum err filter_content(struct smtp_content *c, struct slice bytes)
{
    if (c->head.state == SMTP_HEAD_BODY) {
        return pass_on(c, bytes);
    }
    SCOPED_BUF(filtered, bytes.n + FIELDS_BYTES_MAX + SMTP_HEAD_EXTRA_BYTES);
    uint8_t *scratch;
    TRY(buf_reserve(&filtered, bytes.n, &scratch)); /* or it grows line by line */
    TRY(smtp_head_feed(&c->head, bytes, &filtered));
    return write_filtered(c, buf_slice(&filtered));
}

/* Passes on the held bytes and `rest`. An incomplete header is not repaired, because a signature may still follow. */
static enum err release_header(struct smtp_content *c, bool complete, struct slice rest)
{
    SCOPED_BUF(text, 2 * SMTP_REPAIR_BYTES_MAX + rest.n);
    const struct slice held = buf_slice(&c->held);
    const char *author = c->session->envelope.n_remotes > 0 ? c->session->account.name : NULL;
    c->holds_header = false;
    if (complete) {
        TRY(smtp_repair_header(held, author, &text));
    } else {
        TRY(buf_append_slice(&text, held));
    }
    buf_fini(&c->held);
    TRY(buf_append_slice(&text, rest));
    return filter_content(c, buf_slice(&text));
}

static bool ends_with_empty_line(struct slice text)
{
    return slice_eq_str(text, "\r\n") || (text.n >= 3 && slice_eq_str(slice_sub(text, text.n - 3, text.n), "\n\r\n"));
}

static enum err keep_content(struct smtp_content *c, struct slice bytes)
{
    if (!c->holds_header) {
        return filter_content(c, bytes);
    }
    while (bytes.n > 0) {
        const struct slice line = slice_sub(bytes, 0, slice_find(bytes, '\n') + 1);
        if (c->held.len + line.n > SMTP_REPAIR_BYTES_MAX) {
            return release_header(c, false, bytes);
        }
        TRY(buf_append_slice(&c->held, line));
        bytes = slice_sub(bytes, line.n, bytes.n);
        if (ends_with_empty_line(buf_slice(&c->held))) {
            return release_header(c, true, bytes);
        }
    }
    return OK;
}

void smtp_content_write(struct smtp_content *c, struct slice bytes)
{
    c->bytes += bytes.n;
    if (c->bytes > c->session->cfg->message_bytes_max) {
        refuse_on_error(c, ERR_LIMIT);
    }
    if (takes_more(c)) {
        refuse_on_error(c, keep_content(c, bytes));
    }
}

/* --- the end --- */

static enum err finish_header(struct smtp_content *c)
{
    SCOPED_BUF(filtered, FIELDS_BYTES_MAX + SMTP_HEAD_EXTRA_BYTES);
    TRY(smtp_head_finish(&c->head, &filtered));
    return write_filtered(c, buf_slice(&filtered));
}

static bool is_forward(const struct smtp_content *c)
{
    return c->session->role != SMTP_ROLE_SUBMISSION && c->session->envelope.n_remotes > 0;
}

/* Each mail of the envelope has its own copy of the field, and they must all fit into the request. */
static enum err add_forward_id(struct smtp_content *c)
{
    struct smtp_envelope *e = &c->session->envelope;
    const char *hostname = c->session->cfg->hostname;
    const size_t bytes = e->n_mails * (sizeof("Message-ID: <@>\r\n") + strlen(e->id) + strlen(hostname));
    if (e->bytes + bytes > SMTP_TARGET_BYTES_MAX) {
        return OK;
    }
    e->bytes += bytes;
    return submit_content_add_id(&c->outgoing, e->id, hostname);
}

static enum err write_spooled(struct smtp_content *c)
{
    SCOPED_BUF(scratch, SPOOLED_PIECE_BYTES);
    struct slice piece = slice_make(NULL, 0);
    c->outgoing.verdicts = smtp_inspect_verdicts(&c->inspect);
    c->outgoing.results = buf_slice(&c->inspect.results);
    if (c->session->envelope.n_mails > 0 && !c->session->authenticated) {
        submit_content_begin_sealed(&c->outgoing, c->session->envelope.id);
    }
    if (is_forward(c) && submit_content_needs_id(&c->inspect.mail)) {
        TRY(add_forward_id(c));
    }
    TRY(write_trace(c));
    for (uint64_t at = 0; takes_more(c) && at < spooled_bytes(&c->inspect.mail); at += piece.n) {
        TRY(spooled_read(&c->inspect.mail, at, &scratch, &piece));
        TRY(write_incoming(c, piece));
        fiber_yield();
    }
    spooled_fini(&c->inspect.mail);
    return OK;
}

/* A filter may have changed the fields that name the author, so they must pass the sender checks again. */
static enum err check_filtered_authors(struct smtp_content *c, const struct smtp_people_copy *before,
                                       struct smtp_status *out)
{
    struct smtp_session *s = c->session;
    struct identity_authors authors;
    SCOPED(smtp_people_copy_fini) struct smtp_people_copy now = {0};
    TRY(smtp_people_copy_init(&now, buf_slice(&c->inspect.mail.header)));
    if (smtp_people_copy_equal(before, &now)) {
        return OK;
    }
    const struct smtp_head_people people = smtp_people_copy_fields(&now);
    *out = check_authors(s, &people, &authors);
    if (out->code != 250) {
        return OK;
    }
    c->outgoing.flags |= authors.pending ? QUEUE_FLAG_PENDING : 0;
    return submit_content_set_author(&c->outgoing, s->account.name, authors.domain);
}

/* The relay cannot encode a header that a milter has signed. So a header stays in UTF-8 only if it has no ASCII form.
 */
static bool needs_utf8_header(const struct smtp_content *c)
{
    SCOPED_BUF(ascii, QUEUED_HEADER_BYTES_MAX);
    return c->session->envelope.options.utf8 &&
           queued_header_to_ascii(buf_slice(&c->inspect.mail.header), &ascii) != OK;
}

/* A milter must sign what will leave. The message passes `downgrade` afterwards too, since filters may add text. */
static enum err convert_for_filters(struct smtp_content *c)
{
    bool needed = false;
    if (c->downgrade != NULL) {
        TRY(submit_downgrade_needed(&c->inspect.mail, &needed));
    }
    if (!needed) {
        return OK;
    }
    SCOPED(spooled_fini) struct spooled_message other = {.body.fd = -1};
    spooled_init(&other, smtp_session_spool(c->session));
    TRY(submit_downgrade(&c->inspect.mail, needs_utf8_header(c), &other));
    const struct spooled_message original = c->inspect.mail;
    c->inspect.mail = other;
    other = original;
    return OK;
}

static enum err filter_spooled(struct smtp_content *c, struct smtp_status *out)
{
    const bool filters_user = c->session->authenticated && smtp_session_filters(c->session) != NULL;
    SCOPED(smtp_people_copy_fini) struct smtp_people_copy before = {0};
    TRY(smtp_inspect_finish(&c->inspect));
    if (filters_user) {
        TRY(convert_for_filters(c));
        TRY(smtp_people_copy_init(&before, buf_slice(&c->inspect.mail.header)));
    }
    *out = smtp_verdict(c->session, &c->inspect.mail, smtp_inspect_verdicts(&c->inspect));
    if (!filters_user || out->code != 250) {
        return OK;
    }
    return check_filtered_authors(c, &before, out);
}

/* Puts a text of ours in place of the spooled message, and forgets everything that says where that came from. */
static enum err replace_spooled(struct smtp_content *c, struct slice text)
{
    struct smtp_envelope *e = &c->session->envelope;
    SCOPED_BUF(unused, text.n + SMTP_HEAD_EXTRA_BYTES);
    c->replaced = true;
    e->reverse_path[0] = '\0';
    e->unproven_authors = 0;
    smtp_inspect_fini(&c->inspect);
    smtp_inspect_init(&c->inspect, c->session);
    c->inspect.verifies = false;
    smtp_head_fini(&c->head);
    smtp_head_init(&c->head);
    TRY(smtp_head_feed(&c->head, text, &unused));
    c->head.has_8bit = e->options.utf8 = !utf8_is_ascii(slice_str(e->rcpts[0].srs_sender));
    return smtp_inspect_write(&c->inspect, text);
}

static enum err replace_late_bounce(struct smtp_content *c)
{
    struct smtp_session *s = c->session;
    SCOPED_BUF(dsn, DSN_BYTES_MAX);
    if (!smtp_srs_passes_bounce_back(&s->envelope)) {
        return OK;
    }
    const struct dsn_returned returned = {.backend = s->cfg->backend,
                                          .hostname = s->cfg->hostname,
                                          .id = s->envelope.id,
                                          .srs_address = s->envelope.rcpts[0].address,
                                          .sender = s->envelope.rcpts[0].srs_sender,
                                          .now_ms = 1000 * (uint64_t)smtp_session_wall_s(s)};
    TRY(dsn_returned_write(&returned, &c->inspect.mail, &dsn));
    if (dsn.len == 0) {
        return OK;
    }
    return replace_spooled(c, buf_slice(&dsn));
}

/* A webmail that stops waiting for the filters just closes its socket. A client that only shuts down its sending side
 * has sent QUIT before. */
static bool client_has_given_up(const struct smtp_session *s)
{
    return conn_gone(s->conn) || (s->authenticated && smtp_session_filters(s) != NULL && conn_input_ended(s->conn));
}

static enum err check_spooled(struct smtp_content *c)
{
    struct smtp_status st;
    if (c->session->role == SMTP_ROLE_SUBMISSION && !c->inspect.verifies && smtp_session_filters(c->session) == NULL &&
        !smtp_inspect_needs_screening(&c->session->envelope)) {
        return write_spooled(c);
    }
    TRY(filter_spooled(c, &st));
    if (st.code != 250 || c->session->envelope.discarded) {
        smtp_content_refuse(c, st);
        return OK;
    }
    if (client_has_given_up(c->session)) { /* the client can hear no reply, and will send the message again */
        return ERR_CLOSED;
    }
    if (!c->session->authenticated) {
        TRY(replace_late_bounce(c));
    }
    c->body.spools = c->body.spools || smtp_sieve_wanted(c->session); /* A stopped forward adds a target. */
    if (smtp_session_from_outside(c->session)) {
        TRY(spooled_end_cut_header(&c->inspect.mail));
    }
    return write_spooled(c);
}

static enum err finish_binary(struct smtp_content *c)
{
    SCOPED_BUF(lines, SMTP_BINARY_OUT_BYTES_MAX);
    return write_converted(c, smtp_binary_finish(&c->binary, &lines), &lines);
}

static void author_note(struct smtp_content *c)
{
    struct smtp_session *s = c->session;
    smtp_head_from(&c->head, c->header_from);
    pb__trace_author__init(&c->author);
    c->author.header_from = c->header_from;
    c->author.has_others =
        backend_has(s->cfg->backend, FEATURE_MATCHES) && smtp_head_has_other_authors(&c->head, c->header_from);
    c->author.account = s->authenticated ? s->account.id.v : 0;
    s->envelope.author = &c->author;
}

static enum err sign_and_commit(struct smtp_content *c)
{
    const struct smtp_mail_options *o = &c->session->envelope.options;
    if (o->utf8 && c->head.has_8bit) {
        c->outgoing.flags |= QUEUE_FLAG_UTF8;
    }
    if (c->head.tls_optional && (o->flags & QUEUE_FLAG_REQUIRETLS) == 0) { /* RFC 8689, 4.1 */
        c->outgoing.flags |= QUEUE_FLAG_TLS_OPTIONAL;
    }
    if (is_forward(c) && !c->inspected && !c->head.has_message_id && !c->head.id_signed) {
        TRY(add_forward_id(c));
    }
    TRY(submit_content_end(&c->outgoing));
    TRY(smtp_caught_check_again(c->session));
    TRY(smtp_paths_list_caught(&c->session->envelope));
    if (backend_has(c->session->cfg->backend, FEATURE_TRACE)) { /* without memory the mail is not traced */
        c->session->envelope.message_id =
            arena_slice_str(c->session->envelope.arena, trace_id_bare(smtp_head_id(&c->head)));
    }
    if (c->session->envelope.message_id != NULL && backend_has(c->session->cfg->backend, FEATURE_TRACE_USERS)) {
        author_note(c);
    }
    smtp_body_deliver(&c->body, &c->outgoing);
    return OK;
}

void smtp_content_commit(struct smtp_content *c)
{
    uint64_t begin_us = clock_perf_us();
    if (takes_more(c) && c->held.len > 0) {
        refuse_on_error(c, release_header(c, true, slice_str("")));
    }
    /* When storage has failed in the middle of the header, half a From field is no reason to refuse for good. */
    if (takes_more(c) && c->head.state != SMTP_HEAD_BODY) {
        refuse_on_error(c, finish_header(c));
    }
    if (!smtp_content_refused(c)) {
        refuse_on_error(c, smtp_lookup_check_owners(c->session));
    }
    if (!smtp_content_refused(c) && c->inspected) {
        refuse_on_error(c, check_spooled(c));
    }
    if (takes_more(c) && c->downgrade != NULL) {
        refuse_on_error(c, downgrade_finish(c->downgrade));
    }
    if (takes_more(c) && c->session->envelope.options.binary && !c->session->envelope.discarded) {
        refuse_on_error(c, finish_binary(c));
    }
    if (!smtp_content_refused(c) && !c->session->envelope.discarded) {
        refuse_on_error(c, sign_and_commit(c));
        smtp_metric_deliver_us(c->session->role, clock_perf_us() - begin_us);
    }
}
