/* A replicated operation, and what operations share. Each has a file of its own, storage/apply/op/<name>.c, with the
 * descriptor STORAGE_OP(<name>); the build makes the table of them.
 *
 * prepare only reads: it refuses, or leaves in a plan what commit needs. commit writes and cannot refuse: only store
 * errors come back from it, and they abort the whole transaction. So state is never half changed. A precheck
 * (storage/apply/precheck.h) runs prepare alone, on a read snapshot.
 *
 * Refusals are any error but ERR_NOMEM, ERR_FULL, ERR_CORRUPT and ERR_IO, which mean that the store failed: an
 * operation must not give those for what is wrong with its request. Nothing here looks at a clock, randomness or
 * pointer order: time and random bits come in the entry. */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "proto/base/arena.h"
#include "proto/cluster/level.h"
#include "proto/rpc/method.h"
#include "proto/rpc/transport/frame.h"
#include "proto/schema/op.pb-c.h"
#include "replication/group/group.h"
#include "storage/apply/context/entry.h"
#include "storage/apply/context/staging.h"
#include "storage/mailbox/access.h"
#include "storage/mailbox/grant.h"
#include "storage/mailbox/keyword.h"
#include "storage/mailbox/message.h"
#include "storage/mailbox/name.h"
#include "storage/mailbox/pb.h"
#include "storage/mailbox/tree.h"

/* An account's row in work: loaded once an entry, put once at its end when dirty. */
struct op_account {
    struct account_id id;
    struct account_row row;
    uint64_t modseq; /* that this entry gives its changes; 0: it has changed nothing visible yet (op_modseq) */
    bool dirty;
    bool announced;          /* an event of one of its mailboxes tells of this entry */
    bool addressed;          /* this entry has a delivery for it, taken or not */
    bool quota_waived;       /* that delivery was accepted while the account was remote or frozen */
    uint32_t percent_before; /* of its quota, when the entry began */
    struct op_account *next;
};

struct op_mailbox {
    struct op_account *account;
    uint32_t id;
    struct mailbox_row row;
    struct summary_edit summary;
    bool dirty;
    struct rpc_change change; /* for its hint, if the operation can say more than RPC_CHANGE_MAILBOX */
    struct op_mailbox *next;
};

#define OP_SETS_MAX 8

struct event_log;

struct op_context {
    struct store store;
    struct entry_head head;
    struct repl_position pos; /* zero in a precheck */
    uint32_t body_bytes;      /* of the attachment, stored as body (pos.index, 0) */
    struct arena *arena;
    const struct guest *guest; /* NULL: the request is the owner's */
    bool precheck;             /* only prepare runs */
    bool replays;              /* The entry comes from a backup (storage_fsm_config.replays). */
    bool changed;              /* commit changed something */
    bool body_used;            /* something refers to the attachment now */
    bool handed_off;           /* commit made a handoff for another shard */
    /* The answer is not recorded for retries (dedupe.h): a late duplicate does no harm, whatever happens until then. */
    bool unrecorded;
    uint64_t ids;       /* given by op_new_id so far */
    uint64_t trace_end; /* for trace_append */
    struct op_account *accounts;
    struct op_mailbox *mailboxes;
    struct op_mailbox *last_mailbox;
    struct uidset sets[OP_SETS_MAX]; /* freed when the entry is done */
    size_t n_sets;
    struct event_log *events; /* NULL in a precheck */
};

/* The states that the account named by the entry's head may be in. In any other state the operation is refused, and the
 * refusal is not recorded. */
enum op_gate {
    OP_GATE_LIVE, /* not while the account moves: fenced, arriving or moved */
    OP_GATE_AWAY, /* also when it is arriving or has moved: the operation handles that itself */
    OP_GATE_OPEN, /* any state, fenced too */
};

/* All that storage says of an operation. Its number, name and messages are in its row of proto/rpc/method_table.h,
 * which clients read too. */
struct storage_op {
    enum method method;
    enum op_gate gate;
    /* Refused above the disk watermark. Not set for what frees space and for bookkeeping. */
    bool grows;
    bool takes_body; /* may come with an attachment */
    /* The cluster's level that a request needs (proto/cluster/level.h); 0: the first. With level_field only requests
     * that have that field, or one with a higher number, need it. */
    uint8_t level;
    uint32_t level_field;
    /* May be NULL. Replaces both where the level depends on what a field holds. */
    uint8_t (*level_of)(struct slice request);
    struct access_rule access; /* what a guest needs; it is checked before prepare */
    /* Checks the arguments of an MX frontend's or a relay's request before it is proposed. NULL accepts all. */
    grant_checker grant_check;
    /* What prepare leaves for commit, a structure of the operation's own: it is zero at first, and NULL when there are
     * no bytes of it. */
    size_t plan_bytes;
    /* May be NULL: nothing to check. */
    enum err (*prepare)(struct op_context *ox, const void *req, void *plan);
    /* Appends the packed result message. */
    enum err (*commit)(struct op_context *ox, const void *req, void *plan, struct buf *result);
    /* May be NULL. Appends to the reply what is not worth recording with the result: runs for the first answer and for
     * retries. */
    enum err (*finish)(struct op_context *ox, const void *req, struct buf *result);
};

