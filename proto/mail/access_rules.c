#include "proto/mail/access_rules.h"

#include "proto/base/scope.h"

#define ACCESS_WHY_BYTES_MAX 256

const Pb__AccessRule *access_rule_of(const Pb__Access *access, enum access_party party)
{
    static const Pb__AccessRule empty = PB__ACCESS_RULE__INIT;
    if (access != NULL && party == ACCESS_PROVIDER && access->provider != NULL) {
        return access->provider;
    }
    if (access != NULL && party == ACCESS_CUSTOMER && access->customer != NULL) {
        return access->customer;
    }
    return &empty;
}

bool access_rule_is_empty(const Pb__AccessRule *rule)
{
    return !rule->has_protocols && rule->networks[0] == '\0';
}

bool access_rule_equal(const Pb__AccessRule *a, const Pb__AccessRule *b)
{
    return a->has_protocols == b->has_protocols && a->protocols == b->protocols &&
           a->inherited_protocols == b->inherited_protocols && strcmp(a->networks, b->networks) == 0;
}

uint32_t access_rule_allowed(const Pb__AccessRule *rule)
{
    if (rule->has_protocols) {
        return rule->protocols & ~rule->inherited_protocols;
    }
    return 0;
}

uint32_t access_rule_denied(const Pb__AccessRule *rule)
{
    if (rule->has_protocols) {
        return ACCESS_PROTOCOLS_ALL & ~rule->protocols;
    }
    return 0;
}

struct access_rules access_rules_combine(const Pb__Access *user, const Pb__Access *domain)
{
    struct access_rules rules = {.denied_protocols = 0};
    for (enum access_party party = 0; party < ACCESS_PARTIES; party++) {
        const Pb__AccessRule *own = access_rule_of(user, party);
        const Pb__AccessRule *inherited = access_rule_of(domain, party);
        const char *networks = own->networks;
        if (networks[0] == '\0') {
            networks = inherited->networks;
        }
        rules.denied_protocols |= access_rule_denied(own) | (access_rule_denied(inherited) & ~access_rule_allowed(own));
        if (networks[0] != '\0' && strcmp(networks, ACCESS_ANY_NETWORK) != 0) {
            rules.networks[party] = networks;
        }
    }
    return rules;
}

bool access_rules_have_networks(const struct access_rules *rules)
{
    return rules->networks[ACCESS_PROVIDER] != NULL || rules->networks[ACCESS_CUSTOMER] != NULL;
}

static bool access_list_has(const char *list, const struct network_address *client)
{
    struct networks networks;
    SCOPED_BUF(why, ACCESS_WHY_BYTES_MAX);
    return list == NULL || (networks_parse(list, &networks, &why) == OK && networks_have(&networks, client));
}

bool access_rules_allow(const struct access_rules *rules, uint32_t protocol, const struct network_address *client)
{
    if ((rules->denied_protocols & protocol) != 0) {
        return false;
    }
    return client == NULL || (access_list_has(rules->networks[ACCESS_PROVIDER], client) &&
                              access_list_has(rules->networks[ACCESS_CUSTOMER], client));
}

/* Two networks either nest or are disjoint. So if the lists have any address in common, they also have the address with
 * which one of their networks is written. */
static bool access_lists_overlap(const struct networks *lists, size_t n)
{
    for (const struct networks *list = lists; list < lists + n; list++) {
        for (size_t i = 0; i < list->n; i++) {
            size_t matches = 0;
            while (matches < n && networks_have(&lists[matches], &list->list[i].address)) {
                matches++;
            }
            if (matches == n) {
                return true;
            }
        }
    }
    return n == 0;
}

bool access_rules_allow_somewhere(const struct access_rules *rules, uint32_t protocol, const char *networks)
{
    const char *const texts[] = {rules->networks[ACCESS_PROVIDER], rules->networks[ACCESS_CUSTOMER], networks};
    struct networks lists[ACCESS_PARTIES + 1];
    size_t n = 0;
    SCOPED_BUF(why, ACCESS_WHY_BYTES_MAX);
    for (size_t i = 0; i < ACCESS_PARTIES + 1; i++) {
        if (texts[i] != NULL && texts[i][0] != '\0' && networks_parse(texts[i], &lists[n++], &why) != OK) {
            return false;
        }
    }
    return access_rules_allow(rules, protocol, NULL) && access_lists_overlap(lists, n);
}
