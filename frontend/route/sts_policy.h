/* The texts of MTA-STS (RFC 8461, 3.1 and 3.2), and the record of TLS-RPT (RFC 8460, 3). Pure. */
#pragma once

#include "frontend/dns/dns_answer.h"
#include "proto/base/buf.h"

#define STS_POLICY_BYTES_MAX 65536
#define STS_AGE_S_MAX 31557600
#define STS_ID_BYTES_MAX 32
#define STS_REPORTS_TXT_PREFIX "_smtp._tls."

enum sts_mode { STS_MODE_NONE, STS_MODE_TESTING, STS_MODE_ENFORCE };

struct sts_policy {
    enum sts_mode mode;
    uint32_t max_age_s;
    struct slice text;
};

/* The policy points into the text. ERR_INVAL. */
MUST_CHECK enum err sts_policy_parse(struct slice text, struct sts_policy *out);
/* ERR_INVAL. */
MUST_CHECK enum err sts_mode_parse(struct slice word, enum sts_mode *out);
/* Appends a policy of our own. Senders keep it for a week if it is enforced, else for a day. */
MUST_CHECK enum err sts_policy_write(enum sts_mode mode, const char *const *mx_hosts, size_t n, struct buf *out);
bool sts_policy_covers(const struct sts_policy *policy, const char *mx_host);

/* The id in the TXT records of _mta-sts; empty when they announce no policy. */
struct slice sts_announced_id(const struct dns_answer *txt);
/* The list of URIs in the TXT records of _smtp._tls; empty when they ask for no reports. */
struct slice sts_report_addresses(const struct dns_answer *txt);
