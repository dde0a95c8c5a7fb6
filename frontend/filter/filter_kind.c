#include "frontend/filter/filter_kind.h"

#include "proto/base/clock.h"
#include "proto/base/minmax.h"

uint64_t filter_call_left_ms(const struct filter_call *call)
{
    uint64_t now = clock_mono_ms(clock_system());
    return u64_max(call->until_ms, now + 1) - now;
}

void filter_text_set(char out[FILTER_TEXT_BYTES], struct slice text)
{
    size_t n = size_min(text.n, FILTER_TEXT_BYTES - 1);
    for (size_t i = 0; i < n; i++) {
        uint8_t c = text.p[i] < ' ' ? ' ' : text.p[i];
        out[i] = (char)(c > '~' ? '?' : c);
    }
    out[n] = '\0';
}
