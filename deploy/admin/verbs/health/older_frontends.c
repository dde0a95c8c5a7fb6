#include "deploy/admin/verbs/health/older_frontends.h"

#include "deploy/admin/verbs/calls/call.h"
#include "deploy/admin/verbs/context/note.h"
#include "deploy/admin/verbs/context/role.h"
#include "deploy/admin/verbs/health/ask.h"

const char *health_older_process(const struct health_survey *s, unsigned roles, uint32_t level)
{
    for (const struct health_process *p = s->processes; p < s->processes + s->n_processes; p++) {
        const unsigned role = (unsigned)p->report->role;
        if (p->up && role <= PB__PROCESS__ROLE__MX && (roles & (1u << role)) != 0 && p->report->level < level) {
            return p->title;
        }
    }
    for (const struct health_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
        if (n->said->unreported) {
            return "a frontend or relay";
        }
    }
    return NULL;
}

enum err health_require_processes(struct verb *v, unsigned roles, uint32_t level, const struct phrase *effect)
{
    struct health_survey survey;
    TRY(verb_require(v, (enum feature)level));
    TRY(health_ask_processes(v, &survey));
    const char *older = health_older_process(&survey, roles, level);
    if (older == NULL) {
        return OK;
    }
    return verb_fail(v, ERR_UNSUPPORTED, NULL,
                     CODED("older_frontend server reason", "%s runs an older release, which %p; upgrade it first"),
                     verb_is_scoped(v) ? "a server" : older, NESTED(effect));
}
