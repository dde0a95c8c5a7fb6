/* What `domain login` and the verbs of issuers share. Results lie in the arena; functions report their failures. */
#pragma once

#include "deploy/admin/verbs/directory/set.h"
#include "proto/schema/setting.pb-c.h"

/* A parameter's `check`: the URL may get secrets. */
enum err verb_external_url_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_number);
/* The one line of the file that the parameter names. *io stays as it is if that is not given. */
MUST_CHECK enum err verb_external_secret_read(struct verb *v, const char *param, char **io);
/* The certificates of the parameter "ca_file", likewise. */
MUST_CHECK enum err verb_external_authorities_read(struct verb *v, ProtobufCBinaryData *io);

/* Which domain names which issuer, in the order of the domains. It starts zeroed. */
struct verb_issuer_domains {
    struct arena arena;
    struct verb_issuer_domain *first, *last;
};
MUST_CHECK enum err verb_issuer_domains_read(struct verb *v, struct verb_issuer_domains *io);
void verb_issuer_domains_fini(struct verb_issuer_domains *all);
/* The domains for which the issuer's tokens count. Their texts lie in `all`. */
MUST_CHECK enum err verb_issuer_domains_of(struct verb *v, const struct verb_issuer_domains *all,
                                           const Pb__Setting *issuer, struct verb_set *out);
/* Takes the issuer of this name from all domains but those to keep. */
MUST_CHECK enum err verb_issuer_domains_drop(struct verb *v, const struct verb_issuer_domains *all, const char *name,
                                             const struct verb_set *keep);
/* As options of `issuer add`, without the password. NULL without memory. */
const char *verb_issuer_options(struct verb *v, const Pb__Issuer *issuer, const struct verb_set *domains);
