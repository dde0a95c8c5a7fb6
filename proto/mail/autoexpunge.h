/* The limits and scopes of autoexpunge rules, which the verbs and storage share (proto/schema/expunge.proto). */
#pragma once

#define AUTOEXPUNGE_RULES_MAX 20 /* The limit applies to each user, each domain and the cluster. */

/* Where a rule is set. The first scope that has a rule for a mailbox decides. The numbers are part of the wire format.
 */
enum autoexpunge_scope {
    AUTOEXPUNGE_USER,
    AUTOEXPUNGE_DOMAIN,
    AUTOEXPUNGE_CLUSTER,
    AUTOEXPUNGE_SCOPES,
};
