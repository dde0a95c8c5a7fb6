#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/sending/trace.h"
#include "proto/base/scope.h"
#include "proto/mail/trace_id.h"
#include "storage/mailbox/pb.h"
#include "storage/queue/queue_scope.h"

#define DETAILS_BYTES_MAX (1024 * 1024)

const struct verb_cell verb_trace_cells[] = {
    {"time", CELL_TIME_MS, "Time at which the event occurred."},
    {"id", CELL_TEXT, "Queue ID of the message."},
    {"event", CELL_TEXT,
     "Type of the event, such as `accepted`, `delivered`, `junk`, `forwarded`, `deferred`, `failed`, `refused` or "
     "`removed`."},
    {"details", CELL_TEXT, "Details of the event, as one line of text.", .only = FORM_TABLE},
    {"shard", CELL_NUMBER,
     "Number of the shard that recorded the event. Always 0 for callers who are limited to a tenant, domain or user.",
     .only = FORM_JSON},
    {"from", CELL_TEXT, "Envelope sender of the message.", .only = FORM_JSON},
    {"user", CELL_TEXT, "The login that sent the message, or the alias that forwarded it. May be empty.",
     .only = FORM_JSON},
    {"to", CELL_TEXTS, "Recipients that the event applies to.", .only = FORM_JSON},
    {"host", CELL_TEXT, "Host that was contacted, if the event is a delivery attempt.", .only = FORM_JSON},
    {"status", CELL_TEXT, "Enhanced status code of the delivery attempt.", .only = FORM_JSON},
    {"reply", CELL_TEXT, "Text of the reply to the delivery attempt.", .only = FORM_JSON},
    {"tls", CELL_TEXT, "TLS encryption that was used for the connection.", .only = FORM_JSON},
    {"reason", CELL_TEXT, "Reason why the mail was put on hold, or why an operator changed it.", .only = FORM_JSON,
     .coded = true},
    {"due", CELL_TIME_MS, "Time of the next delivery attempt.", .only = FORM_JSON},
    {"message_id", CELL_TEXT, "Value of the message's Message-ID field, without the angle brackets.",
     .only = FORM_JSON},
    {"account", CELL_TEXT,
     "Address of the user who received the message, if it differs from the recipient address, as with an alias.",
     .only = FORM_JSON},
    {"folder", CELL_TEXT, "Folder in which the message was stored.", .only = FORM_JSON},
    {"sentence", CELL_TEXT, "Description of the event as a plain English sentence.", .only = FORM_JSON},
    {"header_from", CELL_TEXT,
     "Address in the message's From field, which the sender can forge. Omitted if it is not known.", .only = FORM_JSON,
     .optional = true},
    {"via", CELL_TEXT, "Local address that forwarded the message to the recipients.", .only = FORM_JSON,
     .optional = true},
    {"junk_cause", CELL_TEXT,
     "Why the message was stored in Junk: `dmarc`, `spam`, `blocked` or `milter`. Omitted for other events, and if a "
     "rule of the mailbox chose the folder.",
     .only = FORM_JSON, .optional = true},
    {"refusal_cause", CELL_TEXT,
     "Why the message was refused: `blocked` if the recipient has blocked its sender, or `spam`. Omitted for other "
     "causes.",
     .only = FORM_JSON, .optional = true},
    {"not_forwarded", CELL_BOOL, "Whether `junk_cause` has also stopped any forward or redirect of the mailbox.",
     .only = FORM_DATA},
    {"journal", CELL_BOOL,
     "Whether the event is about a journal's copy, and not about a recipient. Customers do not get such events.",
     .only = FORM_DATA},
    {"remote", CELL_BOOL, "Whether the reply came from the remote server in `host`, rather than from this cluster.",
     .only = FORM_DATA},
    {NULL},
};

static const char *kind_name(Pb__TraceEvent__Kind kind)
{
    static const char *const names[] = {"accepted",  "delivered",    "deferred",         "failed",  "expired",
                                        "held",      "released",     "retried",          "dropped", "bounced",
                                        "dsn",       "account-held", "account-released", "junk",    "forwarded",
                                        "discarded", "refused",      "skipped",          "removed"};
    return (size_t)kind < sizeof(names) / sizeof(names[0]) ? names[kind] : "unknown";
}

static const char *junk_cause_name(Pb__JunkCause cause)
{
    static const char *const names[] = {"", "dmarc", "spam", "blocked", "milter"};
    return (size_t)cause < sizeof(names) / sizeof(names[0]) ? names[cause] : "";
}

