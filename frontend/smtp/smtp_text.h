/* ASCII and UTF-8 in what clients send. Pure. */
#ifndef FRONTEND_SMTP_SMTP_TEXT_H
#define FRONTEND_SMTP_SMTP_TEXT_H

#include "proto/base/slice.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Length of the well-formed UTF-8 sequence at the start of s, 0 when it is none (RFC 3629). */
size_t smtp_utf8_length(struct slice s);
bool smtp_is_ascii(struct slice s);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_SMTP_SMTP_TEXT_H */
