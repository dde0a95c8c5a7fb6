/* Decides which clients may use LMTP, which checks neither logins nor senders (the key lmtp.networks). */
#pragma once

#include "frontend/smtp/session/smtp_session.h"

/* Whether this is an LMTP session whose client is outside the networks, or has no address. Behind a load balancer, the
 * client is the one that the PROXY header names. */
bool lmtp_networks_exclude(const struct smtp_session *s);
/* Logs the refusal of an excluded client, replies, and closes the connection. The reply is temporary, because the
 * client may be the operator's own mail server. It counts as an outage if the operator has listed no networks. */
MUST_CHECK enum err lmtp_networks_refuse(struct smtp_session *s);
/* Refuses the MAIL command of an excluded client that has no address. Such a client is greeted, because it may be a
 * load balancer's health check. */
MUST_CHECK enum err lmtp_networks_defer_mail(struct smtp_session *s);
