#include "frontend/smtp/smtp_state.h"

#include <string.h>

#include "frontend/smtp/smtp_data.h"
#include "proto/base/assert.h"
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
    log_error("smtp.state", "an SMTP command attempted an invalid session state transition", LOG_U64("from", s->state),
              LOG_U64("to", state), LOG_STR("role", smtp_role_name(s->role)), LOG_STR("ip", conn_peer_ip(s->conn)));
    return smtp_reply_close(s, 421, "4.3.0", "internal error, try again later");
}

/* Frees the message under way, if there is one. Blocks. */
static void drop_message(struct smtp_session *s)
{
    if (s->data == NULL) {
        return;
    }
    smtp_content_fini(&s->data->content);
    s->data = NULL;
    s->take_input = NULL;
    conn_want_gone(s->conn, false);
    conn_set_idle_ms(s->conn, s->cfg->command_ms);
}

void smtp_session_reset(struct smtp_session *s)
{
    drop_message(s);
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
    if (!s->xclient.helo) {
        memcpy(s->helo, helo.p, helo.n);
        s->helo[helo.n] = '\0';
    }
    s->extended = extended;
    s->state = SMTP_STATE_READY;
    smtp_session_reset(s);
}

void smtp_session_forget(struct smtp_session *s)
{
    if (!s->xclient.helo) {
        s->helo[0] = '\0';
    }
    s->extended = false;
    s->authenticated = false;
    memset(&s->account, 0, sizeof(s->account));
    conn_handle_detach(s->conn);
    s->state = SMTP_STATE_START;
    smtp_session_reset(s);
}
