#include "frontend/mail/dsn/dsn_foreign.h"

#include "frontend/sieve/sieve.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/message/mail_address.h"

#define DELIMITER_BYTES_MAX 72 /* A MIME delimiter is "--" and a boundary of up to 70 bytes (RFC 2046, 5.1.1). */

/* The gravest comes first. */
static const struct {
    const char *word;
    Pb__QueueAction action;
} foreign_actions[] = {{"failed", PB__QUEUE_ACTION__ACTION_FAILED},
                       {"delayed", PB__QUEUE_ACTION__ACTION_DELAYED},
                       {"relayed", PB__QUEUE_ACTION__ACTION_RELAYED},
                       {"expanded", PB__QUEUE_ACTION__ACTION_RELAYED},
                       {"delivered", PB__QUEUE_ACTION__ACTION_DELIVERED}};
#define N_FOREIGN_ACTIONS (sizeof(foreign_actions) / sizeof(foreign_actions[0]))

/* Returns the position of a word in any letter case, or text.n. */
static size_t word_find(struct slice text, struct slice word)
{
    for (size_t at = 0; at + word.n <= text.n; at++) {
        if (slice_ieq(slice_sub(text, at, at + word.n), word)) {
            return at;
        }
    }
    return text.n;
}

static bool has_word(struct slice text, const char *word)
{
    return word_find(text, slice_str(word)) < text.n;
}

/* Returns the lines up to the next empty line, and removes them and that line. */
static struct slice paragraph_cut(struct slice *io_text)
{
    const struct slice all = *io_text;
    size_t bytes = 0;
    while (io_text->n > 0 && piece_take(io_text, '\n').n > 0) {
        bytes = all.n - io_text->n;
    }
    return slice_sub(all, 0, bytes);
}

/* Returns the value of the first field with this name, or an empty slice. */
static struct slice paragraph_value(struct slice paragraph, const char *wanted)
{
    struct slice name, value, line;
    while (msg_header_next(&paragraph, &name, &value, &line)) {
        if (slice_ieq_str(name, wanted)) {
            return slice_trim(value);
        }
    }
    return slice_str("");
}

/* --- the result --- */

/* status-code = class "." 1*3DIGIT "." 1*3DIGIT. Returns the length of the code with which the text begins, or 0. */
static size_t status_code_bytes(struct slice text)
{
    size_t at = 1;
    if (text.n == 0 || (text.p[0] != '2' && text.p[0] != '4' && text.p[0] != '5')) {
        return 0;
    }
    for (int i = 0; i < 2; i++) {
        const size_t dot = at++;
        while (at < text.n && text.p[at] >= '0' && text.p[at] <= '9') {
            at++;
        }
        if (dot >= text.n || text.p[dot] != '.' || at == dot + 1 || at > dot + 4) {
            return 0;
        }
    }
    return at;
}

static void status_keep(struct slice text, struct dsn_foreign *io)
{
    const size_t bytes = status_code_bytes(text);
    memcpy(io->status, text.p, bytes);
    io->status[bytes] = '\0';
}

/* A bounce in plain text quotes the server's reply, as in "550 5.1.1 unknown". A part of an IP address is no code. */
static void status_find_quoted(struct slice text, char first_digit, struct dsn_foreign *io)
{
    for (size_t at = 1; at < text.n && io->status[0] == '\0'; at++) {
        const size_t end = at + status_code_bytes(slice_sub(text, at, text.n));
        if (strchr(" -#", text.p[at - 1]) != NULL && text.p[at] == first_digit && end < text.n && text.p[end] != '.') {
            status_keep(slice_sub(text, at, end), io);
        }
    }
}

struct foreign_reader {
    struct dsn_foreign found;
    size_t gravest; /* An index into foreign_actions, or N_FOREIGN_ACTIONS. */
    bool is_other;  /* The message is a read receipt or a report of abuse, which also return a header. */
};

