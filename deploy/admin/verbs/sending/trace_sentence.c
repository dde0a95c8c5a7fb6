/* An event of the trace, for somebody who does not know SMTP. */
#include "deploy/admin/verbs/sending/trace.h"
#include "storage/queue/queue_scope.h"

#define NAMED_RECIPIENTS_MAX 3
#define EVENT(name) PB__TRACE_EVENT__KIND__##name

static const char *const predicates[] = {
    [EVENT(ACCEPTED)] = "was accepted",
    [EVENT(DELIVERED)] = "was delivered",
    [EVENT(DEFERRED)] = "could not be delivered yet, and will be tried again",
    [EVENT(FAILED)] = "could not be delivered, and has bounced",
    [EVENT(EXPIRED)] = "could not be delivered in time, and has bounced",
    [EVENT(HELD)] = "is on hold, and waits until it is released",
    [EVENT(RELEASED)] = "was released from its hold",
    [EVENT(RETRIED)] = "is tried again now, as an administrator has asked",
    [EVENT(DROPPED)] = "was deleted from the queue, and nobody was told",
    [EVENT(BOUNCED)] = "was returned to its sender by an administrator",
    [EVENT(NOTIFIED)] = "has caused a delivery report",
    [EVENT(JUNK)] = "was delivered as junk",
    [EVENT(FORWARDED)] = "was forwarded by a rule of the mailbox, which kept no copy",
    [EVENT(DISCARDED)] = "was discarded",
    [EVENT(REFUSED)] = "was refused",
    [EVENT(SKIPPED)] = "was skipped",
    [EVENT(REMOVED)] = "was removed from the mailbox by an administrator",
};

/* By the subject and the detail of an enhanced status code (RFC 3463). */
static const struct {
    const char *code;
    const char *meaning;
} meanings[] = {
    {".1.1", "The address does not exist."},
    {".1.2", "The recipient's domain does not exist, or does not accept mail."},
    {".1.10", "The recipient's domain does not accept mail."},
    {".2.1", "The mailbox is disabled."},
    {".2.2", "The mailbox is full."},
    {".2.3", "The message is too large."},
    {".3.4", "The message is too large."},
    {".4.1", "The recipient's mail server could not be reached."},
    {".4.2", "The connection to the recipient's mail server broke."},
    {".4.3", "The recipient's mail server could not be looked up in DNS."},
    {".4.4", "No mail server was found for the recipient."},
    {".4.6", "The message is caught in a forwarding loop."},
    {".7.23", "The sender's domain does not allow the sending server (SPF)."},
    {".7.26", "The message failed the checks that authenticate its sender."},
};

static const char *const junk_causes[] = {
    [PB__JUNK_CAUSE__JUNK_DMARC] = "The domain in its From field has not authenticated it (DMARC).",
    [PB__JUNK_CAUSE__JUNK_SPAM] = "A filter has classified it as likely spam.",
    [PB__JUNK_CAUSE__JUNK_BLOCKED] = "Its sender is on the mailbox's blocklist.",
    [PB__JUNK_CAUSE__JUNK_MILTER] = "A mail filter (milter) has quarantined it, or has refused this recipient.",
};

const char *verb_trace_via(const Pb__TraceEvent *event)
{
    const char *first = event->named[0] != '\0' ? event->named : event->forwarder;
    if (event->masked || event->journal || first[0] == '*' || first[0] == '@') {
        return "";
    }
    return first;
}

const char *verb_trace_other_from(const Pb__TraceEvent *event)
{
    return slice_ieq_str(slice_str(event->sender), event->header_from) ? "" : event->header_from;
}

static enum err recipients_write(const Pb__TraceEvent *event, struct buf *out)
{
    if (event->n_recipients == 0) {
        return buf_append_str(out,
                              verb_trace_via(event)[0] != '\0' ? "another address" : "an address that forwards it");
    }
    for (size_t i = 0; i < event->n_recipients && i < NAMED_RECIPIENTS_MAX; i++) {
        TRY(buf_printf(out, "%s%s", i == 0 ? "" : ", ", event->recipients[i]));
    }
    if (event->n_recipients <= NAMED_RECIPIENTS_MAX) {
        return OK;
    }
    return buf_printf(out, " and %zu more", event->n_recipients - NAMED_RECIPIENTS_MAX);
}

/* "The message from a to b, forwarded to c," */
static enum err message_write(const Pb__TraceEvent *event, struct buf *out)
{
    const char *first = verb_trace_via(event);
    const bool forwarded = first[0] != '\0';
    if (event->journal) {
        TRY(buf_append_str(out, "The journal's copy to "));
    } else if (event->sender[0] == '\0') {
        TRY(buf_append_str(out, "The automatic message to "));
    } else {
        TRY(buf_printf(out, "The message from %s to ", event->sender));
    }
    if (forwarded) {
        TRY(buf_printf(out, "%s, forwarded to ", first));
    }
    TRY(recipients_write(event, out));
    return buf_append_str(out, forwarded ? ", " : " ");
}

