/* Enough of SPF (RFC 7208) to tell whether a domain's record lets our servers send. Macros, ptr and exists depend on
 * the single message, and are not evaluated. */
#ifndef DEPLOY_PROGRAM_ZONE_SPF_H
#define DEPLOY_PROGRAM_ZONE_SPF_H

#include "deploy/program/zone/zone_dns.h"

#ifdef __cplusplus
extern "C" {
#endif

enum spf_kind {
    SPF_ALL,
    SPF_IP4,
    SPF_IP6,
    SPF_A,
    SPF_MX,
    SPF_INCLUDE,
    SPF_EXISTS,
    SPF_PTR,
    SPF_REDIRECT,
    SPF_MODIFIER
};

struct spf_term {
    enum spf_kind kind;
    bool allows;         /* its qualifier is "+" */
    struct slice domain; /* empty: that of the record */
    struct network_address address;
    unsigned bits4, bits6; /* both of 128 */
};

/* ERR_INVAL. */
MUST_CHECK enum err spf_term_parse(struct slice text, struct spf_term *out);

struct spf_result {
    bool pass;
    bool unsure; /* a term that is not evaluated was taken for no match */
};

/* The sender is a network (ip4, ip6), or another domain's servers (include); `all` stands for a stranger.
 * ERR_NOTFOUND: no record. ERR_PROTOCOL: receivers find a permanent error, and *out_why has the reason. Else the errors
 * of DNS. */
MUST_CHECK enum err spf_evaluate(const struct zone_dns *dns, const char *domain, const struct spf_term *sender,
                                 struct spf_result *out, const char **out_why);
/* The sender of one address. */
struct spf_term spf_term_of(struct network_address address);

#ifdef __cplusplus
}
#endif

#endif /* DEPLOY_PROGRAM_ZONE_SPF_H */
