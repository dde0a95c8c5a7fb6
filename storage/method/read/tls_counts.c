/* ReadTlsCounts: a page of the counts of one domain or of all, by day and domain. */
#include "proto/base/scope.h"
#include "storage/directory/tls_counts.h"
#include "storage/method/read.h"

#define PAGE_COUNTS_MAX 200
#define PAGE_BYTES (128 * 1024)

static enum err find_start(const struct scan *sc, const Pb__ReadTlsCounts *req, struct key *out)
{
    struct key from = sc->prefix;
    if (req->after.len > sizeof(from.b) - from.n) {
        return ERR_INVAL;
    }
    key_bytes(&from, req->after.data, req->after.len);
    if (req->day != 0 && req->after.len == 0) {
        key_u32(&from, req->day);
        key_bytes(&from, req->domain, strnlen(req->domain, DIR_DOMAIN_BYTES_MAX));
    }
    *out = from;
    return OK;
}

/* ERR_NOTFOUND: the table has ended, or the counts of the day. */
static enum err tls_counts_fill_page(struct scan *sc, const Pb__ReadTlsCounts *req, struct arena *a,
                                     Pb__ReadTlsCountsResult *answer)
{
    struct key from;
    struct slice rest;
    struct slice value;
    TRY(find_start(sc, req, &from));
    TRY(scan_seek(sc, &from, &rest, &value));
    for (size_t bytes = 0; answer->n_counts < PAGE_COUNTS_MAX && bytes < PAGE_BYTES;) {
        bool wanted = req->domain[0] == '\0' || slice_ieq_str(dir_tls_count_domain(rest), req->domain);
        if (req->day != 0 && (!wanted || rest.n < sizeof(uint32_t) || get_be32(rest.p) != req->day)) {
            return ERR_NOTFOUND;
        }
        if (wanted) {
            TRY(dir_tls_count_decode(rest, value, a, &answer->counts[answer->n_counts++]));
            bytes += value.n;
        }
        TRY(scan_next(sc, &rest, &value));
    }
    answer->next = pb_bytes(rest);
    return OK;
}

static enum err tls_counts_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                               struct buf *attach)
{
    struct store s = method_store(rc);
    struct key prefix;
    Pb__TlsCount *page[PAGE_COUNTS_MAX];
    Pb__ReadTlsCountsResult answer = PB__READ_TLS_COUNTS_RESULT__INIT;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    (void)attach;
    answer.counts = page;
    dir_key(&prefix, &s, DIRECTORY_TLS_COUNTS);
    TRY(scan_open(&sc, &s, &prefix));
    TRY(store_optional(tls_counts_fill_page(&sc, (const Pb__ReadTlsCounts *)request, rc->arena, &answer)));
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(tls_counts) = {
    .method = METHOD_TLS_COUNTS,
    .run = tls_counts_run,
};
