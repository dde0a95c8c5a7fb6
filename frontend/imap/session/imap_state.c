/* Changes of a session's state that commands make. */
#include "frontend/imap/session/imap_session.h"
#include "proto/base/log.h"

void imap_session_enter(struct imap_session *s, enum imap_state state)
{
    static const unsigned predecessors[] = {
        [IMAP_STATE_NOT_AUTHENTICATED] = 0, /* imap_session_forget */
        [IMAP_STATE_AUTHENTICATED] = IMAP_STATES_ALL,
        [IMAP_STATE_SELECTED] = IMAP_STATE_AUTHENTICATED,
        [IMAP_STATE_LOGOUT] = IMAP_STATES_ALL,
    };
    if ((predecessors[state] & (unsigned)s->state) != 0) {
        s->state = state;
        return;
    }
    log_error("imap.state", "an IMAP command attempted an invalid session state transition", LOG_U64("from", s->state),
              LOG_U64("to", state), LOG_STR("user", s->account.name), LOG_STR("ip", conn_peer_ip(s->conn)),
              LOG_U64("conn", conn_id(s->conn)));
    imap_bye(s, "[SERVERBUG] Internal error", "state");
    imap_out_flush(&s->out);
    s->out.err = ERR_INVAL;
}

void imap_session_enable(struct imap_session *s, unsigned bits)
{
    unsigned added = bits & ~(unsigned)s->enabled;
    s->enabled |= (uint8_t)added;
    s->out.utf8 = imap_enabled(s, IMAP_ENABLED_UNICODE);
    s->out.rev2 = imap_enabled(s, IMAP_ENABLED_REV2);
    s->out.dots = imap_enabled(s, IMAP_ENABLED_DOTS);
    s->out.shared_prefix = imap_escaped_prefix(s);
    if (s->view == NULL) {
        return;
    }
    if ((added & IMAP_ENABLED_REV2) != 0) { /* which has no \Recent */
        uidset_clear(&s->view->recent);
        uidset_clear(&s->view->claimed);
        s->view->told_recent = 0;
    }
    if ((added & IMAP_ENABLED_CONDSTORE) != 0) {
        s->view->told_modseq = imap_view_known_modseq(s->view);
        imap_out_str(&s->out, "* OK [HIGHESTMODSEQ ");
        imap_out_u64(&s->out, s->view->told_modseq);
        imap_out_str(&s->out, "] CONDSTORE is on\r\n");
    }
}
