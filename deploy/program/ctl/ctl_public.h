/* The public host name, ports and SPF terms for commands. Each is the first that is not empty of: what the operator has
 * set, what the frontends have written, and the key of the configuration that ctl has. For
 * relay.smarthost, which has no verb, that key is first. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_PUBLIC_H
#define DEPLOY_PROGRAM_CTL_CTL_PUBLIC_H

#include "deploy/program/ctl/ctl.h"
#include "proto/schema/setting.pb-c.h"

struct ctl_public_value {
    const char *text;   /* "": nobody has set it */
    const char *source; /* "operator", "frontends" or "configuration"; NULL without a text */
};

struct ctl_public {
    struct ctl_public_value hostname, ports, spf, smarthosts;
};

/* The texts lie in the arena or in config. ERR_INVAL, with the reason in why: one of them is not well-formed. */
MUST_CHECK enum err ctl_public_get(struct ctl *c, const struct config *config, struct ctl_public *out, struct buf *why);
/* A setting's state for the audit log, in the arena; NULL without memory. */
const char *ctl_public_state(struct ctl *c, const Pb__Setting *setting);

#endif /* DEPLOY_PROGRAM_CTL_CTL_PUBLIC_H */
