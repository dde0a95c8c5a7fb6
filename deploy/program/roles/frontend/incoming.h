/* What a frontend needs to verify mail from other servers, and to filter that mail and submissions. */
#pragma once

#include "deploy/config/config.h"
#include "frontend/filter/filter.h"
#include "frontend/filter/rspamd_learn.h"
#include "frontend/imap/imap.h"
#include "proto/base/networks.h"
#include "frontend/mail/local_dmarc.h"
#include "frontend/smtp/smtp.h"

struct incoming {
    struct networks filter_networks;
    struct networks xclient_networks;
    struct networks lmtp_networks;
    struct spool_place spool;
    struct spool_place submission_spool;
    struct filters *submission_filters; /* NULL if outgoing mail is not scanned. */
    struct dns *dns;                    /* NULL: mail is neither verified nor filtered */
    struct filters *filters;            /* NULL: there is none */
    struct rspamd_learn *rspamd_learn;  /* NULL: Rspamd is not trained */
};

/* ERR_INVAL with the reason in why. */
MUST_CHECK enum err incoming_check(const struct config *c, struct buf *why);
/* Hands the verifier and the filters to smtp. The caller has zeroed `in`, and closes it in any case, after the event
 * loops have ended. */
MUST_CHECK enum err incoming_open(const struct config *c, struct incoming *in, struct smtp_server_config *smtp,
                                  struct buf *why);
/* Lets Rspamd learn from what the users of `imap` move. */
MUST_CHECK enum err incoming_rspamd_learn_open(const struct config *c, struct incoming *in,
                                               struct imap_server_config *imap, struct buf *why);
/* The same checks for mail that scripts redirect to our own users. After incoming_open. */
struct local_dmarc_config incoming_local_dmarc(const struct config *c, const struct incoming *in);
void incoming_close(struct incoming *in);
