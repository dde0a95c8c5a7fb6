/* One dial of libnng, with what nng has no option for: a time limit, a way to give up, and our options of TCP. */
#pragma once

#include <nng/nng.h>

#include "proto/base/err.h"

/* Starts the dialer, whose url has no name to resolve. Blocks until the peer has greeted, for timeout_ms at most, or
 * until `cancel` (an eventfd) is readable. Returns nng's result: NNG_EPROTO if the greeting was not SP's.
 *
 * Also after a failure *out_fd is a descriptor of the connection, which the caller closes; -1 if there is none. */
MUST_CHECK int rpc_nng_dial(nng_dialer dialer, uint32_t timeout_ms, int cancel, int *out_fd);
