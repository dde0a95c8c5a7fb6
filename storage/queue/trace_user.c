#include "storage/queue/trace_user.h"

#include <string.h>

#include "storage/queue/queue_scope.h"

#define EVENT_KIND(name) PB__TRACE_EVENT__KIND__##name
#define ADDRESSED(name) PB__TRACE_EVENT__ADDRESSED__##name
#define NO_TEXT ((char *)(uintptr_t)protobuf_c_empty_string)

static bool has_account(const Pb__TraceEvent *event, uint64_t account)
{
    for (size_t i = 0; i < event->n_accounts; i++) {
        if (event->accounts[i] == account) {
            return true;
        }
    }
    return false;
}

/* A reply may name an alias's target, so only its status stays. A refusal is about the address as it was given. */
static void reply_reduce(Pb__TraceEvent *event)
{
    event->tls = NO_TEXT;
    if (event->reply != NULL && event->kind != EVENT_KIND(REFUSED)) {
        event->reply->text = NO_TEXT;
        event->reply->host = NO_TEXT;
        event->reply->remote = false;
    }
}

/* Another customer's alias is replaced by the user's address, as it is for the user's administrator. Further
 * recipients stay hidden, since they may be those of a list or of a colleague's forward. */
static void narrow_for_recipient(const Pb__QueueScope *scope, uint64_t accepted_ms, Pb__TraceEvent *event)
{
    const bool passed_on = event->addressed == ADDRESSED(PASSED_ON);
    event->n_recipients = !passed_on && event->n_recipients > 0;
    if (event->n_recipients > 0 && !queue_scope_has_address(scope, event->recipients[0], accepted_ms)) {
        event->recipients[0] = scope->user;
    }
    if (event->account[0] != '\0') {
        event->account = scope->user;
    }
    if (event->kind != EVENT_KIND(DISCARDED)) {
        event->reason = NO_TEXT;
    }
    event->forwarder = passed_on ? scope->user : NO_TEXT;
    event->named = NO_TEXT;
    event->originator = NO_TEXT;
    event->role = PB__TRACE_EVENT__ROLE__NONE;
    reply_reduce(event);
}

/* The owner of a forward sees the targets that it names, but not their folders, or where an alias leads. */
static void narrow_for_forwarder(const Pb__QueueScope *scope, uint64_t accepted_ms, Pb__TraceEvent *event)
{
    const size_t n_named = event->forward_named ? event->n_recipients : 0;
    if (n_named > 0 && event->account[0] != '\0') {
        event->recipients[0] = event->account;
    }
    queue_scope_hide_mailbox(event);
    event->addressed = ADDRESSED(PASSED_ON);
    narrow_for_recipient(scope, accepted_ms, event);
    event->n_recipients = n_named;
}

/* An alias is listed once for each of its users. */
static void recipients_dedupe(Pb__TraceEvent *event)
{
    size_t kept = 0;
    for (size_t i = 0; i < event->n_recipients; i++) {
        size_t k = 0;
        while (k < kept && strcmp(event->recipients[k], event->recipients[i]) != 0) {
            k++;
        }
        if (k == kept) {
            event->recipients[kept++] = event->recipients[i];
        }
    }
    event->n_recipients = kept;
}

/* The author sees the addresses that it has given, and the replies of their own servers. */
static void narrow_for_author(Pb__TraceEvent *event)
{
    if (event->addressed == ADDRESSED(PASSED_ON)) {
        event->n_recipients = event->n_recipients > 0 && event->named[0] != '\0';
        event->reply = NULL;
        if (event->n_recipients > 0) {
            event->recipients[0] = event->named;
        }
    }
    if (event->addressed != ADDRESSED(REMOTE) || event->reply == NULL || event->reply->host[0] == '\0') {
        reply_reduce(event);
    }
    queue_scope_hide_mailbox(event);
    if (event->kind != EVENT_KIND(HELD) && event->kind != EVENT_KIND(ACCOUNT_HELD) &&
        event->kind != EVENT_KIND(BOUNCED) && event->kind != EVENT_KIND(NOTIFIED) &&
        event->kind != EVENT_KIND(DISCARDED)) {
        event->reason = NO_TEXT; /* an operator's note */
    }
    event->forwarder = NO_TEXT;
    event->named = NO_TEXT;
    recipients_dedupe(event);
}

bool trace_user_narrow_event(const Pb__QueueScope *scope, Pb__TraceEvent *event)
{
    const uint64_t accepted_ms = event->accepted_ms != 0 ? event->accepted_ms : event->ms;
    if (event->kind == EVENT_KIND(SKIPPED) || !queue_scope_has_address(scope, scope->user, accepted_ms)) {
        return false;
    }
    if (event->forward_account == scope->account && event->author_account != scope->account &&
        event->kind != EVENT_KIND(NOTIFIED) && event->kind != EVENT_KIND(ACCOUNT_HELD)) {
        narrow_for_forwarder(scope, accepted_ms, event);
    } else if (has_account(event, scope->account) && event->kind != EVENT_KIND(NOTIFIED)) {
        narrow_for_recipient(scope, accepted_ms, event);
    } else if (event->author_account == scope->account) {
        narrow_for_author(event);
    } else {
        return false;
    }
    event->author_account = 0;
    event->forward_account = 0;
    event->n_accounts = 0;
    return true;
}
