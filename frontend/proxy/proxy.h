/* Logins by IMAP, POP3 and ManageSieve, for accounts that may be remote or frozen. A remote account's session is passed
 * to its source. One struct proxies serves all threads; the other calls run on the connection's fiber.
 *
 *     SCOPED(proxy_drop) struct proxy *proxy = NULL;
 *     TRY(proxy_login(proxies, auth, conn, &request, &account, &proxy));
 *     ... the session is counted and registered as any other ...
 *     if (proxy != NULL) { write proxy_answer(proxy); proxy_start(&proxy); }
 */
#pragma once

#include "frontend/auth/auth.h"

#define PROXY_FREEZE_WAIT_MS 30000

struct proxies;
struct proxy;

/* Starts the thread that renews leases. The arguments outlive the result. */
MUST_CHECK enum err proxies_open(struct backend *b, struct sources *sources, struct proxies **out);
/* After the last connection has ended. NULL is fine. */
void proxies_close(struct proxies *p);

/* As auth_login, but it waits while the account is frozen, and logs in at the source if it is remote. *out_proxy stays
 * NULL if this cluster serves the account, and always if `p` is NULL. The request's texts must stay while it waits.
 * ERR_UNAVAILABLE: the freeze goes on, or the source has failed or refused. ERR_LOCKED: the source's maildrop is in
 * use.
 */
MUST_CHECK enum err proxy_login(struct proxies *p, struct auth *auth, struct conn *c,
                                const struct auth_request *request, struct account_ref *out_account,
                                struct proxy **out_proxy);
/* The source's answer to the login, as source_dialogue_init describes it. */
struct slice proxy_answer(const struct proxy *proxy);
/* Gives the connection to the proxy (conn_spliced), and sets *io_proxy to NULL. */
void proxy_start(struct proxy **io_proxy);
/* Closes a proxy that was not started. *io_proxy may be NULL. */
void proxy_drop(struct proxy **io_proxy);
