#include "proto/mail/queue_forward.h"

#include <string.h>

#include "proto/mail/queue.h"

bool queue_hold_is_tenants(const char *reason)
{
    return strcmp(reason, QUEUE_TENANT_HOLD_REASON) == 0 || strcmp(reason, QUEUE_FORWARD_HOLD_REASON) == 0;
}

static bool names_one_alias(const Pb__QueueMessage *m)
{
    return m->forwarder[0] != '\0' && strcmp(m->forwarder, "*") != 0;
}

/* Notices and reports also have QUEUE_FLAG_FORWARDED. A message that looks like a notice counts as forwarded only if a
 * script has redirected it, or if it names its alias, as every row that was queued for a held alias does. */
bool queue_message_is_forward(const Pb__QueueMessage *m)
{
    const uint32_t examined = QUEUE_FLAG_FORWARDED | QUEUE_FLAG_JOURNAL | QUEUE_FLAG_REMOTE | QUEUE_FLAG_LOCAL;
    const bool is_notice = m->kind == PB__QUEUE_KIND__KIND_NOTICE || m->reverse_path[0] == '\0';
    return (m->flags & examined) == QUEUE_FLAG_FORWARDED &&
           (!is_notice || (m->flags & QUEUE_FLAG_REDIRECTED) != 0 || names_one_alias(m));
}

const char *queue_message_other_alias(const Pb__QueueMessage *m)
{
    if (!m->passed_on && !queue_message_is_forward(m)) {
        return "";
    }
    if (strcmp(m->forwarder, "*") != 0) {
        return m->forwarder;
    }
    if (m->n_forwarding_tenants == 0) {
        return m->named;
    }
    return "";
}

bool queue_message_is_forwarded_by(const Pb__QueueMessage *m, uint64_t tenant)
{
    for (size_t i = 0; i < m->n_forwarding_tenants; i++) {
        if (m->forwarding_tenants[i] == tenant) {
            return true;
        }
    }
    return false;
}

/* `named` is left out if it equals the originator. The originator of a relayed domain's mail is "@domain". */
const char *queue_message_given_address(const Pb__QueueMessage *m)
{
    const bool forwarded = (m->flags & (QUEUE_FLAG_FORWARDED | QUEUE_FLAG_LOCAL)) == QUEUE_FLAG_FORWARDED;
    const bool redirected = (m->flags & QUEUE_FLAG_REDIRECTED) != 0;
    if ((m->flags & (QUEUE_FLAG_REMOTE | QUEUE_FLAG_JOURNAL)) != 0) {
        return "";
    }
    if (m->named[0] == '\0' && (forwarded || redirected) && m->originator[0] != '@') {
        return m->originator;
    }
    return m->named;
}
