/* The sites that this process's relays have found for domains. New mail is queued under the site at once, and need not
 * be passed from one relay to another. A table of fixed size that forgets; any thread, without locks.
 *
 * originator: QueueMessage.originator, of which the domain counts. domain: QueueParcel.domain. */
#pragma once

#include <stdint.h>

/* queue_site_of(domain) when no other is known. */
uint64_t site_hint_get(const char *originator, const char *domain);
void site_hint_set(const char *originator, const char *domain, uint64_t site);
