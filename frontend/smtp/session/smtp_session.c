#include "frontend/smtp/session/smtp_session.h"

#include "proto/base/networks.h"
#include "proto/base/assert.h"
#include "proto/base/hex.h"

bool smtp_session_from_outside(const struct smtp_session *s)
{
    if (s->role != SMTP_ROLE_MX || !smtp_session_has_address(s)) {
        return false;
    }
    if (s->cfg->filter_networks == NULL) {
        return true;
    }
    struct network_address client = network_address_of(conn_peer_addr(s->conn));
    return !networks_have(s->cfg->filter_networks, &client);
}

struct filters *smtp_session_filters(const struct smtp_session *s)
{
    if (s->role == SMTP_ROLE_SUBMISSION) {
        return s->cfg->submission_filters;
    }
    return smtp_session_from_outside(s) ? s->cfg->filters : NULL;
}

struct spool_place *smtp_session_spool(const struct smtp_session *s)
{
    if (s->role == SMTP_ROLE_SUBMISSION && s->cfg->submission_spool != NULL) {
        return s->cfg->submission_spool;
    }
    return s->cfg->spool;
}

bool smtp_session_accepts_line(const struct smtp_session *s, enum line_result r, struct slice *io_line)
{
    struct slice line = *io_line;
    if (r != LINE_BARE_CR) {
        return r == LINE_OK || (r == LINE_BARE_LF && smtp_session_bare(s) != SMTP_BARE_REJECT);
    }
    while (line.n > 0 && line.p[line.n - 1] == '\r') { /* A script sends CRLF through a tool that adds another CR. */
        line.n--;
    }
    *io_line = line;
    return smtp_session_bare(s) == SMTP_BARE_NORMALIZE && slice_find(line, '\r') == line.n &&
           slice_find(line, '\0') == line.n;
}

const char *smtp_session_authserv_id(const struct smtp_session *s)
{
    if (slice_str(s->cfg->authserv_id).n == 0) {
        return s->cfg->hostname;
    }
    return s->cfg->authserv_id;
}

void smtp_session_fini(struct smtp_session *s)
{
    sasl_fini(&s->sasl);
    arena_fini(&s->arena);
}

static struct clock *session_clock(const struct smtp_session *s)
{
    if (s->cfg->clock != NULL) {
        return s->cfg->clock;
    }
    return clock_system();
}

int64_t smtp_session_wall_s(const struct smtp_session *s)
{
    return clock_wall_s(session_clock(s));
}

uint64_t smtp_session_mono_ms(const struct smtp_session *s)
{
    return clock_mono_ms(session_clock(s));
}

void smtp_session_id(struct smtp_session *s, char out[SMTP_ID_BYTES])
{
    uint64_t v = rng_u64(s->cfg->rng != NULL ? s->cfg->rng : rng_system());
    for (size_t i = 0; i < SMTP_ID_BYTES - 1; i++) {
        out[i] = hex_lower((unsigned)(v >> (4 * i)));
    }
    out[SMTP_ID_BYTES - 1] = '\0';
}

const char *smtp_role_name(enum smtp_role r)
{
    if (r == SMTP_ROLE_MX) {
        return "smtp";
    }
    if (r == SMTP_ROLE_SUBMISSION) {
        return "submission";
    }
    return "lmtp";
}

enum smtp_bare smtp_session_bare(const struct smtp_session *s)
{
    switch (s->role) {
    case SMTP_ROLE_MX:
        return s->cfg->bare_mx;
    case SMTP_ROLE_SUBMISSION:
        return s->cfg->bare_submission;
    case SMTP_ROLE_LMTP:
        return s->cfg->bare_lmtp;
    }
    UNREACHABLE();
}

enum smtp_bare smtp_session_bare_in_chunks(const struct smtp_session *s)
{
    if (s->role == SMTP_ROLE_MX) {
        return s->cfg->bare_mx_chunks;
    }
    return smtp_session_bare(s);
}
