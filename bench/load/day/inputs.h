/* The accounts and the messages of a day, from two files that bench/support/day.py writes.
 *
 * accounts  a line "MESSAGES PASSWORD" for each user, from u0001 on
 * pool      for each message a line "BYTES FROM_BYTES FILED WORD" and its bytes, with dots doubled for SMTP */
#pragma once

#include <stdbool.h>

#include "proto/base/buf.h"
#include "proto/base/rng.h"

struct session;

struct account {
    uint64_t number;
    char password[64];
    double weights;        /* the sum of those of all accounts up to this one */
    struct session *phone; /* NULL: it has none */
    bool polled;           /* a POP3 session is open */
};

struct pool_message {
    struct slice octets; /* they begin with From, and have no Date and no Message-ID */
    size_t from_bytes;
    bool filed;    /* the users' script takes it out of the INBOX */
    char word[32]; /* of its subject */
};

struct inputs {
    struct account *accounts;
    size_t accounts_n;
    struct pool_message *messages;
    size_t messages_n;
    struct buf pool;
};

/* Ends the program if a file is missing or malformed. */
void inputs_init(struct inputs *in, const char *folder);
void inputs_fini(struct inputs *in);
/* An account with four times the messages is drawn twice as often. */
struct account *inputs_account(const struct inputs *in, struct rng *rng);
const struct pool_message *inputs_message(const struct inputs *in, struct rng *rng);