static void paragraph_read(struct slice paragraph, struct foreign_reader *io)
{
    const struct slice action = paragraph_value(paragraph, "Action");
    const struct slice disposition = paragraph_value(paragraph, "Disposition");
    for (size_t i = 0; i < io->gravest; i++) {
        if (slice_istarts_with(action, foreign_actions[i].word)) {
            io->gravest = i;
            status_keep(paragraph_value(paragraph, "Status"), &io->found);
        }
    }
    if (has_word(disposition, "automatic-action") && has_word(disposition, "deleted")) {
        io->gravest = 0;
        status_keep(slice_str("5.7.1"), &io->found);
    } else if (disposition.n > 0 || paragraph_value(paragraph, "Feedback-Type").n > 0) {
        io->is_other = true;
    }
    if (io->found.envid.n == 0) {
        io->found.envid = paragraph_value(paragraph, "Original-Envelope-Id");
    }
    if (io->found.returned.n == 0 && paragraph_value(paragraph, "Received").n > 0) {
        io->found.returned = paragraph;
    }
}

static bool begins_returned_part(struct slice paragraph)
{
    struct slice value = paragraph_value(paragraph, "Content-Type");
    const struct slice type = piece_take(&value, ';');
    return slice_ieq_str(type, "message/rfc822") || slice_ieq_str(type, "text/rfc822-headers") ||
           slice_ieq_str(type, "message/global") || slice_ieq_str(type, "message/global-headers");
}

static enum msg_encoding part_encoding(struct slice header)
{
    const struct slice name = paragraph_value(header, "Content-Transfer-Encoding");
    if (slice_ieq_str(name, "base64")) {
        return MSG_ENC_BASE64;
    }
    if (slice_ieq_str(name, "quoted-printable")) {
        return MSG_ENC_QP;
    }
    return MSG_ENC_8BIT;
}

/* Only the beginning of the subject counts, because the rest may quote the subject of the bounced message. */
static bool is_plain_warning(struct slice header)
{
    static const char *const subjects[] = {"Warning", "Delayed", "Delivery delayed",
                                           "Delivery Status Notification (Delay"};
    const struct slice subject = paragraph_value(header, "Subject");
    for (size_t i = 0; i < sizeof(subjects) / sizeof(subjects[0]); i++) {
        if (slice_istarts_with(subject, subjects[i])) {
            return true;
        }
    }
    return false;
}

static bool is_from_daemon(struct slice header)
{
    const struct slice from = paragraph_value(header, "From");
    return paragraph_value(header, "X-Failed-Recipients").n > 0 || has_word(from, "MAILER-DAEMON") ||
           has_word(from, "postmaster@") || !has_word(from, "@");
}

/* Returns whether the header looks like an automatic reply, although it has no Auto-Submitted field. */
static bool is_plain_reply(struct slice header)
{
    static const char *const subjects[] = {"Re:", "AW:", "Auto", "Out of", "Away", "Vacation"};
    const struct slice subject = paragraph_value(header, "Subject");
    bool marked = paragraph_value(header, "X-Autoreply").n > 0 || paragraph_value(header, "X-Autorespond").n > 0 ||
                  slice_ieq_str(paragraph_value(header, "Precedence"), "auto_reply");
    for (size_t i = 0; i < sizeof(subjects) / sizeof(subjects[0]); i++) {
        marked = marked || slice_istarts_with(subject, subjects[i]);
    }
    return marked && !is_from_daemon(header);
}

static void plain_result_find(struct slice header, struct slice explanation, struct dsn_foreign *io)
{
    if (io->returned.n > 0) {
        explanation.n = (size_t)(io->returned.p - explanation.p);
    }
    if (is_plain_warning(header)) {
        io->action = PB__QUEUE_ACTION__ACTION_DELAYED;
        status_find_quoted(explanation, '4', io);
    } else {
        io->action = PB__QUEUE_ACTION__ACTION_FAILED;
        status_find_quoted(explanation, '5', io);
    }
}

/* Returns the delimiter line of the first MIME part, or an empty slice if the message is not a multipart. */
static struct slice first_delimiter(struct slice header, struct slice body)
{
    const bool has_parts = slice_istarts_with(paragraph_value(header, "Content-Type"), "multipart/");
    while (has_parts && body.n > 0) {
        const struct slice line = piece_take(&body, '\n');
        if (slice_istarts_with(line, "--")) {
            return slice_sub(line, 0, DELIMITER_BYTES_MAX);
        }
    }
    return slice_str("");
}

/* Returns the text from the next MIME delimiter on, or an empty slice if no delimiter follows. */
static struct slice after_part(struct slice text, struct slice delimiter)
{
    if (delimiter.n == 0) {
        return slice_str("");
    }
    return slice_sub(text, word_find(text, delimiter), text.n);
}

