/* What the administrative commands and storage must agree on about autoexpunge rules (proto/schema/expunge.proto). */
#pragma once

#define AUTOEXPUNGE_RULES_MAX 20 /* in one scope */

/* Where a rule is set. The first scope that has a rule for a mailbox decides. The numbers are part of the wire. */
enum autoexpunge_scope {
    AUTOEXPUNGE_USER,
    AUTOEXPUNGE_DOMAIN,
    AUTOEXPUNGE_CLUSTER,
    AUTOEXPUNGE_SCOPES,
};
