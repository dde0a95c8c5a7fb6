/* Any bytes as a message that is downgraded. The result does not depend on how they are cut, and what needs nothing
 * stays as it is. A Message-ID that was repaired needs no second repair. */
#include <cstdlib>

#include "tests/unit/frontend/mail/downgraded.hh"

extern "C" {
#include "frontend/mail/queued/queued_header.h"
}

static void repair_id(slice header)
{
    buf out;
    buf_init(&out, QUEUED_HEADER_BYTES_MAX);
    if (queued_header_repair_id(header, "id", "host", &out) == OK && queued_header_has_bad_id(buf_slice(&out))) {
        abort();
    }
    buf_fini(&out);
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    std::string input;
    for (size_t i = 0; i < size; i++) { /* long lines are hard to come by */
        input.append(data[i] == 1 && i > 0 && input.size() < 20000 ? 500 : 1,
                     static_cast<char>(data[i - (data[i] == 1 && i > 0)]));
    }
    const DowngradeOptions options{size % 2 == 0, size % 3 == 0};
    const std::string whole = downgraded(input, 0, input.size() + 1, options);
    if (whole != downgraded(input, 0, size % 13 + 1, options) || (every_server_takes(input) && whole != input)) {
        abort();
    }
    repair_id(slice_make(input.data(), input.size()));
    return 0;
}
