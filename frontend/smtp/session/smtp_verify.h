/* Whether a session's mail is verified, and the check that needs only the envelope: SPF. */
#pragma once

#include "frontend/smtp/session/smtp_session.h"
#include "frontend/verify/resolver.h"
#include "frontend/verify/verdict.h"

bool smtp_verify_wanted(const struct smtp_session *s);
/* Whether the client's address is on the internet, and not on this host or in a private network. */
bool smtp_verify_client_is_public(const struct smtp_session *s);
/* Its time begins now. */
struct dns_resolver smtp_verify_resolver(const struct smtp_session *s);
/* The envelope has its sender. Does not block. */
void smtp_verify_mail(struct smtp_session *s);
/* Blocks at the first call of a transaction. NULL: the mail is not verified, or memory is out. */
const struct spf_result *smtp_verify_spf(struct smtp_session *s);
