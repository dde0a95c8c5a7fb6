#include "frontend/smtp/session/smtp_tarpit.h"

#include "frontend/smtp/session/smtp_session.h"
#include "proto/base/minmax.h"

void smtp_tarpit_delay(struct smtp_session *s, uint32_t ms)
{
    s->tarpit.owed_ms = u32_max(s->tarpit.owed_ms, ms);
}

/* Between two chunks the idle timer is the message's, and a session that leaves a full buffer unread is closed. */
static bool needs_fiber(struct smtp_session *s)
{
    return s->data != NULL || conn_peek(s->conn).n >= SMTP_IN_BYTES_MAX;
}

bool smtp_tarpit_waits(struct smtp_session *s)
{
    if (s->tarpit.owed_ms == 0) {
        return false;
    }
    uint64_t now_ms = smtp_session_mono_ms(s);
    if (s->tarpit.until_ms == 0) {
        s->tarpit.until_ms = now_ms + s->tarpit.owed_ms;
    }
    uint64_t left_ms = u64_minus(s->tarpit.until_ms, now_ms);
    if (left_ms > 0 && !needs_fiber(s)) {
        conn_set_idle_ms(s->conn, left_ms);
        return true;
    }
    if (left_ms > 0) {
        conn_pause(s->conn, left_ms);
    }
    if (s->data == NULL) {
        conn_set_idle_ms(s->conn, s->cfg->command_ms);
    }
    s->tarpit = (struct smtp_tarpit){.owed_ms = 0};
    return false;
}