/* The text is read in paragraphs and not as MIME, because many bounces have no parts or faulty ones. */
bool dsn_foreign_read(struct slice text, struct dsn_foreign *out)
{
    struct foreign_reader r = {.found = {.envid = slice_str(""), .returned = slice_str("")},
                               .gravest = N_FOREIGN_ACTIONS};
    const struct slice header = paragraph_cut(&text);
    const struct slice explanation = text;
    const struct slice delimiter = first_delimiter(header, text);
    while (text.n > 0) {
        const bool had_returned = r.found.returned.n > 0;
        const struct slice paragraph = paragraph_cut(&text);
        if (begins_returned_part(paragraph)) {
            r.found.returned = paragraph_cut(&text);
            r.found.encoding = part_encoding(paragraph);
            break;
        }
        paragraph_read(paragraph, &r);
        /* Skip the rest of this MIME part. It quotes the bounced message's body, which may look like a report. */
        if (!had_returned && r.found.returned.n > 0) {
            text = after_part(text, delimiter);
        }
    }
    if (r.gravest < N_FOREIGN_ACTIONS) {
        r.found.action = foreign_actions[r.gravest].action;
    } else if (!r.is_other && (r.found.returned.n > 0 || !is_plain_reply(header))) {
        plain_result_find(header, explanation, &r.found);
    } else {
        return false;
    }
    *out = r.found;
    return true;
}

/* --- the address that the sender gave --- */

/* Returns the address that a trace field names, or an empty slice. */
static struct slice trace_recipient(struct slice name, struct slice value)
{
    if (slice_ieq_str(name, "Delivered-To") || slice_ieq_str(name, SIEVE_REDIRECTED_FIELD)) {
        return slice_trim(value);
    }
    if (!slice_ieq_str(name, "Received")) {
        return slice_str("");
    }
    struct slice rest = slice_sub(value, word_find(value, slice_str("for <")) + strlen("for <"), value.n);
    return piece_cut(&rest, '>');
}

/* Whether the list has the address, and not only one that ends or begins with it. */
static bool list_has_address(struct slice list, struct slice address)
{
    const size_t at = word_find(list, address);
    const size_t end = at + address.n;
    return at < list.n && (at == 0 || !mail_local_octet_is_plain(list.p[at - 1])) &&
           (end == list.n || !mail_local_octet_is_plain(list.p[end]));
}

/* Returns whether a Received field records an authenticated submission to `hostname`. */
static bool is_submission(struct slice received, const char *hostname)
{
    struct slice rest = slice_sub(received, word_find(received, slice_str(hostname)) + strlen(hostname), received.n);
    if (!slice_istarts_with(rest, " with ")) {
        return false;
    }
    rest = slice_sub(rest, strlen(" with "), rest.n);
    struct slice line = piece_take(&rest, '\n');
    return slice_iamong(piece_cut(&line, ' '), "ESMTPA ESMTPSA UTF8SMTPA UTF8SMTPSA ");
}

size_t dsn_foreign_recipients(struct slice returned, const char *hostname, struct slice out[DSN_FOREIGN_ADDRESSES_MAX])
{
    const struct slice to = paragraph_value(returned, "To");
    const struct slice cc = paragraph_value(returned, "Cc");
    struct slice name, value, line;
    size_t n = 0;
    /* The search stops at the submission's Received field. Older fields belong to an earlier delivery of a resent
     * message. */
    bool submitted = false;
    for (int searches = 0; !submitted && msg_header_next(&returned, &name, &value, &line);) {
        submitted = slice_ieq_str(name, "Received") && is_submission(value, hostname);
        const struct slice address = trace_recipient(name, value);
        if (address.n == 0 || address.n > MAIL_LOCAL_BYTES_MAX + DOMAIN_BYTES_MAX) {
            continue;
        }
        if (slice_ieq_str(name, SIEVE_REDIRECTED_FIELD) &&
            (++searches > DSN_FOREIGN_ADDRESSES_MAX ||
             (!list_has_address(to, address) && !list_has_address(cc, address)))) {
            n = 0;
            continue;
        }
        n = size_min(n + 1, DSN_FOREIGN_ADDRESSES_MAX);
        memmove(out + 1, out, (n - 1) * sizeof(*out));
        out[0] = address;
    }
    return n;
}
