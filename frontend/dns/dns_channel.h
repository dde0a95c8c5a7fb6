/* c-ares and its sockets: UDP with retries, TCP for large answers, the next server when one fails. One thread at a time
 * uses a channel; only dns_channel_wake may be called by others. */
#pragma once

#include "frontend/dns/dns.h"
#include "frontend/dns/lookup_cache.h"

struct dns_channel;

struct dns_question {
    struct list node;
    enum dns_type type;
    char name[DNS_NAME_BYTES_MAX + 1];
    struct lookup_cache_item *item; /* is filled with a struct dns_answer; NULL afterwards */
    struct dns_channel *channel;
    uint64_t sent_ms;
};

MUST_CHECK enum err dns_channel_open(const struct dns_config *cfg, struct dns_channel **out, struct buf *why);
/* Open questions fail with ERR_SHUTDOWN. */
void dns_channel_close(struct dns_channel *c);
/* False: the next question should wait for a later turn. */
bool dns_channel_has_room(const struct dns_channel *c);
/* Takes over the question, which is from mem_alloc. */
void dns_channel_query(struct dns_channel *c, struct dns_question *q);
/* Waits for an answer, a timeout or dns_channel_wake, and handles it. */
void dns_channel_turn(struct dns_channel *c);
void dns_channel_wake(struct dns_channel *c);
