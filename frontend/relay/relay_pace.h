/* How fast mail goes to a site, and how fast it may. Pure: times are passed in, as monotonic milliseconds. */
#ifndef FRONTEND_RELAY_RELAY_PACE_H
#define FRONTEND_RELAY_RELAY_PACE_H

#include <stdbool.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* --- how many parcels have lately left a line. Begins zeroed. --- */

#define RELAY_PACE_MS 250

struct relay_pace {
    uint64_t last_ms;
    uint32_t present, previous; /* in the period of last_ms, and the one before */
};

void relay_pace_count(struct relay_pace *p, uint64_t now_ms);
/* Parcels in RELAY_PACE_MS. */
uint32_t relay_pace_get(const struct relay_pace *p, uint64_t now_ms);

/* --- a limit of messages a minute. They are spread evenly, and a pause earns no burst. Begins zeroed. --- */

struct relay_rate {
    uint64_t next_us;
};

/* 0: a message may go. */
uint64_t relay_rate_wait_ms(const struct relay_rate *r, uint64_t now_ms);
/* messages_minute 0: no limit. */
void relay_rate_spend(struct relay_rate *r, uint32_t messages_minute, uint64_t now_ms);

/* --- how many connections a site bears --- */

#define RELAY_WINDOW_FIRST 5
#define RELAY_WINDOW_DEAD_FAILURES 5

struct relay_window {
    double size;
    uint32_t failures; /* in a row */
    uint64_t calm_until_ms;
    uint64_t halved_until_ms;
    uint64_t dead_until_ms;
    uint64_t dead_ms; /* how long it was dead last time */
};

void relay_window_init(struct relay_window *w);
/* Whether a connection may be opened beside those that are open. */
bool relay_window_allows(const struct relay_window *w, uint32_t open, uint64_t now_ms);
/* A server has dealt with a parcel, whatever it answered: the site lives. */
void relay_window_answered(struct relay_window *w);
/* It has taken the message, too: +1/N. `open` includes this connection, here and below. */
void relay_window_succeeded(struct relay_window *w, uint32_t open, uint64_t now_ms);
/* No server has let us begin: -1/N, and no further connection for a second. After RELAY_WINDOW_DEAD_FAILURES the site
 * is dead. Then comes one probe, and each probe that fails doubles the time. */
void relay_window_failed(struct relay_window *w, uint32_t open, uint64_t dead_ms_max, uint64_t now_ms);
/* A server has asked us to slow down: half the size, which does not grow for a second. */
void relay_window_halve(struct relay_window *w, uint64_t now_ms);
bool relay_window_is_dead(const struct relay_window *w, uint64_t now_ms);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_RELAY_RELAY_PACE_H */