#define STORAGE_OP(n) const struct storage_op storage_op_##n

/* The generated table, NULL-terminated. */
extern const struct storage_op *const storage_op_table[];
/* NULL for a number no operation has. */
const struct storage_op *storage_op_find(unsigned method);

/* For level_of: the highest field number of a packed message. UINT32_MAX when it cannot be read: no client sends such a
 * message. */
uint32_t op_highest_field(struct slice message);

/* Is it a failure of the store rather than a refusal? */
bool op_error_is_fatal(enum err e);

/* --- rows in work (context.c) --- */

/* A live account. ERR_NOTFOUND. ERR_UNAVAILABLE while it moves to another shard, ERR_MOVED afterwards: these refusals
 * are not recorded, unless the entry has changed something already. */
MUST_CHECK enum err op_account(struct op_context *ox, uint64_t account, struct op_account **out);
/* The same for the account that the request is about. ERR_INVAL: the entry's head names another. */
MUST_CHECK enum err op_own_account(struct op_context *ox, uint64_t account, struct op_account **out);
/* An account in any state. Account 0 is made when it is missing. */
MUST_CHECK enum err op_account_any(struct op_context *ox, uint64_t account, struct op_account **out);
/* Enters an account that commit has just made into the rows in work. */
MUST_CHECK enum err op_account_add(struct op_context *ox, uint64_t account, const struct account_row *row,
                                   struct op_account **out);
/* A live mailbox. ERR_NOTFOUND. */
MUST_CHECK enum err op_mailbox(struct op_context *ox, struct op_account *a, uint64_t mailbox, struct op_mailbox **out);
/* A live mailbox by its name. ERR_INVAL, ERR_LIMIT (a bad name), ERR_NOTFOUND (also \NoSelect). */
MUST_CHECK enum err op_mailbox_named(struct op_context *ox, struct op_account *a, const char *name,
                                     struct op_mailbox **out);
/* Enters a mailbox that commit has just made. */
MUST_CHECK enum err op_mailbox_add(struct op_context *ox, struct op_account *a, uint32_t id,
                                   const struct mailbox_row *row, struct op_mailbox **out);
/* A request's name of a mailbox as the account spells it (storage/mailbox/spelling.h); below LEVEL_NAME_FORMS as it is.
 */
MUST_CHECK enum err op_name_spell(struct op_context *ox, const struct op_account *a, struct slice name,
                                  struct slice *out);
/* The same, split. ERR_INVAL, ERR_LIMIT. */
MUST_CHECK enum err op_name(struct op_context *ox, const struct op_account *a, const char *name, struct name_path *out);

/* This entry's MODSEQ of the account: one step an entry. The account becomes dirty. */
uint64_t op_modseq(struct op_context *ox, struct op_account *a);
/* The mailbox becomes dirty: its row is put and its change announced at the end. */
struct mailbox_work op_work(struct op_context *ox, struct op_mailbox *m);

/* A UID set of the call. Programmer error to take more than OP_SETS_MAX. */
struct uidset *op_set(struct op_context *ox);
/* Decodes a request's UIDs: ERR_INVAL, ERR_LIMIT (more than OP_UIDS_MAX of them). */
MUST_CHECK enum err op_uids(struct op_context *ox, ProtobufCBinaryData in, struct uidset **out);
/* A 128-bit id from the entry's random bits; another one at each call. */
struct u128 op_new_id(struct op_context *ox);
/* Unix seconds of the entry. */
static inline int64_t op_wall_s(const struct op_context *ox)
{
    return (int64_t)(ox->head.entry_ms / 1000);
}
/* The highest number that a shard can have at the entry's level. */
static inline uint32_t op_shards_max(const struct op_context *ox)
{
    return ox->head.level >= LEVEL_GROWTH ? SHARDS_MAX : SHARDS_FIRST_MAX;
}
/* Packs a set as the bytes of a result field (arena memory). */
MUST_CHECK enum err op_pack_uids(struct op_context *ox, const struct uidset *set, ProtobufCBinaryData *out);

/* --- guests (context.c) --- */

/* The rights on the folder of the descriptor's need with this number. */
static inline uint32_t op_rights(const struct op_context *ox, size_t need)
{
    return ox->guest == NULL ? RIGHTS_ALL : ox->guest->rights[need];
}
/* Clears the flags and keywords that these rights may not change. */
void op_mask_flags(uint32_t rights, struct flagset *io);

/* --- limits (context.c) --- */

/* ERR_LIMIT when the mailbox has no UIDs left. */
MUST_CHECK enum err op_uid_room(const struct op_mailbox *m, uint32_t messages);

/* --- moves between shards (arrival.c) --- */

/* The account that arrives here by the move of this id, and its row. ERR_INVAL (bad id), ERR_STALE (no such move). The
 * answer is not recorded: each page of a copy says where it belongs, so a late duplicate changes nothing. */
