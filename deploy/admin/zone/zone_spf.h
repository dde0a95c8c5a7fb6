/* Whether a domain's SPF record lets our servers send. Unlike a receiver's check (frontend/verify/spf/spf.h), this is
 * about whole networks and no single message, so macros, ptr and exists are not evaluated. */
#pragma once

#include "deploy/admin/zone/zone_dns.h"
#include "frontend/verify/spf/spf_record.h"
#include "proto/base/phrase.h"

struct zone_spf_result {
    bool pass;
    bool unsure; /* a term that is not evaluated was taken for no match */
};

/* The sender is a network (ip4, ip6), or another domain's servers (include); `all` stands for a stranger.
 * ERR_NOTFOUND: no record. ERR_PROTOCOL: receivers find a permanent error, and *out_why has the reason. Else the errors
 * of DNS. */
MUST_CHECK enum err zone_spf_evaluate(const struct zone_dns *dns, const char *domain, const struct spf_term *sender,
                                      struct zone_spf_result *out, const struct phrase **out_why);
/* The sender of one address. */
struct spf_term zone_spf_sender(struct network_address address);