static const char *refusal_cause_name(const Pb__TraceEvent *event)
{
    if (event->kind != PB__TRACE_EVENT__KIND__REFUSED || event->reply == NULL) {
        return "";
    }
    if (strcmp(event->reply->text, REFUSAL_BLOCKED_TEXT) == 0) {
        return junk_cause_name(PB__JUNK_CAUSE__JUNK_BLOCKED);
    }
    if (strcmp(event->reply->text, REFUSAL_SPAM_TEXT) == 0) {
        return junk_cause_name(PB__JUNK_CAUSE__JUNK_SPAM);
    }
    return "";
}

static enum err text_append(struct buf *out, const char *before, const char *text)
{
    if (text[0] == '\0') {
        return OK;
    }
    return buf_printf(out, "%s%s", before, text);
}

/* Who sent it to whom, and what came of it, as a sentence. */
static enum err event_describe(const void *of, struct buf *out)
{
    const Pb__TraceEvent *event = of;
    char reply[VERB_QUEUE_REPLY_BYTES];
    char due[32] = "";
    TRY(buf_append_str(out, verb_queue_sender(event->sender)));
    TRY(text_append(out, " by ", event->originator));
    for (size_t i = 0; i < event->n_recipients; i++) {
        TRY(text_append(out, i == 0 ? " -> " : ", ", event->recipients[i]));
    }
    if (event->journal) {
        TRY(buf_append_str(out, "; journal copy"));
    }
    if (event->reply == NULL || strcmp(event->folder, "INBOX") != 0) {
        TRY(text_append(out, "; account ", event->account));
        TRY(text_append(out, "; folder ", event->folder));
    }
    TRY(text_append(out, "; cause ", junk_cause_name(event->junk_cause)));
    if (event->kind == PB__TRACE_EVENT__KIND__JUNK) {
        TRY(buf_append_str(out, "; not shown by POP3"));
    }
    if (event->due_ms != 0) {
        verb_queue_time(event->due_ms, due);
    }
    TRY(text_append(out, "; ", verb_queue_reply(event->reply, reply)));
    TRY(text_append(out, "; ", event->reason));
    TRY(text_append(out, "; tls: ", event->tls));
    TRY(text_append(out, "; next attempt ", due));
    return text_append(out, "; From: ", verb_trace_other_from(event));
}

/* The sender of mail from another server is no user of ours. */
static const char *event_user(const struct verb *v, const Pb__TraceEvent *event)
{
    const bool incoming = event->folder[0] != '\0' || event->kind >= PB__TRACE_EVENT__KIND__JUNK ||
                          (verb_is_scoped(v) && event->id[0] != '\0');
    if (incoming && event->role == PB__TRACE_EVENT__ROLE__NONE) {
        return event->originator;
    }
    return queue_scope_responsible(event);
}

enum err verb_trace_give(struct verb *v, const Pb__TraceEvent *event, struct shard_id shard)
{
    SCOPED_ARENA(arena, DETAILS_BYTES_MAX);
    char time[32];
    /* A refusal may have waited in its frontend for room on the disk. */
    const uint64_t ms = shard.v == 0 && event->accepted_ms != 0 ? event->accepted_ms : event->ms;
    const Pb__QueueReply *reply = verb_queue_reply_or_empty(event->reply);
    const char *user = event_user(v, event);
    const char *details = verb_text_of(&arena, event_describe, event);
    const char *sentence = verb_text_of(&arena, verb_trace_sentence, event);
    if (details == NULL || sentence == NULL) {
        return ERR_NOMEM;
    }
    if (verb_given(v, "plain")) {
        details = sentence;
    }
    if (verb_form(v) == FORM_LINES) {
        verb_say(v, CODED("trace.event time id event details", "%s  %-16s  %-12s  %s"), verb_queue_time(ms, time),
                 verb_safe(&arena, event->id), kind_name(event->kind), verb_safe(&arena, details));
    }
    VERB_ROW(v, {"time", .number = ms}, {"id", .text = event->id}, {"event", .text = kind_name(event->kind)},
             {"details", .text = details}, {"shard", .number = verb_is_scoped(v) ? 0 : shard.v},
             {"from", .text = event->sender}, {"user", .text = user},
             {"to", .texts = event->recipients, .n = event->n_recipients}, {"host", .text = reply->host},
             {"status", .text = reply->status}, {"reply", .text = reply->text}, {"tls", .text = event->tls},
             {"reason", .text = event->reason, .phrase = phrase_of_stored(pb_slice(event->phrase), event->reason)},
             {"due", .number = event->due_ms}, {"message_id", .text = event->message_id},
             {"account", .text = event->account}, {"folder", .text = event->folder}, {"sentence", .text = sentence},
             {"header_from", .text = event->header_from}, {"via", .text = verb_trace_via(event)},
             {"junk_cause", .text = junk_cause_name(event->junk_cause)},
             {"refusal_cause", .text = refusal_cause_name(event)}, {"not_forwarded", .flag = event->not_forwarded},
             {"journal", .flag = event->journal}, {"remote", .flag = reply->remote});
    return OK;
}
