#include "frontend/verify/verdict.h"

const char *verdict_name(enum verdict v)
{
    static const char *const names[] = {
        [VERDICT_NONE] = "none",           [VERDICT_PASS] = "pass",           [VERDICT_FAIL] = "fail",
        [VERDICT_SOFTFAIL] = "softfail",   [VERDICT_NEUTRAL] = "neutral",     [VERDICT_POLICY] = "policy",
        [VERDICT_TEMPERROR] = "temperror", [VERDICT_PERMERROR] = "permerror",
    };
    return names[v];
}

const char *dmarc_policy_name(enum dmarc_policy p)
{
    static const char *const names[] = {
        [DMARC_POLICY_NONE] = "none", [DMARC_POLICY_QUARANTINE] = "quarantine", [DMARC_POLICY_REJECT] = "reject"};
    return names[p];
}
