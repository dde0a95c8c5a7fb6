/* The public host name, ports and SPF terms. Each is the first that is not empty of: what the operator has
 * set, what the frontends have written, and the key of the caller's configuration. For
 * relay.smarthost, which has no verb, that key is first. */
#ifndef DEPLOY_PROGRAM_VERBS_DOMAINS_PUBLIC_H
#define DEPLOY_PROGRAM_VERBS_DOMAINS_PUBLIC_H

#include "deploy/program/verbs/verb.h"
#include "proto/schema/setting.pb-c.h"

struct verb_public_value {
    const char *text;   /* "": nobody has set it */
    const char *source; /* "operator", "frontends" or "configuration"; NULL without a text */
};

struct verb_public {
    struct verb_public_value hostname, ports, spf, smarthosts;
};

/* The texts lie in the arena or in config. ERR_INVAL, with the reason in why: one of them is not well-formed. */
MUST_CHECK enum err verb_public_get(struct verb *v, const struct config *config, struct verb_public *out,
                                    struct buf *why);
/* A setting's state for the audit log, in the arena; NULL without memory. */
const char *verb_public_state(struct verb *v, const Pb__Setting *setting);

#endif /* DEPLOY_PROGRAM_VERBS_DOMAINS_PUBLIC_H */
