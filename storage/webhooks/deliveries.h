/* The deliveries of a webhook: each has its own copy of the event, and a row in the index by state. The functions that
 * change them also change the counts in `io`, which the caller then stores. Reading fails with ERR_CORRUPT for a bad
 * row. */
#pragma once

#include "storage/webhooks/webhooks.h"

#define WEBHOOK_EVENT_ID_BYTES 16
#define WEBHOOK_EVENT_BYTES_MAX 2048 /* in a request; the directory adds names */
#define WEBHOOK_ERROR_BYTES_MAX 200
#define WEBHOOK_ATTEMPTS_MAX 200 /* in one report */
#define WEBHOOK_STEP_ROWS 1000   /* that one entry drops, or makes due again */
#define WEBHOOK_KEEP_MS (30 * WEBHOOK_DAY_MS)

#define WEBHOOK_WAITING PB__WEBHOOK_DELIVERY__STATE__WAITING
#define WEBHOOK_DELIVERED PB__WEBHOOK_DELIVERY__STATE__DELIVERED
#define WEBHOOK_FAILED PB__WEBHOOK_DELIVERY__STATE__FAILED
#define WEBHOOK_ANY_STATE PB__WEBHOOK_DELIVERY__STATE__ANY

static inline uint64_t webhook_event_ms(const Pb__WebhookEvent *event)
{
    return get_be64(event->id.data) >> 16;
}

/* Whether it is whole, and of a type that account shards make. */
bool webhook_event_is_of_account(const Pb__WebhookEvent *event);

/* The prefix of a webhook's deliveries in one state, or in any. Each key there ends with an event's id. */
void webhook_deliveries_key(struct key *k, const struct store *s, uint64_t webhook, Pb__WebhookDelivery__State state);
void webhook_delivery_index_key(struct key *k, const struct store *s, uint64_t webhook, const Pb__WebhookDelivery *d);

/* In the arena. ERR_NOTFOUND, also for what is no id. */
MUST_CHECK enum err webhook_delivery_get(const struct store *s, uint64_t webhook, struct slice event,
                                         struct arena *arena, Pb__WebhookDelivery **out);
/* The one that a key below webhook_deliveries_key names. */
MUST_CHECK enum err webhook_delivery_at(const struct store *s, uint64_t webhook, struct slice key, struct arena *arena,
                                        Pb__WebhookDelivery **out);
/* The oldest in that state; of the waiting ones the first that is due. ERR_NOTFOUND. */
MUST_CHECK enum err webhook_delivery_first(const struct store *s, uint64_t webhook, Pb__WebhookDelivery__State state,
                                           struct arena *arena, Pb__WebhookDelivery **out);

/* Adds a waiting one, unless the webhook has its event. At rows_max another makes room: a delivered one, or else a
 * failed one, or else the oldest. */
MUST_CHECK enum err webhook_delivery_add(const struct store *s, Pb__Webhook *io, const Pb__WebhookDelivery *d);
/* Both have the same event. Only a twentieth of rows_max stay as delivered. */
MUST_CHECK enum err webhook_delivery_replace(const struct store *s, Pb__Webhook *io, const Pb__WebhookDelivery *before,
                                             const Pb__WebhookDelivery *after);

/* These two are for all webhooks. Deliveries of removed ones count as older than any time. ERR_NOTFOUND: there is none.
 */
MUST_CHECK enum err webhook_deliveries_oldest_ms(const struct store *s, uint64_t *out_ms);
MUST_CHECK enum err webhook_deliveries_drop(const struct store *s, uint64_t before_ms);
