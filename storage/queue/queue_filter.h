/* Which mail an operator means. Addresses are compared without regard to case, and in both spellings of a domain. Pure;
 * the arena is scratch. */
#pragma once

#include "proto/base/arena.h"
#include "proto/schema/queue_admin.pb-c.h"

bool queue_filter_address(struct arena *arena, const char *wanted, const char *address);
/* Whether the address is in the domain. */
bool queue_filter_domain(struct arena *arena, const char *domain, const char *address);
/* from: an address, or a domain as it is stored. */
bool queue_filter_from(struct arena *arena, const char *from, const char *address);
/* The filter's `id`, `kinds`, `journal` and `from`. */
bool queue_filter_message(struct arena *arena, const Pb__QueueFilter *f, const Pb__QueueMessage *message);
/* Its `domain` and `to`. A parcel that fits `to` loses its other recipients. */
bool queue_filter_parcel(struct arena *arena, const Pb__QueueFilter *f, Pb__QueueParcel *parcel);
/* The sender as the message came. */
const char *queue_filter_sender(const Pb__QueueMessage *message);
