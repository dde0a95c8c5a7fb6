/* The attributes of XCLIENT (Postfix's XCLIENT_README), by which a server in front of us describes its own client.
 * Pure. */
#pragma once

#include <netinet/in.h>

#include "frontend/smtp/syntax/smtp_status.h"
#include "proto/base/slice.h"

#define SMTP_XCLIENT_KEYWORD "XCLIENT NAME ADDR PORT PROTO HELO"
#define SMTP_XCLIENT_VALUE_BYTES_MAX 255

enum smtp_xclient_proto { SMTP_XCLIENT_PROTO_UNKNOWN, SMTP_XCLIENT_PROTO_SMTP, SMTP_XCLIENT_PROTO_EXTENDED };

/* What is not known is AF_UNSPEC, 0 or "". */
struct smtp_xclient {
    struct sockaddr_storage peer;
    char name[SMTP_XCLIENT_VALUE_BYTES_MAX + 1]; /* a host name */
    char helo[SMTP_XCLIENT_VALUE_BYTES_MAX + 1]; /* any bytes but NUL */
    enum smtp_xclient_proto proto;
};

/* Changes in *io_client what the arguments name; a new address without PORT has port 0. Returns 220, or 501 and then
 * nothing has changed. */
struct smtp_status smtp_xclient_parse(struct slice args, struct smtp_xclient *io_client);
