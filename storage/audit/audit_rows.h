/* The directory's audit lines. Each has an owner: its tenant, or else its domain, or else the cluster. Sizes are
 * counted for each owner, so one cannot push out another's lines. The lines that one user has caused are also counted
 * apart, and get only a part of the owner's size. Reading fails with ERR_CORRUPT for a bad row. */
#pragma once

#include "proto/base/arena.h"
#include "proto/schema/audit.pb-c.h"
#include "storage/mailbox/key.h"

#define AUDIT_ID_BYTES 26 /* ms(8) request(16) number(2): lines are in this order everywhere */
#define AUDIT_CHANGES_MAX 1000

/* Behind SHARD_AUDIT, beside the outboxes. An owner is tenant(8), and with tenant 0 a domain and a zero byte. */
enum audit_table {
    AUDIT_BY_DOMAIN = 'd',  /* domain 0 generation(8) id */
    AUDIT_SIZES = 'h',      /* owner: le64 bytes */
    AUDIT_LINES = 'l',      /* id: the packed AuditLine */
    AUDIT_BY_OWNER = 'o',   /* owner id */
    AUDIT_BY_USER = 'u',    /* owner user(8) id */
    AUDIT_USER_SIZES = 'v', /* owner user(8): le64 bytes */
};

/* Whether it has all its parts, and fits into a row. Only such a line may be given to the functions below. */
bool audit_line_is_valid(const Pb__AuditLine *line);
MUST_CHECK enum err audit_line_unpack(struct slice value, struct arena *arena, Pb__AuditLine **out);
/* What a line of this packed size counts towards its owner's size. */
uint64_t audit_line_cost(size_t packed_bytes);

void audit_key(struct key *k, const struct store *s, enum audit_table table);
/* These append to a key. */
void audit_key_owner(struct key *k, uint64_t tenant, const char *domain);
void audit_key_domain(struct key *k, const char *domain);

/* A list that has a line, and the size to which the line counts. */
struct audit_sum_keys {
    struct key listed;
    struct key size;
};

/* All rows that a line has to do with. */
struct audit_line_keys {
    struct key line;
    struct key by_domain;          /* empty: it has no domain */
    struct audit_sum_keys sums[2]; /* its owner's, and its user's */
    size_t n_sums;
};

void audit_line_keys_make(const struct store *s, const Pb__AuditLine *line, struct audit_line_keys *out);

/* Adds the line unless it is there. Then drops a few of its user's oldest, and of its owner's, if they exceed their
 * part of keep_bytes (0: never). */
MUST_CHECK enum err audit_rows_add(const struct store *s, const Pb__AuditLine *line, uint64_t keep_bytes);
/* The packed line with this id, which a list has named. */
MUST_CHECK enum err audit_rows_get(const struct store *s, struct slice id, struct slice *out_value);
/* ERR_NOTFOUND: there are no lines. */
MUST_CHECK enum err audit_rows_oldest_ms(const struct store *s, uint64_t *out_ms);
/* Drops up to 1,000 lines that are older. */
MUST_CHECK enum err audit_rows_drop(const struct store *s, uint64_t before_ms);
