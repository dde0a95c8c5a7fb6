#include "storage/directory/tls_counts.h"

#include <stdio.h>

#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/mail/report.h"
#include "storage/mailbox/pb.h"

#define DAY_BYTES 4
#define WORD_BYTES_MAX 40
#define IP_BYTES_MAX 45

static bool is_word(const char *text, size_t bytes_max)
{
    for (size_t i = 0; text[i] != '\0'; i++) {
        if (i == bytes_max || text[i] <= ' ' || text[i] > '~') {
            return false;
        }
    }
    return true;
}

bool dir_tls_count_valid(const Pb__TlsCount *count)
{
    return count->domain[0] != '\0' && is_word(count->domain, DIR_DOMAIN_BYTES_MAX) &&
           is_word(count->host, DIR_DOMAIN_BYTES_MAX) && is_word(count->policy, WORD_BYTES_MAX) &&
           is_word(count->result, WORD_BYTES_MAX);
}

bool dir_tls_count_details_valid(const Pb__TlsCount *count)
{
    return strlen(count->policy_text) <= REPORT_POLICY_BYTES_MAX && is_word(count->sending_ip, IP_BYTES_MAX) &&
           is_word(count->receiving_ip, IP_BYTES_MAX);
}

/* A key has no room for two names, so a hash stands for what follows the domain. */
static void key_count(struct key *k, const Pb__TlsCount *count)
{
    char text[DIR_DOMAIN_BYTES_MAX + 2 * WORD_BYTES_MAX + 3];
    (void)snprintf(text, sizeof(text), "%s %s %s", count->policy, count->host, count->result);
    key_u32(k, count->day);
    key_bytes(k, count->domain, strlen(count->domain) + 1);
    key_u64(k, hash_stable(text, strlen(text)));
}

struct slice dir_tls_count_domain(struct slice rest)
{
    rest = slice_sub(rest, DAY_BYTES, rest.n);
    return slice_sub(rest, 0, slice_find(rest, 0));
}

enum err dir_tls_count_decode(struct slice rest, struct slice value, struct arena *a, Pb__TlsCount **out)
{
    ProtobufCMessage *message;
    struct key expected = {.n = 0};
    TRY(pb_unpack_stored(&pb__tls_count__descriptor, value, a, &message));
    Pb__TlsCount *count = (Pb__TlsCount *)(void *)message;
    if (!dir_tls_count_valid(count)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    key_count(&expected, count);
    if (!slice_eq(rest, key_slice(&expected))) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = count;
    return OK;
}

enum err dir_tls_counts_rows(const struct store *s, uint32_t *out)
{
    struct key k;
    uint8_t v[4] = {0};
    dir_key(&k, s, DIRECTORY_TLS_ROWS);
    TRY(store_optional(store_get_row(s, &k, v, sizeof(v))));
    *out = get_le32(v);
    return OK;
}

static enum err tls_counts_rows_put(const struct store *s, uint32_t rows)
{
    struct key k;
    uint8_t v[4];
    put_le32(v, rows);
    dir_key(&k, s, DIRECTORY_TLS_ROWS);
    return store_put_row(s, &k, v, sizeof(v));
}

static char *common_text(char *x, const char *y)
{
    return strcmp(x, y) == 0 ? x : "";
}

/* Adds what the row has to the sum; a row that is not there yet is counted. */
static enum err add_stored(const struct store *s, const struct key *k, struct arena *a, Pb__TlsCount *sum)
{
    struct slice value;
    ProtobufCMessage *stored;
    enum err e = store_get(s, k, &value);
    if (e == ERR_NOTFOUND) {
        uint32_t rows;
        TRY(dir_tls_counts_rows(s, &rows));
        return tls_counts_rows_put(s, rows + 1);
    }
    TRY(e);
    TRY(pb_unpack_stored(&pb__tls_count__descriptor, value, a, &stored));
    const Pb__TlsCount *before = (const Pb__TlsCount *)(void *)stored;
    sum->sessions += before->sessions;
    sum->sending_ip = common_text(sum->sending_ip, before->sending_ip);
    sum->receiving_ip = common_text(sum->receiving_ip, before->receiving_ip);
    return OK;
}

enum err dir_tls_count_add(const struct store *s, struct arena *a, const Pb__TlsCount *count)
{
    struct key k;
    Pb__TlsCount sum = *count;
    sum.base.n_unknown_fields = 0; /* they have no bound */
    SCOPED_BUF(packed, KV_CHUNK_BYTES);
    dir_key(&k, s, DIRECTORY_TLS_COUNTS);
    key_count(&k, count);
    TRY(add_stored(s, &k, a, &sum));
    TRY(pb_pack(&sum.base, &packed));
    return store_put(s, &k, buf_slice(&packed));
}

enum err dir_tls_counts_trim(const struct store *s, uint32_t today, uint32_t budget)
{
    struct key prefix;
    uint32_t rows;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    dir_key(&prefix, s, DIRECTORY_TLS_COUNTS);
    TRY(dir_tls_counts_rows(s, &rows));
    TRY(scan_open(&sc, s, &prefix));
    for (; rows > 0 && budget > 0; rows--, budget--) {
        struct slice rest;
        struct slice value;
        TRY(store_required(scan_seek(&sc, &prefix, &rest, &value)));
        if (rest.n < DAY_BYTES) {
            return ERR_HERE(ERR_CORRUPT);
        }
        if (rows <= DIR_TLS_COUNT_ROWS_MAX && get_be32(rest.p) + DIR_TLS_COUNT_DAYS >= today) {
            break;
        }
        TRY(scan_del(&sc));
    }
    return tls_counts_rows_put(s, rows);
}
