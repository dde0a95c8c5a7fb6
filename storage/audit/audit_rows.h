/* The directory's audit lines. Each has an owner: its tenant, or else its domain, or else the cluster. Sizes are
 * counted for each owner, so one cannot push out another's lines. Reading fails with ERR_CORRUPT for a bad row. */
#ifndef STORAGE_AUDIT_AUDIT_ROWS_H
#define STORAGE_AUDIT_AUDIT_ROWS_H

#include "proto/base/arena.h"
#include "proto/schema/audit.pb-c.h"
#include "storage/mailbox/key.h"

#ifdef __cplusplus
extern "C" {
#endif

#define AUDIT_ID_BYTES 26 /* ms(8) request(16) number(2): lines are in this order everywhere */
#define AUDIT_CHANGES_MAX 1000
#define AUDIT_ADD_LINES_MAX 200

/* Behind SHARD_AUDIT. An owner is tenant(8), and with tenant 0 a domain and a zero byte. */
enum audit_table {
    AUDIT_BY_DOMAIN = 'd', /* domain 0 generation(8) id */
    AUDIT_SIZES = 'h',     /* owner: le64 bytes */
    AUDIT_LINES = 'l',     /* id: the packed AuditLine */
    AUDIT_BY_OWNER = 'o',  /* owner id */
    AUDIT_OUTBOX = 'x',    /* audit_outbox.h */
};

/* Whether it has all its parts, and fits into a row. Only such a line may be given to the functions below. */
bool audit_line_is_valid(const Pb__AuditLine *line);
MUST_CHECK enum err audit_line_unpack(struct slice value, struct arena *arena, Pb__AuditLine **out);
/* What a line of this packed size counts towards its owner's size. */
uint64_t audit_line_cost(size_t packed_bytes);

void audit_key(struct key *k, const struct store *s, enum audit_table table);
/* These append to a key. */
void audit_key_id(struct key *k, const Pb__AuditLine *line);
void audit_key_owner(struct key *k, uint64_t tenant, const char *domain);
void audit_key_domain(struct key *k, const char *domain);

/* Adds the line unless it is there. Then drops a few of its owner's oldest, if those exceed keep_bytes (0: never). */
MUST_CHECK enum err audit_rows_add(const struct store *s, const Pb__AuditLine *line, uint64_t keep_bytes);
/* The packed line with this id, which a list has named. */
MUST_CHECK enum err audit_rows_get(const struct store *s, struct slice id, struct slice *out_value);
/* ERR_NOTFOUND: there are no lines. */
MUST_CHECK enum err audit_rows_oldest_ms(const struct store *s, uint64_t *out_ms);
/* Drops up to 1,000 lines that are older. */
MUST_CHECK enum err audit_rows_drop(const struct store *s, uint64_t before_ms);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_AUDIT_AUDIT_ROWS_H */
