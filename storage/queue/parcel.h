/* Parcels: recipients of one queued message that are leased, sent and retried together. A parcel's row is a fixed
 * head and a packed QueueParcel. Reading fails with ERR_CORRUPT for a row that cannot be read. */
#pragma once

#include "proto/base/arena.h"
#include "proto/mail/queue.h"
#include "proto/schema/queue.pb-c.h"
#include "storage/mailbox/row.h"

struct parcel_id {
    struct account_id account;
    uint64_t email;
    uint32_t number;
};

enum parcel_state {
    PARCEL_READY = 0,   /* may be tried now */
    PARCEL_WAITING = 1, /* may be tried from due_ms on */
    PARCEL_LEASED = 2,  /* `holder` tries it, until due_ms */
    PARCEL_HELD = 3,    /* until an operator releases it, or it expires; its reply says why */
};
#define PARCEL_STATES 4

/* An operator's command that met a lease. It is carried out when the attempt ends; the reply has its reason. */
enum parcel_command {
    PARCEL_COMMAND_NONE = 0,
    PARCEL_COMMAND_HOLD = 1,
    PARCEL_COMMAND_DROP = 2,
    PARCEL_COMMAND_BOUNCE = 3,
};

/* MT-PRIORITY in classes: 0 goes first. */
#define PARCEL_PRIORITIES 4
#define PARCEL_PRIORITY_ORDINARY 2

struct parcel_row {
    uint8_t version;
    uint8_t state;
    uint8_t priority;
    uint8_t command;
    uint8_t passed; /* 1: a relay has moved it to this site since its last attempt */
    uint8_t silent; /* leases in a row, with the open one, for which no relay has committed a result */
    uint16_t recipients;
    uint32_t attempt;  /* rises with each lease, and when recipients leave between leases */
    uint32_t lease_ms; /* LEASED: the length of the lease, or of its last renewal */
    uint64_t site;     /* QUEUE_SITE_NOTICES for notices, and only for them */
    uint64_t due_ms;   /* 0 when READY or HELD */
    uint64_t holder;   /* the relay of the last lease */
    uint64_t warn_ms;  /* when the sender is told of the delay; 0: never, or that is done */
    uint64_t expires_ms;
};

struct parcel {
    struct parcel_id id;
    struct parcel_row row;
    struct slice packed; /* a view, until the next write */
};

#define PARCEL_KEY_BYTES 12 /* behind the table's letter */

/* With these bounds and those of proto/mail/queue.h a parcel fits into one value. */
#define PARCEL_NAME_BYTES_MAX 320 /* of the domain, and of a reply's host with its address */
#define PARCEL_STATUS_BYTES_MAX 9 /* "5.123.456" */

static inline struct parcel_id parcel_id_of(const Pb__QueueRef *ref)
{
    struct parcel_id id = {{ref->account}, ref->email, ref->parcel};
    return id;
}

static inline bool parcel_is_notice(const struct parcel_row *row)
{
    return row->site == QUEUE_SITE_NOTICES;
}

/* Whether the attempt that the reference names is open. */
static inline bool parcel_is_leased(const struct parcel_row *row, const Pb__QueueRef *ref)
{
    return row->state == PARCEL_LEASED && row->attempt == ref->attempt;
}

/* Mail for a remote or frozen account (apply/delivery/source_mail.h). */
static inline bool parcel_is_source_mail(const struct parcel_row *row)
{
    return queue_site_is_remote_accounts(row->site);
}

/* When the parcel next needs the result AGED: for the warning, or for its expiry. */
uint64_t parcel_aged_ms(const struct parcel_row *row);

void parcel_key(struct key *k, const struct store *s, struct parcel_id id);
/* rest: the key behind the table's letter. */
MUST_CHECK enum err parcel_decode(struct account_id a, struct slice rest, struct slice value, struct parcel *out);
/* ERR_NOTFOUND. */
MUST_CHECK enum err parcel_get(const struct store *s, struct parcel_id id, struct parcel *out);
/* The first parcel of from.account with this id or a higher one. ERR_NOTFOUND. */
MUST_CHECK enum err parcel_next(const struct store *s, struct parcel_id from, struct parcel *out);
/* Recipients, last reply (NULL before the first) and action, with the site of the row. */
MUST_CHECK enum err parcel_unpack(const struct parcel *p, struct arena *arena, Pb__QueueParcel **out);

/* Both write only the parcel's own row: see apply/queue/queue_work.h. */
MUST_CHECK enum err parcel_put(const struct store *s, struct parcel_id id, const struct parcel_row *row,
                               const Pb__QueueParcel *content);
MUST_CHECK enum err parcel_put_head(const struct store *s, const struct parcel *p, const struct parcel_row *row);

static inline bool queue_account_is_removed(uint32_t state)
{
    return state == ACCOUNT_REMOVED || state == ACCOUNT_RESTORABLE;
}

/* Whether this shard works on the parcels of an account in this state (enum account_state). It does so for a removed
 * account too. ERR_UNAVAILABLE: not while the account moves. ERR_MOVED: its rows here are a copy. */
enum err queue_account_state(uint32_t state);
/* The same for reading them, which is also possible while writes are blocked for a move. */
enum err queue_account_readable(uint32_t state);
/* Reads the account's state, and returns queue_account_readable or ERR_NOTFOUND. Account 0 needs no row. */
MUST_CHECK enum err queue_account_check(const struct store *s, struct account_id a);
/* Finds out whether the account has no parcels. */
MUST_CHECK enum err parcel_none(const struct store *s, struct account_id a, bool *out);
