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
