/* The state of an SPF check that lasts over all of its records: the client, the limits, and the mechanisms that look
 * for the client in DNS (RFC 7208, 5.3 to 5.7). */
#pragma once

#include "frontend/verify/resolver.h"
#include "frontend/verify/spf/spf_macro.h"
#include "frontend/verify/spf/spf_record.h"

struct spf_client {
    struct resolver *dns;
    struct arena *arena; /* lives as long as the check */
    struct spf_macro_values values;
    unsigned lookups, void_lookups;
    const char *why; /* of ERR_PROTOCOL */

    /* The names that the client's address has, and that lead back to it. They are asked for once. */
    bool names_asked;
    bool has_no_ptr; /* there is no PTR record */
    const char *names[SPF_HOSTS_MAX];
    size_t n_names;
};

/* In all of these, ERR_PROTOCOL is SPF's permerror, and any error that is not named is its temperror. */

/* Records the reason, and returns ERR_PROTOCOL. */
MUST_CHECK enum err spf_permerror(struct spf_client *c, const char *why);
/* A name that DNS cannot have has no records. */
MUST_CHECK enum err spf_lookup(const struct spf_client *c, const char *name, enum dns_type type, struct arena *arena,
                               struct dns_answer *out);
/* Makes c->values fit for expanding the text. */
MUST_CHECK enum err spf_prepare_values(struct spf_client *c, const char *domain, struct slice text);
/* Counts the term against the limit, and gives the name that it is about. ERR_INVAL: it is about no name. */
MUST_CHECK enum err spf_term_begin(struct spf_client *c, const struct spf_term *t, const char *domain,
                                   const char **out_target);
/* For a, mx, ptr and exists. *io_match is false at first. */
MUST_CHECK enum err spf_match(struct spf_client *c, const struct spf_term *t, const char *target, bool *io_match);
/* Sends the first question of a term whose name is known without macros. */
void spf_term_prefetch(const struct spf_client *c, const struct spf_term *t, const char *domain);
