#include "frontend/smtp/smtp_session.h"

#include <string.h>

#include "frontend/limits/networks.h"
#include "frontend/smtp/smtp_data.h"
#include "proto/base/assert.h"
#include "proto/base/hex.h"
#include "proto/base/log.h"

/* Recipients, their look-ups and the DELIVER requests of one transaction. */
#define TRANSACTION_BYTES_MAX (4 * 1024 * 1024)

enum err smtp_session_enter(struct smtp_session *s, enum smtp_state state)
{
    static const unsigned predecessors[] = {
        [SMTP_STATE_MAIL] = SMTP_STATE_READY,
        [SMTP_STATE_RCPT] = SMTP_STATE_MAIL | SMTP_STATE_RCPT,
        [SMTP_STATE_CHUNKS] = SMTP_STATE_RCPT | SMTP_STATE_CHUNKS,
    };
    if ((predecessors[state] & (unsigned)s->state) != 0) {
        s->state = state;
        return OK;
    }
    log_error("smtp.state", "a command entered a state that may not follow", LOG_U64("from", s->state),
              LOG_U64("to", state), LOG_STR("role", smtp_role_name(s->role)), LOG_STR("ip", conn_peer_ip(s->conn)));
    return smtp_reply_close(s, 421, "4.3.0", "internal error, try again later");
}

void smtp_session_reset(struct smtp_session *s)
{
    smtp_data_drop(s);
    memset(&s->envelope, 0, sizeof(s->envelope));
    arena_fini(&s->arena);
    arena_init(&s->arena, TRANSACTION_BYTES_MAX);
    s->envelope.arena = &s->arena;
    s->envelope.submitted = s->role == SMTP_ROLE_SUBMISSION;
    s->envelope.per_rcpt = s->role == SMTP_ROLE_LMTP;
    s->envelope.detail_folders = s->cfg->detail_folders;
    s->envelope.targets_max = s->cfg->recipients_max;
    if (s->state != SMTP_STATE_START) {
        s->state = SMTP_STATE_READY;
    }
}

void smtp_session_greet(struct smtp_session *s, struct slice helo, bool extended)
{
    ASSERT(helo.n <= SMTP_HELO_BYTES_MAX);
    if (!s->told.helo) {
        memcpy(s->helo, helo.p, helo.n);
        s->helo[helo.n] = '\0';
    }
    s->extended = extended;
    s->state = SMTP_STATE_READY;
    smtp_session_reset(s);
}

void smtp_session_forget(struct smtp_session *s)
{
    if (!s->told.helo) {
        s->helo[0] = '\0';
    }
    s->extended = false;
    s->authenticated = false;
    memset(&s->account, 0, sizeof(s->account));
    conn_handle_detach(s->conn);
    s->state = SMTP_STATE_START;
    smtp_session_reset(s);
}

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

const char *smtp_session_authserv_id(const struct smtp_session *s)
{
    if (slice_str(s->cfg->authserv_id).n == 0) {
        return s->cfg->hostname;
    }
    return s->cfg->authserv_id;
}

void smtp_session_fini(struct smtp_session *s)
{
    buf_wipe(&s->sasl_user);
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
