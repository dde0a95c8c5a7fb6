/* The addresses of the Sender Rewriting Scheme. Pure. Addresses are written as in frontend/sign/srs.h.
 *
 *     alice@a.example                     ->  SRS0=hash=day=a.example=alice@ours
 *     SRS0=rest@b.example                 ->  SRS1=hash=b.example==rest@ours
 *     SRS1=hash=b.example==rest@c.example ->  SRS1=hash=b.example==rest@ours
 *     a sender that does not fit          ->  SRS0=hash=day==token@ours
 *
 * A sender fits if the local part then is ASCII, needs no quotes, and has 64 octets at most. An SRS1 address leads back
 * to the first forwarder, which checks the day. Servers on the way may change the case of any letter.
 *
 * For a private forward, the hash is followed by further digits that name the forward's owner. It covers them too. */
#pragma once

#include "proto/base/arena.h"
#include "proto/schema/setting.pb-c.h"

#define SRS_DAYS_MAX 21
#define SRS_ADDRESS_BYTES_MAX 254 /* RFC 5321, 4.5.3.1.3 */
#define SRS_TOKEN_BYTES 21        /* 100 bits, and a NUL */

/* The user who gets the bounces of a private forward. Account 0: the forward is not private. */
struct srs_owner {
    uint64_t account;
    uint32_t shard;
};

struct srs {
    const Pb__SrsKeys *keys; /* at least one */
    uint32_t day;            /* since 1970 */
    bool without_tokens;     /* without FEATURE_SRS_SENDERS: every sender fits, up to the length of a path */
    struct srs_owner owner;  /* It is written into new addresses. */
};

/* The address in our `domain` that has the sender in it. ERR_LIMIT: the sender does not fit. ERR_INVAL: it is no
 * address. */
MUST_CHECK enum err srs_address_forward(const struct srs *srs, const char *sender, struct slice domain,
                                        struct arena *arena, const char **out);

/* The name under which a sender is kept. It is the same each time, and cannot be computed without the key. */
MUST_CHECK enum err srs_address_token(const struct srs *srs, const char *sender, char out[SRS_TOKEN_BYTES]);
/* The address in our `domain` that has the token in it. ERR_LIMIT: the domain is too long. */
MUST_CHECK enum err srs_address_of_token(const struct srs *srs, const char *token, struct slice domain,
                                         struct arena *arena, const char **out);

/* What an address has in it: a sender or, without an "@", a token. Fails as srs_reverse does. */
MUST_CHECK enum err srs_address_reverse(const struct srs *srs, const char *recipient, struct arena *arena,
                                        const char **out);
/* The owner that an address names. Call it only for an address that srs_address_reverse has accepted. */
struct srs_owner srs_address_owner(const char *recipient);
