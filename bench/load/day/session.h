/* One client of a day. It runs a script, and counts its time or its failure in the day's counters.
 * A phone lives as long as the day. Any other session is freed when its script has ended. */
#pragma once

#include "bench/load/day/inputs.h"
#include "bench/load/day/link.h"
#include "bench/load/day/scripts.h"
#include "proto/base/list.h"

struct day;

enum session_state { SESSION_CLOSED, SESSION_BUSY, SESSION_LEAVING, SESSION_IDLE };

enum { SESSION_PAGE = 50, SESSION_NOTICES_MAX = 64 };

/* What the server has said of the INBOX. */
struct inbox {
    uint64_t exists;
    uint64_t uidvalidity;
    uint64_t modseq;
    bool flagged; /* the message that was fetched last */
    char hits[SESSION_PAGE * 11];
};

struct session {
    struct list node; /* in day->active while it is busy or leaving */
    struct day *day;
    struct account *account;
    enum session_state state;
    enum kind kind;
    uint64_t due_us; /* when the operation should have begun */
    const struct script *script;
    const struct step *step;
    struct link link;
    struct reply reply;
    struct inbox inbox;
    const struct pool_message *message;
    uint64_t pick;    /* a random number that lasts for the operation */
    uint64_t fetched; /* a phone has the messages up to this one */
    size_t notices_n;
    uint64_t notices_us[SESSION_NOTICES_MAX]; /* arrivals of the deliveries that a phone has not heard of */
};

struct session *session_new(struct day *day, struct account *account);
/* Only for a phone. */
void session_free(struct session *s);
/* Connects, after dropping a connection that a phone has. */
void session_begin(struct session *s, enum kind kind, uint64_t due_us);
void session_on_event(struct session *s);
/* The notices that a phone waits for count as failed. */
void session_close(struct session *s);
/* The same, and the operation counts as failed. */
void session_fail(struct session *s, const char *why);
