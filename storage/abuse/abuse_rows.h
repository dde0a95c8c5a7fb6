/* A shard's client records, which are the allowlist and the greylist: by key, and in the order of their times, which is
 * the order in which frontends read them and in which they expire. Each kind has its own limit, so greylisted attempts
 * never displace allowlisted clients. */
#pragma once

#include "proto/mail/abuse.h"
#include "storage/mailbox/key.h"

/* After SHARD_ABUSE and the kind. */
enum abuse_table {
    ABUSE_TABLE_HEAD = 'h',  /* one row: struct abuse_head */
    ABUSE_TABLE_KEYS = 'k',  /* key(8): le64 time */
    ABUSE_TABLE_TIMES = 't', /* time(8) key(8): one byte, whether the record is withdrawn */
};

struct abuse_head {
    uint64_t records;
    uint64_t last_ms; /* of the newest record. Each entry's records get a later time, also when leaders' clocks
                       * differ */
};

struct stored_client_record {
    uint64_t key;
    uint64_t at_ms;
    bool withdrawn;
};

void abuse_rows_key(struct key *k, const struct store *s, enum client_record_kind kind, enum abuse_table table);
/* Zeros when there is none. */
MUST_CHECK enum err abuse_rows_head(const struct store *s, enum client_record_kind kind, struct abuse_head *out);
/* A row of ABUSE_TABLE_TIMES. ERR_CORRUPT. */
MUST_CHECK enum err abuse_rows_decode(struct slice rest, struct slice value, struct stored_client_record *out);
/* It may have expired. ERR_NOTFOUND. */
MUST_CHECK enum err abuse_rows_get(const struct store *s, enum client_record_kind kind, uint64_t key,
                                   struct stored_client_record *out);
/* Drops some expired records, and adds these; their at_ms is ignored. When CLIENT_RECORDS_MAX are there, a first
 * attempt displaces the oldest one, and a new allowlisted client is left out. */
MUST_CHECK enum err abuse_rows_add(const struct store *s, enum client_record_kind kind,
                                   const struct stored_client_record *records, size_t n, uint64_t now_ms);
