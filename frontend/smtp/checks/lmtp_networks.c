#include "frontend/smtp/checks/lmtp_networks.h"

#include "frontend/net/net_metrics.h"
#include "frontend/smtp/session/smtp_reply.h"
#include "proto/base/log.h"
#include "proto/base/networks.h"
#include "proto/base/outage.h"

bool lmtp_networks_exclude(const struct smtp_session *s)
{
    if (s->role != SMTP_ROLE_LMTP || s->cfg->lmtp_networks == NULL) {
        return false;
    }
    struct network_address client = network_address_of(conn_peer_addr(s->conn));
    return !smtp_session_has_address(s) || !networks_have(s->cfg->lmtp_networks, &client);
}

static void lmtp_refusal_note(const struct smtp_session *s)
{
    static uint64_t logged_ms;
    if (s->cfg->lmtp_networks_unset) {
        outage_note(OUTAGE_LMTP_NETWORKS);
    }
    if (net_log_due(&logged_ms, smtp_session_mono_ms(s))) {
        log_warn("lmtp.refused", "a client outside of lmtp.networks was refused", LOG_STR("ip", conn_peer_ip(s->conn)),
                 LOG_STR("remedy", "list the mail servers that deliver by LMTP in lmtp.networks, and restart"));
    }
}

enum err lmtp_networks_refuse(struct smtp_session *s)
{
    lmtp_refusal_note(s);
    if (s->cfg->lmtp_networks_unset) {
        return smtp_reply_close(s, 421, "4.7.1",
                                "LMTP accepts only loopback clients; list the delivering servers in lmtp.networks");
    }
    return smtp_reply_close(s, 421, "4.7.1", "your address is not in lmtp.networks");
}

enum err lmtp_networks_defer_mail(struct smtp_session *s)
{
    lmtp_refusal_note(s);
    return smtp_reply(s, 451, "4.3.5", "the client's address is not known, so lmtp.networks cannot list it");
}
