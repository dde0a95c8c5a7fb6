/* Times as RFC 3339 writes them: "2030-01-01T08:00:00Z". Pure. */
#ifndef PROTO_MESSAGE_TIMESTAMP_H
#define PROTO_MESSAGE_TIMESTAMP_H

#include "proto/base/slice.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Gives Unix seconds; a fraction is rounded up. False: the text is no such time, and *out_s means nothing. */
bool msg_timestamp_parse(struct slice text, int64_t *out_s);

#ifdef __cplusplus
}
#endif

#endif /* PROTO_MESSAGE_TIMESTAMP_H */