static const char *predicate_of(const Pb__TraceEvent *event)
{
    if (event->kind == EVENT(REFUSED) && event->reply != NULL && event->reply->status[0] == '4') {
        return "was refused for now, so its sender should try again";
    }
    if (event->kind == EVENT(DISCARDED) && event->reason[0] == '\0') {
        return "was not stored, as a rule of the mailbox has asked";
    }
    if (event->kind == EVENT(ACCEPTED) && event->due_ms != 0) {
        return "was accepted, and waits for the time that its sender has chosen";
    }
    if ((size_t)event->kind >= sizeof(predicates) / sizeof(predicates[0])) {
        return "has an event that this version does not know";
    }
    return predicates[event->kind];
}

static enum err place_write(const Pb__TraceEvent *event, struct buf *out)
{
    if (strcmp(event->folder, "INBOX") == 0) {
        TRY(buf_append_str(out, " to the inbox"));
    } else if (event->folder[0] != '\0') {
        TRY(buf_printf(out, " to the folder \"%s\"", event->folder));
    }
    if (event->account[0] == '\0' || (event->n_recipients > 0 && strcmp(event->account, event->recipients[0]) == 0)) {
        return buf_append_str(out, ".");
    }
    return buf_printf(out, event->folder[0] != '\0' ? " of %s." : ". The mailbox is that of %s.", event->account);
}

static enum err skipped_write(const Pb__TraceEvent *event, struct buf *out)
{
    TRY(message_write(event, out));
    if (event->account[0] == '\0') {
        return buf_append_str(out, "was not delivered to a target of the alias, since that user was removed.");
    }
    return buf_printf(out, "was not delivered to the target %s, since that user was removed or is unknown.",
                      event->account);
}

static enum err reply_write(const Pb__QueueReply *reply, struct buf *out)
{
    const char *meaning = NULL;
    for (size_t i = 0; i < sizeof(meanings) / sizeof(meanings[0]) && reply->status[0] != '\0'; i++) {
        if (strcmp(reply->status + 1, meanings[i].code) == 0 && reply->status[0] != '2') {
            meaning = meanings[i].meaning;
            TRY(buf_printf(out, " %s", meaning));
        }
    }
    if (reply->remote) {
        return buf_printf(out, " The server %s answered: \"%s\"", reply->host, reply->text);
    }
    if (reply->status[0] == '2' || reply->text[0] == '\0' || (meaning != NULL && reply->host[0] == '\0')) {
        return OK;
    }
    return buf_printf(out, " The reason: %s.", reply->text);
}

static enum err junk_write(const Pb__TraceEvent *event, struct buf *out)
{
    const size_t cause = (size_t)event->junk_cause;
    if (cause < sizeof(junk_causes) / sizeof(junk_causes[0]) && junk_causes[cause] != NULL) {
        TRY(buf_printf(out, " %s", junk_causes[cause]));
    }
    if (event->not_forwarded) {
        TRY(buf_append_str(out, " If the mailbox has a forward, the message was not forwarded."));
    }
    return buf_append_str(out, " POP3 does not show the Junk folder.");
}

enum err verb_trace_sentence(const void *of, struct buf *out)
{
    const Pb__TraceEvent *event = of;
    if (event->kind == EVENT(ACCOUNT_RELEASED)) {
        return buf_printf(out, "%s may send mail to other servers again.", queue_scope_responsible(event));
    }
    if (event->kind == EVENT(SKIPPED)) {
        return skipped_write(event, out);
    }
    if (event->kind == EVENT(ACCOUNT_HELD)) {
        TRY(buf_printf(out, "All mail from %s to other servers is on hold.", queue_scope_responsible(event)));
    } else {
        TRY(message_write(event, out));
        TRY(buf_append_str(out, predicate_of(event)));
        TRY(place_write(event, out));
    }
    if (event->kind == EVENT(JUNK)) {
        TRY(junk_write(event, out));
    }
    if (event->reply != NULL) {
        TRY(reply_write(event->reply, out));
    }
    if (event->reason[0] != '\0') {
        TRY(buf_printf(out, event->kind == EVENT(NOTIFIED) ? " It says: %s." : " The reason: %s.", event->reason));
    }
    if (verb_trace_other_from(event)[0] == '\0' || event->kind == EVENT(ACCOUNT_HELD)) {
        return OK;
    }
    return buf_printf(out, " Its From field says %s.", event->header_from);
}
