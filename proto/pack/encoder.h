/* What compressing needs: the contexts of zstd and LZ4 and room for a result, 2 to 3 MiB. A loop makes one when it
 * starts and lends it to its sessions. No call that takes it blocks or yields, and none leaves anything in it for the
 * next one. Not thread-safe. */
#pragma once

#include "proto/base/err.h"

struct pack_encoder;

/* ERR_NOMEM. */
MUST_CHECK enum err pack_encoder_new(struct pack_encoder **out);
/* Takes NULL. */
void pack_encoder_free(struct pack_encoder *e);
/* Returns the decoder with which the encoder checks its output. The encoder's thread may use it for other work. */
struct pack_decoder *pack_encoder_decoder(struct pack_encoder *e);
