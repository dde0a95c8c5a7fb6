/* The directory's webhooks, and the health that they were last told. Reading fails with ERR_CORRUPT for a bad row.
 * Apply goes by the limits here, so a change of one needs a level. */
#pragma once

#include "proto/base/arena.h"
#include "proto/schema/webhook.pb-c.h"
#include "storage/mailbox/key.h"

#define WEBHOOKS_MAX 16
#define WEBHOOKS_STORED_MAX 32 /* with the removed ones that still have deliveries */
#define WEBHOOKS_ARENA_BYTES (8 * 1024 * 1024)
#define WEBHOOK_URL_BYTES_MAX 1023
#define WEBHOOK_SECRET_BYTES 32
#define WEBHOOK_DAY_MS (24 * UINT64_C(3600000))

/* Behind DIRECTORY_WEBHOOKS. */
enum webhook_table {
    WEBHOOK_DELIVERIES = 'd', /* webhook(8) event(16): the packed WebhookDelivery */
    WEBHOOK_HEALTH = 'h',     /* one row: the packed WebhookHealth */
    WEBHOOK_BY_STATE = 's',   /* webhook(8) state(1) due(8) event(16) */
    WEBHOOK_ROWS = 'w',       /* webhook(8): the packed Webhook */
};

void webhook_key(struct key *k, const struct store *s, enum webhook_table table);
/* Stores a message as one row. */
MUST_CHECK enum err webhook_row_put(const struct store *s, const struct key *k, const ProtobufCMessage *row);

struct webhooks {
    Pb__Webhook *at[WEBHOOKS_STORED_MAX];
    size_t n;
};

/* All, also the removed ones; in the arena. */
MUST_CHECK enum err webhooks_get(const struct store *s, struct arena *arena, struct webhooks *out);
/* Whether there is any row of a webhook. */
MUST_CHECK enum err webhooks_exist(const struct store *s, bool *out);
/* ERR_NOTFOUND, also for a removed one. */
MUST_CHECK enum err webhook_get(const struct store *s, uint64_t id, struct arena *arena, Pb__Webhook **out);
/* Deletes the row of one that is removed and has no deliveries. */
MUST_CHECK enum err webhook_put(const struct store *s, const Pb__Webhook *w);

static inline bool webhook_wants(const Pb__Webhook *w, Pb__WebhookEvent__Type type)
{
    return !w->removed && (w->types == 0 || (w->types >> type & 1) != 0);
}

static inline uint64_t webhook_rows(const Pb__Webhook *w)
{
    return w->waiting + w->delivered + w->failed;
}

/* Without a row the status is ok. */
MUST_CHECK enum err webhook_health_get(const struct store *s, struct arena *arena, Pb__WebhookHealth **out);
MUST_CHECK enum err webhook_health_put(const struct store *s, const Pb__WebhookHealth *health);

#define WEBHOOK_PAUSE_MS_MAX (5 * 3600 * UINT64_C(1000))
/* A pause that ends too far in the future was set by a wrong clock, and is ignored. */
static inline bool webhook_is_paused(const Pb__Webhook *w, uint64_t now_ms)
{
    return now_ms < w->pause_end_ms && w->pause_end_ms - now_ms <= WEBHOOK_PAUSE_MS_MAX;
}
