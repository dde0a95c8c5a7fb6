/* A client's name by DNS, as filters expect it from a mail server. Rspamd gives mail without one 3.5 points. */
#ifndef FRONTEND_FILTER_CLIENT_NAME_H
#define FRONTEND_FILTER_CLIENT_NAME_H

#include "frontend/dns/dns.h"

#ifdef __cplusplus
extern "C" {
#endif

/* A name of the address that leads back to it (RFC 8601, 3); "" if there is none, or DNS fails. Blocks the fiber for
 * three look-ups at most. */
void client_name_find(struct dns *dns, const char *address, char out[DNS_NAME_BYTES_MAX + 1]);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_FILTER_CLIENT_NAME_H */
