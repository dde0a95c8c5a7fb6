/* The mail that carries a report (RFC 9990; RFC 8460, 5.3). Pure. */
#pragma once

#include "frontend/report/report.h"
#include "frontend/report/report_address.h"

/* Appends header and body, in ASCII. ERR_LIMIT, ERR_NOMEM. */
MUST_CHECK enum err report_mail_write(const struct report *r, const struct report_author *by,
                                      const struct report_addresses *to, uint64_t now_ms, struct buf *out);
