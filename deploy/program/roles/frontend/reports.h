/* DMARC and TLS reports, as the configuration asks for them. */
#pragma once

#include "deploy/config/config.h"
#include "frontend/report/dmarc_counter.h"
#include "frontend/report/reporter.h"
#include "frontend/smtp/smtp.h"

struct reports {
    struct arena arena;
    struct report_author author;
    struct dmarc_counter *counter;
    struct reporter *reporter;
};

/* ERR_INVAL with the reason in why. */
MUST_CHECK enum err reports_check(const struct config *c, struct buf *why);
/* Takes backend and signer from smtp, and gives it the DMARC counter. Starts nothing without reports.sender. The caller
 * has zeroed r, and closes it in any case: after the event loops have ended, and before signer and backend. */
MUST_CHECK enum err reports_open(const struct config *c, struct reports *r, struct smtp_server_config *smtp,
                                 struct buf *why);
void reports_close(struct reports *r);
