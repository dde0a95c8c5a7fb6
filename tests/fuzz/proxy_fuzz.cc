/* Any bytes as the beginning of a balancer's connection. The first answer that is not MORE is the last, wherever the
 * input is cut, and it comes within the longest header. */
#include <algorithm>
#include <cstdlib>
#include <vector>

extern "C" {
#include "frontend/net/proxy_header.h"
}

namespace
{

void must(bool x)
{
    if (!x) {
        abort();
    }
}

/* From a block of just this size, so that the sanitizer sees a read beyond it. */
proxy_result parse(const uint8_t *data, size_t n, proxy_header *out)
{
    const std::vector<uint8_t> in(data, data + n);
    return proxy_header_parse(slice_make(in.data(), n), out);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    proxy_header whole = {};
    proxy_result result = parse(data, size, &whole);
    must(result != PROXY_MORE || size < PROXY_HEADER_BYTES_MAX);
    must(result != PROXY_OK || (whole.bytes <= size && whole.bytes <= PROXY_HEADER_BYTES_MAX));
    for (size_t n = 0; n < std::min<size_t>(size, PROXY_HEADER_BYTES_MAX); n += 1 + n / 128) {
        proxy_header part = {};
        proxy_result early = parse(data, n, &part);
        must(early == PROXY_MORE || early == result);
        must((early == PROXY_OK) == (result == PROXY_OK && n >= whole.bytes));
        must(early != PROXY_OK ||
             (part.bytes == whole.bytes && memcmp(&part.client, &whole.client, sizeof(sockaddr_in6)) == 0));
    }
    return 0;
}
