/* Combines the restrictions of a user and of its domain (proto/schema/access.proto). Pure. */
#pragma once

#include "proto/base/networks.h"
#include "proto/mail/login.h"
#include "proto/schema/access.pb-c.h"

#define ACCESS_PROTOCOLS_ALL (LOGIN_PROTOCOLS_ALL | LOGIN_CONSOLE)
#define ACCESS_ANY_NETWORK "any"
#define ACCESS_NETWORKS_BYTES_MAX 4000

enum access_party { ACCESS_PROVIDER, ACCESS_CUSTOMER, ACCESS_PARTIES };

/* What applies to one user. The texts point into the settings. */
struct access_rules {
    uint32_t denied_protocols;
    const char *networks[ACCESS_PARTIES]; /* The client must be in both lists. NULL allows any address. */
};

/* Returns the party's rule, or an empty rule. `access` may be NULL. */
const Pb__AccessRule *access_rule_of(const Pb__Access *access, enum access_party party);
bool access_rule_is_empty(const Pb__AccessRule *rule);
bool access_rule_equal(const Pb__AccessRule *a, const Pb__AccessRule *b);
/* These functions return the protocols that the rule itself allows and denies. It leaves the others to the domain. */
uint32_t access_rule_allowed(const Pb__AccessRule *rule);
uint32_t access_rule_denied(const Pb__AccessRule *rule);

/* Returns the rules that apply to a user. Either setting may be NULL. */
struct access_rules access_rules_combine(const Pb__Access *user, const Pb__Access *domain);
bool access_rules_have_networks(const struct access_rules *rules);
/* Without a client, only the protocol is checked. A list that cannot be parsed allows no address. */
bool access_rules_allow(const struct access_rules *rules, uint32_t protocol, const struct network_address *client);
/* Returns whether the rules allow the protocol from at least one address in `networks`. An empty list has every
 * address. */
bool access_rules_allow_somewhere(const struct access_rules *rules, uint32_t protocol, const char *networks);
