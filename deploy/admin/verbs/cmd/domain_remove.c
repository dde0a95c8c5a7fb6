#include "deploy/admin/verbs/domains/remove.h"
#include "deploy/admin/verbs/domains/state.h"
#include "deploy/admin/verbs/tenants/ties.h"

static const struct verb_param domain_remove_params[] = {
    {"domain", PARAM_OUR_DOMAIN, PARAM_SUBJECT, "Name of the domain to remove."},
    {"recursive", PARAM_FLAG, PARAM_OPTION, "Also remove the domain's aliases and users, including the users' mail."},
    {NULL},
};

static enum err domain_contents_remove(struct verb *v, struct verb_domain_state *s)
{
    if (!verb_given(v, "recursive") && s->hosted.counted && s->counts.users + s->counts.aliases > 0) {
        return ERR_NONEMPTY;
    }
    if (!verb_given(v, "recursive")) {
        return OK;
    }
    struct verb_progress progress = verb_progress_begin(v, "users removed", s->counts.users);
    enum err e = verb_domain_empty(v, &s->hosted, &progress);
    verb_progress_end(&progress);
    return e;
}

static enum err domain_remove_run(struct verb *v)
{
    struct verb_domain_state s;
    TRY(verb_domain_state_read(v, verb_text(v, "domain"), &s));
    TRY(verb_precondition(v, true, verb_domain_version(&s)));
    TRY(verb_ties_check(v, s.name, VERB_NO_KEEPER));
    TRY(domain_contents_remove(v, &s));
    return verb_domain_drop(v, &s.hosted);
}

VERB(domain_remove) = {
    .name = "domain remove",
    .group = GROUP_USERS,
    .help = "stop accepting mail for a domain, and delete its DKIM keys; if the domain still has users or aliases, "
            "--recursive is required",
    .params = domain_remove_params,
    .missing = VERB_NO_SUCH_DOMAIN,
    .errors = {{ERR_NONEMPTY, PHRASE("domain.not_empty",
                                     "the domain still has users or aliases; remove them first, or use --recursive")}},
    .run = domain_remove_run,
    .route = "DELETE /v1/domains/{domain}",
    .role = ROLE_TENANT,
    .traits = VERB_LONG,
};
