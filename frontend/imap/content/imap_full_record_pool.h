/* The process-wide state behind imap_full_record.h: the cache of full records, and the limit on how many are made at
 * once. */
#pragma once

#include "frontend/imap/content/imap_full_record.h"
#include "proto/base/buf.h"

/* Of all kept records; a larger one is kept alone. */
#define IMAP_FULL_RECORD_BYTES_MAX ((size_t)32 * 1024 * 1024)
#define IMAP_FULL_RECORD_RECORDS_MAX 64
/* Records being made at a time, and of these for one account. */
#define IMAP_FULL_RECORD_PLACES 4
#define IMAP_FULL_RECORD_PLACES_EACH 2

/* Identifies a message for good: neither mailbox ids nor UIDs are reused. */
struct imap_full_record_key {
    uint64_t account;
    uint64_t mailbox;
    uint32_t uid;
    bool rev2; /* the record describes message/global with its parts (imap_structure.h) */
};

/* False when there is no such record. *out_err: what fn gave. */
bool imap_full_record_find(const struct imap_full_record_key *key, enum imap_full_record_part part,
                           imap_full_record_fn fn, void *ctx, enum err *out_err);
/* Keeps a copy. The records that were unused for longest make room for it. */
MUST_CHECK enum err imap_full_record_keep(const struct imap_full_record_key *key, enum imap_full_record_part part,
                                          struct slice record);

/* False when all places are taken, or the account has its share. */
bool imap_full_record_place_take(uint64_t account);
void imap_full_record_place_give(uint64_t account);
