#include "deploy/program/roles/frontend/reports.h"

#include "deploy/config/connections/routing.h"
#include "proto/base/scope.h"

#define ARENA_BYTES (64 * 1024)
#define STORES_PER_LEASE 5

enum err reports_check(const struct config *c, struct buf *why)
{
    struct report_author author;
    SCOPED_ARENA(arena, ARENA_BYTES);
    if (c->reports_sender[0] == '\0') {
        return OK;
    }
    return report_author_make(c->reports_sender, c->reports_organization, &arena, &author, why);
}

static enum err reporter_start(const struct config *c, struct reports *r, const struct smtp_server_config *smtp,
                               struct buf *why)
{
    const struct reporter_config cfg = {
        .queue = {.backend = smtp->backend, .submit = &smtp->submit, .author = &r->author},
        .dns = routing_dns_config(c),
        .dmarc = c->reports_dmarc,
        .tls = c->reports_tls,
        .lease_ms = c->reports_lease_ms};
    return reporter_open(&cfg, &r->reporter, why);
}

enum err reports_open(const struct config *c, struct reports *r, struct smtp_server_config *smtp, struct buf *why)
{
    if (c->reports_sender[0] == '\0' || !(c->reports_dmarc || c->reports_tls)) {
        return OK;
    }
    arena_init(&r->arena, ARENA_BYTES);
    TRY(report_author_make(c->reports_sender, c->reports_organization, &r->arena, &r->author, why));
    if (c->reports_dmarc) {
        TRY(dmarc_counter_open(smtp->backend, r->author.address, c->reports_lease_ms / STORES_PER_LEASE, &r->counter));
        smtp->dmarc_counter = r->counter;
    }
    if (smtp->submit.of_mx) { /* it only counts */
        return OK;
    }
    return reporter_start(c, r, smtp, why);
}

void reports_close(struct reports *r)
{
    dmarc_counter_close(r->counter);
    reporter_close(r->reporter);
    arena_fini(&r->arena);
}
