#include "deploy/admin/verbs/health/advice.h"

#include <inttypes.h>

#include "proto/base/minmax.h"

const char *advice_share(const struct health_survey *s, struct findings *f, uint64_t account_shards)
{
    const uint64_t all = u64_max(s->map->shards, 1);
    if (account_shards >= all) {
        return "all users";
    }
    return findings_text(f, "the users of %" PRIu64 " of %" PRIu64 " shards (about %" PRIu64 "%% of all)",
                         account_shards, all, u64_max((account_shards * 100 + all / 2) / all, 1));
}

const char *advice_state_command(struct findings *f, bool pod, const char *name)
{
    if (!pod) {
        return "systemctl status 'pillarbox*'";
    }
    if (name[0] == '\0') {
        return "kubectl get pods";
    }
    return findings_text(f, "kubectl describe pod %s", name);
}

const char *advice_log_command(struct findings *f, bool pod, const char *name)
{
    if (!pod) {
        return "journalctl -u 'pillarbox*' --since -1h";
    }
    return findings_text(f, "kubectl logs %s", name);
}
