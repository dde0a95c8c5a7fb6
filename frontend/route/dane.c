#include "frontend/route/dane.h"

#include <stdio.h>

#define TLSA_BYTES_MAX 8192 /* of one host's usable records: a hundred digests, or some whole certificates */

static enum err keep_usable(const struct dns_answer *answer, struct arena *arena, struct route_server *server)
{
    struct tlsa *records = arena_calloc(arena, answer->n_records, sizeof(*records));
    TRY_ALLOC(records);
    server->tlsa = records;
    server->facts.dane = ROUTE_DANE_UNUSABLE;
    size_t bytes = 0;
    for (size_t i = 0; i < answer->n_records; i++) {
        const struct dns_record *r = &answer->records[i];
        struct tlsa record = {.usage = r->usage, .selector = r->selector, .matching = r->matching, .data = r->data};
        if (!tlsa_usable(&record)) {
            continue;
        }
        bytes += sizeof(record) + record.data.n;
        if (bytes > TLSA_BYTES_MAX) {
            return ERR_LIMIT;
        }
        record.data.p = arena_dup(arena, record.data.p, record.data.n);
        TRY_ALLOC(record.data.p);
        records[server->n_tlsa++] = record;
        server->facts.dane = ROUTE_DANE_USABLE;
    }
    return OK;
}

static enum err find_tlsa_at(struct route_lookup *l, const char *base, struct arena *arena, struct route_server *server)
{
    char prefix[sizeof("_65535._tcp.")];
    struct dns_answer answer;
    (void)snprintf(prefix, sizeof(prefix), "_%u._tcp.", l->router->cfg.port);
    TRY(route_lookup_query(l, prefix, base, DNS_TLSA, &answer));
    if (!answer.secure || answer.n_records == 0) {
        return OK;
    }
    server->tlsa_name = arena_strdup(arena, base);
    TRY_ALLOC(server->tlsa_name);
    return keep_usable(&answer, arena, server);
}

/* An alias has its records at its target, else at its own name. Unsigned zones are not asked: the name servers of some
 * fail at the question (RFC 7672, 2.2.2). */
static enum err find_records(struct route_lookup *l, const struct dns_answer *addresses, struct arena *arena,
                             struct route_server *server)
{
    if (addresses->secure) {
        TRY(find_tlsa_at(l, addresses->name, arena, server));
    }
    if (server->facts.dane != ROUTE_DANE_NONE || strcmp(addresses->name, server->host) == 0) {
        return OK;
    }
    struct dns_answer alias;
    TRY(route_lookup_query(l, "", server->host, DNS_CNAME, &alias));
    if (!alias.secure) {
        return OK;
    }
    return find_tlsa_at(l, server->host, arena, server);
}

void dane_find(struct route_lookup *l, const struct dns_answer *addresses, struct arena *arena,
               struct route_server *server)
{
    if (find_records(l, addresses, arena, server) != OK) {
        server->facts.dane = ROUTE_DANE_FAILED;
    }
}
