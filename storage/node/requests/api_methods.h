/* This module decides which RPC methods the HTTP API may call, that is, a caller with a certificate from
 * cluster.api_ca (deploy/docs/operating/audit.md).
 *
 * Guarantees: Only the methods that proto/rpc/method_table.h gives to the API are allowed. None of them changes nodes
 * or shards, copies raw rows, or returns the content of a stored message. A few methods are allowed only with certain
 * arguments.
 *
 * Threads: The function keeps no state and does no I/O, so any thread may call this module.
 *
 * Failures: If a request's arguments must be inspected and cannot be decoded, the request is refused. */
#pragma once

#include "proto/base/slice.h"

/* Returns whether the HTTP API may call the RPC method `method` with this request. `request` is the encoded message,
 * which may be preceded by an Audit message that describes the change. */
bool api_may_call(unsigned method, struct slice request);
