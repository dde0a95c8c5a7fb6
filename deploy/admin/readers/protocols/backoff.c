#include "deploy/admin/readers/protocols/backoff.h"

#include "proto/base/minmax.h"

#define LOSSES_MAX 3
#define LOSS_PAUSE_MS 50
#define BACKOFF_MS_FIRST UINT64_C(200)
#define BACKOFF_DOUBLINGS_MAX 8

bool backoff_after_loss(struct backoff_retries *io)
{
    if (io->losses == LOSSES_MAX) {
        return false;
    }
    backend_pause((uint64_t)LOSS_PAUSE_MS * io->losses++);
    return true;
}

bool backoff_after_throttle(const struct source_account *account, uint64_t suggested_ms, uint64_t *io_waited_ms,
                            struct backoff_retries *io)
{
    const uint64_t ms = u64_max(suggested_ms, BACKOFF_MS_FIRST << u32_min(io->backoffs++, BACKOFF_DOUBLINGS_MAX));
    if (ms > account->options.wait_ms_max - *io_waited_ms) {
        source_account_report(account, READER_NOTE,
                              "the source (the old server) throttles requests for longer than --wait allows; run the "
                              "command again later to resume");
        return false;
    }
    if (*io_waited_ms == 0) {
        source_account_report(account, READER_NOTE,
                              "the source (the old server) throttles requests, so the command waits");
    }
    *io_waited_ms += ms;
    backend_pause(ms);
    return true;
}
