/* Frames are held in nng's messages. This is the only folder that includes nng's headers. */
#pragma once

#include <nng/nng.h>

#include "proto/base/buf.h"
#include "proto/rpc/transport/frame.h"

/* A message of head, meta and attach. NULL when memory is out. */
nng_msg *rpc_nng_msg(const struct rpc_head *h, struct slice meta, struct slice attach);
