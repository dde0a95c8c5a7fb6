/* Where reports go: the mailto: URIs (RFC 6068) of a rua tag. Pure. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/err.h"

#define REPORT_ADDRESSES_MAX 5

struct report_addresses {
    const char *list[REPORT_ADDRESSES_MAX];
    size_t n;
};

/* A dot-atom in ASCII, "@" and a host name, which comes out as DNS spells it. So the result is safe in a header field
 * and in a path of SMTP. ERR_INVAL, ERR_NOMEM. */
MUST_CHECK enum err report_address_parse(struct slice text, struct arena *arena, const char **out);

/* Adds the address, unless it is there or the list is full. */
void report_addresses_add(struct report_addresses *to, const char *address);
/* Adds the addresses of a list of URIs. Other schemes and malformed URIs are passed over. ERR_NOMEM. */
MUST_CHECK enum err report_addresses_parse(struct slice uris, struct arena *arena, struct report_addresses *to);
