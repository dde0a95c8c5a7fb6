/* What the leader checks of compressed mail before it proposes a request: the head of a blob against its sizes, and
 * that a record decodes and describes a body of this size. Apply cannot check that, since it calls no codec. The bytes
 * of the request alone decide, so a refusal needs no entry (deploy/docs/adr/0005). Frames are not decoded: the frontend
 * has compared them with the octets, and each has a checksum. Any thread. */
#pragma once

#include "proto/base/err.h"
#include "proto/base/slice.h"

/* OK for all requests that bring nothing compressed. ERR_INVAL, ERR_LIMIT (the record is too long), ERR_NOMEM. */
MUST_CHECK enum err storage_packed_check(unsigned method, struct slice request, struct slice attachment);
