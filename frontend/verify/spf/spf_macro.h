/* The macros of SPF (RFC 7208, 7): "%{ir}.%{l1+}.list.example". */
#pragma once

#include "frontend/dns/endpoint.h"
#include "proto/base/arena.h"

/* What the letters stand for. */
struct spf_macro_values {
    struct ip ip;
    struct slice local_part;
    const char *sender_domain;
    const char *helo;
    const char *domain;      /* whose record is being read */
    const char *client_name; /* needed only where spf_macro_wants_client_name says so */
};

/* macro-string: the value of an unknown modifier. */
bool spf_macro_string_valid(struct slice text);
/* domain-spec, without its final dot. */
bool spf_macro_domain_valid(struct slice text);
/* Whether the text has %{p}, which costs look-ups. */
bool spf_macro_wants_client_name(struct slice text);

/* Expands a valid domain-spec, and drops labels from the left until it has the length of a name. ERR_INVAL: it stands
 * for no name, because it needs a local part that is not ASCII (RFC 8616, 4) or takes kilobytes. ERR_NOMEM. */
MUST_CHECK enum err spf_macro_name(struct slice text, const struct spf_macro_values *v, struct arena *arena,
                                   const char **out);
/* Expands an explain-string to one short line, with '?' for what could end a comment or a quoted string of a header
 * field. ERR_INVAL, ERR_NOMEM. */
MUST_CHECK enum err spf_macro_explanation(struct slice text, const struct spf_macro_values *v, struct arena *arena,
                                          const char **out);
