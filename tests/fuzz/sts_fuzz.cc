/* MTA-STS: any bytes as a policy, and as the HTTP response that brings one, which reads the same however it is cut. */
#include <cstdlib>

extern "C" {
#include "frontend/http/http_response.h"
#include "frontend/route/sts_policy.h"
#include "proto/base/scope.h"
}

namespace
{

void must(bool x)
{
    if (!x) {
        abort();
    }
}

void use_as_policy(slice text)
{
    sts_policy policy;
    if (sts_policy_parse(text, &policy) == OK) {
        must(policy.max_age_s <= STS_AGE_S_MAX && !sts_policy_covers(&policy, ""));
        must(sts_policy_covers(&policy, "mx.a.test") == sts_policy_covers(&policy, "MX.A.test"));
    }
}

err feed(http_response *response, slice all, size_t step)
{
    size_t consumed = 0;
    for (size_t end = step; end < all.n + step; end += step) {
        slice input = slice_sub(all, consumed, end);
        TRY(http_response_feed(response, &input));
        consumed = size_t(input.p - all.p);
    }
    return OK;
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    slice all = slice_make(data, size);
    SCOPED_BUF(whole_body, 1024);
    SCOPED_BUF(cut_body, 1024);
    http_response whole = {};
    http_response cut = {};
    whole.body = &whole_body;
    cut.body = &cut_body;
    use_as_policy(all);
    err e = feed(&whole, all, size + 1);
    must(e == feed(&cut, all, size / 512 + 1));
    if (e == OK) {
        must(whole.stage == cut.stage && whole.status == cut.status);
        must(slice_eq(buf_slice(&whole_body), buf_slice(&cut_body)));
        use_as_policy(buf_slice(&whole_body));
    }
    return 0;
}
