#include "storage/apply/queue/queue_invitation.h"

#include "storage/directory/invitations.h"
#include "storage/outbox/outbox.h"

static bool event_is_final_failure(const struct trace *event)
{
    return event->kind == PB__TRACE_EVENT__KIND__FAILED || event->kind == PB__TRACE_EVENT__KIND__EXPIRED ||
           event->kind == PB__TRACE_EVENT__KIND__BOUNCED || event->kind == PB__TRACE_EVENT__KIND__DROPPED;
}

/* The failure of a forwarded copy is not reported, because the reply could reveal the forward's target. */
static bool message_is_mailed_link(const Pb__QueueMessage *m)
{
    return m->reverse_path[0] == '\0' && m->forwarder[0] == '\0' && m->author != NULL &&
           slice_istarts_with(slice_str(m->author->header_from), INVITATION_FROM_LOCAL "@");
}

enum err queue_invitation_report(struct op_context *ox, const struct trace *event)
{
    Pb__InvitationFailure row = PB__INVITATION_FAILURE__INIT;
    if (!event_is_final_failure(event) || ox->head.level < LEVEL_INVITATIONS ||
        !message_is_mailed_link(event->message)) {
        return OK;
    }
    const bool has_reply = event->reply != NULL && event->reply->text[0] != '\0';
    row.user = event->message->originator;
    row.mail_id = event->message->id;
    row.reason = has_reply ? event->reply->text : (char *)(uintptr_t) "the message was removed from the queue";
    if (!dir_invitation_failure_is_valid(&row)) {
        return OK;
    }
    return outbox_add(&ox->store, OUTBOX_INVITATIONS, &row.base, ox->head.entry_ms);
}
