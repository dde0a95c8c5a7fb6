/* The source's side of a cross copy, which is a COPY or MOVE to another account (deploy/docs/adr/0018). Its row says
 * what is to be copied, and claims the messages of a MOVE. Rows travel with their account. The shard lists the accounts
 * that have some, so that its leader finds them. */
#pragma once

#include "proto/schema/cross_copy.pb-c.h"
#include "storage/apply/account/rows.h"

#define CROSS_COPIES_MAX 256 /* rows of an account, and likewise its receipts; further ones wait */
#define CROSS_COPY_KEY_BYTES (16 + 2)

/* The name of a cross copy in one of its two accounts. */
struct cross_key {
    struct account_id account;
    struct u128 id;
};

/* From the fields of a request. ERR_INVAL. */
MUST_CHECK enum err cross_key_of(uint64_t account, ProtobufCBinaryData id, struct cross_key *out);
/* table: ACCOUNT_CROSS_COPIES, ACCOUNT_RECEIPTS or ACCOUNT_RECEIPT_EMAILS. */
void cross_key_in(struct key *k, const struct store *s, enum account_table table, const struct cross_key *name);
/* For a new row of the first two tables. ERR_EXISTS. ERR_UNAVAILABLE, which is not recorded: the table is full. */
MUST_CHECK enum err cross_key_check_new(struct op_context *ox, enum account_table table, const struct cross_key *name);

/* The row lies in the arena. ERR_NOTFOUND. */
MUST_CHECK enum err cross_copy_get(const struct store *s, const struct cross_key *name, struct arena *arena,
                                   Pb__CrossCopy **out);
/* Sets the row's `at`. */
MUST_CHECK enum err cross_copy_put(struct op_context *ox, const struct cross_key *name, const Pb__CrossCopy *row);
MUST_CHECK enum err cross_copy_del(struct op_context *ox, const struct cross_key *name);
MUST_CHECK enum err cross_copy_none(const struct store *s, struct account_id a, bool *out);
/* Steps to the shard's next cross copy; a zeroed name begins. ERR_NOTFOUND. */
MUST_CHECK enum err cross_copy_next(const struct store *s, struct cross_key *io);

/* The account's row in the shard's list. */
void cross_copy_list_key(struct key *k, const struct store *s, struct account_id a);

/* For a MOVE of these messages. ERR_UNAVAILABLE, which is not recorded: a cross copy has claimed one of them. */
MUST_CHECK enum err cross_copy_check_claims(struct op_context *ox, const struct op_mailbox *m,
                                            const struct op_rows *rows);

/* The entry's actor, packed for a row. It lies in the arena. */
MUST_CHECK enum err cross_copy_actor(struct op_context *ox, ProtobufCBinaryData *out);
/* What a guest needs on the source. */
uint32_t cross_copy_source_rights(const Pb__OpCrossCopyStart *start);
