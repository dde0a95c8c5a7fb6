/* Walks over the fields of a header whose lines end in CRLF. Pure. */
#ifndef PROTO_MESSAGE_HEADER_FIELD_H
#define PROTO_MESSAGE_HEADER_FIELD_H

#include <stdbool.h>

#include "proto/base/slice.h"

#ifdef __cplusplus
extern "C" {
#endif

struct header_field {
    struct slice whole; /* with the lines that continue it, and its last CRLF */
    struct slice name;  /* without white space before the colon; empty for a line that is no field */
    struct slice value; /* behind the colon, without the last CRLF */
};

/* Takes the first field away from *rest. False: there is none. */
bool header_field_take(struct slice *rest, struct header_field *out);

#ifdef __cplusplus
}
#endif

#endif /* PROTO_MESSAGE_HEADER_FIELD_H */
