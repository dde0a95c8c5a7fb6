#include "storage/queue/queue_scope.h"

#include <stdlib.h>
#include <strings.h>

#include "proto/mail/queue.h"
#include "proto/message/mail_address.h"

#define EVENT_KIND(name) PB__TRACE_EVENT__KIND__##name

/* A scope, for mail that was accepted at one time. */
struct scope_then {
    const Pb__QueueScope *scope;
    uint64_t accepted_ms;
    bool only_proven; /* its pending domains do not count */
};

static int scope_domain_compare(const void *domain, const void *listed)
{
    return strcasecmp(domain, (*(Pb__ScopeDomain *const *)listed)->name);
}

static bool scope_has(struct scope_then s, const char *address)
{
    if (!mail_address_has_at(slice_str(address)) || s.scope->n_domains == 0) {
        return false;
    }
    Pb__ScopeDomain *const *found = bsearch(mail_address_domain(address), s.scope->domains, s.scope->n_domains,
                                            sizeof(Pb__ScopeDomain *), scope_domain_compare);
    return found != NULL && (*found)->since_ms <= s.accepted_ms && !(s.only_proven && (*found)->pending);
}

bool queue_scope_has_address(const Pb__QueueScope *scope, const char *address, uint64_t accepted_ms)
{
    return scope == NULL || scope_has((struct scope_then){scope, accepted_ms}, address);
}

/* Notices about our own users have no domain. They hang at a message's first mail, whoever forwards that. */
bool queue_scope_has_parcel(const Pb__QueueScope *scope, const Pb__QueueMessage *message, const Pb__QueueParcel *parcel,
                            uint64_t accepted_ms)
{
    const struct scope_then s = {.scope = scope, .accepted_ms = accepted_ms};
    if (scope == NULL) {
        return true;
    }
    if ((message->flags & QUEUE_FLAG_REMOTE) != 0 ||
        ((message->flags & QUEUE_FLAG_FORWARDED) != 0 && parcel->domain[0] == '\0')) {
        return false;
    }
    return scope_has(s, message->originator) && (message->forwarder[0] == '\0' || scope_has(s, message->forwarder));
}

/* --- events --- */

char *queue_scope_responsible(const Pb__TraceEvent *event)
{
    return event->originator[0] != '\0' ? event->originator : event->sender;
}

static bool scope_has_chosen(struct scope_then s, const Pb__TraceEvent *event)
{
    if (event->role == PB__TRACE_EVENT__ROLE__AUTHOR) {
        return scope_has(s, queue_scope_responsible(event));
    }
    return event->role == PB__TRACE_EVENT__ROLE__ORIGIN && scope_has(s, event->forwarder);
}

/* A user who has got the mail through another's alias stands for that alias. Mail that another
 * customer has sent to a pending domain has left for that domain's real servers. False: no recipient is left. */
static bool recipients_narrow(struct scope_then s, Pb__TraceEvent *event)
{
    size_t kept = 0;
    s.only_proven = event->role != PB__TRACE_EVENT__ROLE__NONE && event->account[0] == '\0';
    for (size_t i = 0; i < event->n_recipients; i++) {
        if (scope_has(s, event->recipients[i])) {
            event->recipients[kept++] = event->recipients[i];
        }
    }
    if (kept == 0 && event->n_recipients > 0 && scope_has(s, event->account)) {
        event->recipients[kept++] = event->account;
    }
    event->n_recipients = kept;
    return kept > 0;
}

/* The sender learns that the mail went to the address that it named. The reply may name the alias's target. */
static bool recipients_mask(struct scope_then s, Pb__TraceEvent *event)
{
    event->masked = true;
    event->reply = NULL;
    event->tls = (char *)(uintptr_t)protobuf_c_empty_string;
    if (event->named[0] != '\0') {
        event->recipients = &event->named;
        event->n_recipients = 1;
    }
    return event->role != PB__TRACE_EVENT__ROLE__NONE &&
           (scope_has(s, queue_scope_responsible(event)) || scope_has(s, event->named));
}

static void text_forget(char **io)
{
    *io = (char *)(uintptr_t)protobuf_c_empty_string;
}

/* The user to whom the recipient has led. */
static const char *event_user(const Pb__TraceEvent *event)
{
    return event->account[0] == '\0' && event->n_recipients > 0 ? event->recipients[0] : event->account;
}

/* A frontend's DISCARDED has a reason. */
void queue_scope_hide_mailbox(Pb__TraceEvent *event)
{
    text_forget(&event->account);
    text_forget(&event->folder);
    event->junk_cause = PB__JUNK_CAUSE__JUNK_NONE;
    event->not_forwarded = false;
    if (event->kind == EVENT_KIND(JUNK) || event->kind == EVENT_KIND(FORWARDED) ||
        (event->kind == EVENT_KIND(DISCARDED) && event->reason[0] == '\0')) {
        event->kind = EVENT_KIND(DELIVERED);
    }
}

static void others_hide(struct scope_then s, Pb__TraceEvent *event)
{
    if (!scope_has(s, event_user(event))) {
        queue_scope_hide_mailbox(event);
    }
    if (!scope_has(s, queue_scope_responsible(event))) {
        text_forget(&event->originator);
        event->role = PB__TRACE_EVENT__ROLE__NONE;
        if (event->kind != EVENT_KIND(NOTIFIED) && event->kind != EVENT_KIND(DISCARDED)) {
            text_forget(&event->reason); /* of another's hold */
        }
    }
    if (!event->masked && !scope_has(s, event->named)) {
        text_forget(&event->named);
    }
    if (!scope_has(s, event->forwarder)) {
        text_forget(&event->forwarder);
    }
}

bool queue_scope_narrow_event(const Pb__QueueScope *scope, Pb__TraceEvent *event)
{
    const struct scope_then s = {.scope = scope,
                                 .accepted_ms = event->accepted_ms != 0 ? event->accepted_ms : event->ms};
    if (scope == NULL) {
        return true;
    }
    if ((event->kind == EVENT_KIND(SKIPPED) || event->kind == EVENT_KIND(REMOVED)) &&
        !scope_has(s, event_user(event))) {
        return false; /* A customer does not learn whether another's address exists, or what its mailbox has lost. */
    }
    if (event->kind == EVENT_KIND(ACCOUNT_HELD) || event->kind == EVENT_KIND(ACCOUNT_RELEASED)) {
        if (!scope_has(s, queue_scope_responsible(event))) {
            return false;
        }
    } else if (!scope_has_chosen(s, event) && !recipients_narrow(s, event) && !recipients_mask(s, event)) {
        return false;
    }
    others_hide(s, event);
    return true;
}
