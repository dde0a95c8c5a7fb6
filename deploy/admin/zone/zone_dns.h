/* How the checks ask DNS. */
#pragma once

#include "frontend/dns/dns_answer.h"
#include "proto/base/networks.h"

struct zone_dns {
    /* As dns_lookup. */
    enum err (*lookup)(void *user, const char *name, enum dns_type type, struct arena *arena, struct dns_answer *out);
    void *user;
    struct arena *arena; /* for all results */
};

struct zone_addresses {
    struct network_address *list;
    size_t n;
};

/* The name may have its final dot. A name that DNS cannot have has no records. */
MUST_CHECK enum err zone_dns_lookup(const struct zone_dns *dns, struct slice name, enum dns_type type,
                                    struct dns_answer *out);
/* Of both families. */
MUST_CHECK enum err zone_dns_addresses(const struct zone_dns *dns, struct slice host, struct zone_addresses *out);
/* The only TXT record of the name that is `wanted`. ERR_NOTFOUND; ERR_EXISTS: there are several. */
MUST_CHECK enum err zone_dns_text(const struct zone_dns *dns, struct slice name, bool (*wanted)(struct slice text),
                                  struct slice *out);
/* Whether one of the name's TXT records is this text. */
MUST_CHECK enum err zone_dns_has_text(const struct zone_dns *dns, const char *name, const char *text, bool *out);
/* Sets *io_same if the names are equal or share an address. */
MUST_CHECK enum err zone_dns_same_host(const struct zone_dns *dns, struct slice published, const char *ours,
                                       bool *io_same);
