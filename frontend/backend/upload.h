/* One mail on its way to storage, for DELIVER, SEND or APPEND requests at one or more shards (its commit shards). A
 * mail of up to BODY_INLINE_MAX octets is attached to each request. A larger one is staged at each commit shard chunk
 * by chunk as it arrives, so that a frontend holds only one chunk of it, and those that storage has not answered
 * (chunk_window.h).
 *
 * With FEATURE_PACKED the body and the record are compressed (proto/pack), once for all commit shards. A shard whose
 * leader is still below that level gets them plain. All sizes here are octets of the mail.
 *
 * Only on a fiber: all but upload_begin and upload_status call storage. */
#pragma once

#include "frontend/backend/backend.h"

struct upload;

struct upload_commit_shard {
    struct shard_id shard;
    struct account_id account;
    const struct account_ref *actor; /* as in an account_ref; it outlives the upload */
    const char *mailbox;             /* with an actor: the folder that the mail is for; the same */
    /* The mail stays in this shard also if the account moves: storage hands it on. Otherwise it follows the account
     * until it is staged. */
    bool stays;
    bool insists;    /* for upload_commit, as in struct backend_request */
    bool pinned;     /* its request names staged messages, which only this shard has */
    bool for_append; /* An IMAP client appends the mail, so storage may delay its chunks. */
    bool replaces;   /* as in OpStageBegin */
};

/* size_hint: 0 if the size is not known. ERR_NOMEM. */
MUST_CHECK enum err upload_begin(struct backend *b, const struct upload_commit_shard *commit_shards,
                                 uint32_t n_commit_shards, uint64_t size_hint, struct upload **out);
/* A commit shard fails alone, and the others go on. These two return an error when none is left. */
MUST_CHECK enum err upload_write(struct upload *u, struct slice octets);
/* record: the parser's, which must stay as it is until the last upload_commit. */
MUST_CHECK enum err upload_finish(struct upload *u, struct slice record);
/* Why a commit shard has failed: as any call does, with ERR_LIMIT when the mail is larger than what size_hint reserved,
 * or with ERR_FULL when storage has too many uploads under way. */
MUST_CHECK enum err upload_status(const struct upload *u, uint32_t commit_shard);

/* A request that takes a mail. upload_commit fills in the message's fields that are named here. */
struct upload_request {
    struct method_call call;
    Pb__BodySource **body;
    ProtobufCBinaryData *record;
    ProtobufCBinaryData *threading;
    uint32_t *packed;
    const struct u128 *id; /* of the request; NULL: a fresh one */
};
/* name is deliver, send or append, and op is that method's request. out_reply is as for rpc_NAME. */
#define UPLOAD_REQUEST(name, op, out_reply)                                                                            \
    {                                                                                                                  \
        rpc_##name(&(op), out_reply), &(op).body, &(op).record, &(op).threading, &(op).packed, NULL                    \
    }

/* After upload_finish: sends the request with the mail to a commit shard. Returns as backend_call does. */
MUST_CHECK enum err upload_commit(struct upload *u, uint32_t commit_shard, const struct upload_request *req,
                                  struct arena *arena, struct backend_reply *out);
/* Also aborts what was staged and not committed. Takes NULL. */
void upload_free(struct upload *u);
/* Drops messages that were committed with OpAppend.stage. It stops at the first error: the others expire. */
void upload_abort_staged(struct backend *b, const struct upload_commit_shard *at, const uint64_t *staged, size_t n);