struct arrival_row;
MUST_CHECK enum err op_arrival(struct op_context *ox, uint64_t account, ProtobufCBinaryData id, struct op_account **out,
                               struct arrival_row *out_row);

/* --- bodies and mail (mail.c) --- */

struct op_body {
    struct body_ref ref;
    uint64_t staged_index;   /* of the reservation; 0: the body is the entry's attachment */
    struct stage_row staged; /* the reservation */
    uint32_t uses;           /* references taken so far */
};

struct op_mail {
    struct op_body body;
    uint16_t packed; /* what is compressed, by the request and the entry's level */
    struct slice record;
    struct slice threading;                        /* empty unless the record is packed */
    struct msg_record fields;                      /* of a packed record only the hashes for threads */
    char *message_id;                              /* for the trace; NULL: none */
    Pb__TraceAuthor *author;                       /* likewise */
    const struct delivery_fields *delivery_fields; /* op_mail_email adds them to the email, unless this is NULL. */
};

/* Returns the size of the message that op_mail_email stores. */
uint32_t op_mail_bytes(const struct op_mail *mail);

/* The fields by which a request brings a mail. */
struct op_mail_request {
    const Pb__BodySource *body;
    ProtobufCBinaryData record;
    uint32_t packed;
    ProtobufCBinaryData threading; /* may be empty: no hashes */
};

#define OP_MAIL_REQUEST(req) ((struct op_mail_request){(req)->body, (req)->record, (req)->packed, (req)->threading})

/* Checks body and record, as far as that needs no codec (packed_check.h has the rest): ERR_INVAL (sizes do not fit, bad
 * record), ERR_NOTFOUND (no such reservation of one of the accounts), ERR_LIMIT. */
MUST_CHECK enum err op_mail_check(struct op_context *ox, struct op_mail_request req, const uint64_t *accounts,
                                  size_t n_accounts, struct op_mail *out);
/* The same for a body alone. out->ref says how large it is, and whether it is a blob. */
MUST_CHECK enum err op_body_check(struct op_context *ox, const Pb__BodySource *source, const uint64_t *accounts,
                                  size_t n, struct op_body *out);
/* The mail of a staged message (staging.h), whose request has passed that check before. */
MUST_CHECK enum err op_mail_staged(struct op_mail_request req, uint64_t index, const struct stage_row *row,
                                   struct op_mail *out);
/* Stores the mail as the email of this number, with a reference to the body. row: the ids and the threads. */
MUST_CHECK enum err op_mail_put(struct op_context *ox, struct op_mail *mail, struct account_id a, uint64_t email,
                                struct email_row row);
/* Makes an email of the mail in an account, with a reference to the body. */
MUST_CHECK enum err op_mail_email(struct op_context *ox, struct op_mail *mail, struct op_account *a,
                                  uint64_t *out_email, uint8_t out_emailid[16]);
/* The same for the queue: the email has no ids and joins no thread. The account may be 0. */
MUST_CHECK enum err op_mail_queued_email(struct op_context *ox, struct op_mail *mail, struct op_account *a,
                                         uint64_t *out_email);
/* Takes a reference to the body. For what is no email (handoffs). */
MUST_CHECK enum err op_body_use(struct op_context *ox, struct op_body *b);
/* For a request that succeeds without storing its body: ends the account's reservation, which the sender will not give
 * back. body may be NULL. */
MUST_CHECK enum err op_body_decline(struct op_context *ox, uint64_t account, const Pb__BodySource *body);

/* --- keywords (keywords.c) --- */

struct op_keyword {
    uint16_t number;
    struct slice name;
};

struct op_keywords {
    uint16_t *numbers; /* of the names known or to be made, in their order */
    size_t n;
    struct op_keyword *fresh; /* to be put into the table */
    size_t n_fresh;
};

/* Finds the numbers of the names. make: gives numbers to unknown names, which commit adds; else they are left out.
 * ERR_INVAL, ERR_LIMIT. */
MUST_CHECK enum err op_keywords_plan(struct op_context *ox, const struct op_mailbox *m, const struct slice *names,
                                     size_t n, bool make, struct op_keywords *out);
MUST_CHECK enum err op_keywords_commit(struct op_context *ox, struct op_mailbox *m, const struct op_keywords *plan);
/* For commit: adds the keywords to the flags of a new message, and leaves out those that are bad or find no room. n is
 * at most KEYWORDS_MAX. out_added may be NULL, and is set only if n is not 0. */
MUST_CHECK enum err op_keywords_add_some(struct op_context *ox, struct op_mailbox *m, const struct slice *names,
                                         size_t n, struct flagset *io_flags, size_t *out_added);
/* How many keywords a mailbox can have after this entry: its level decides. */
size_t op_keywords_max(const struct op_context *ox);
/* The repeated string field of a request as slices. */
MUST_CHECK enum err op_strings(struct op_context *ox, char *const *strings, size_t n, struct slice **out);
