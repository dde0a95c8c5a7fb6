/* Whose Authentication-Results field this is (RFC 8601, 2.2): its value begins with the authserv-id, which may stand
 * between comments, be folded, quoted and written in any letter case. An id that readers could take for ours only after
 * they have decoded an encoded word or dropped an invisible character counts as ours. Fed in any split; pure. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/slice.h"

#define MSG_AUTHRES_FIELD "Authentication-Results"

enum msg_authres_verdict { MSG_AUTHRES_MORE, MSG_AUTHRES_OURS, MSG_AUTHRES_OTHER };

struct msg_authres { /* zeroed = ready */
    uint32_t depth;  /* of comments */
    bool escaped;    /* by a backslash, in a comment or a quoted string */
    bool quoted;
    bool begun; /* the id has */
    bool differs;
    bool after_equals; /* the last byte was "=", which may begin an encoded word */
    size_t matched;    /* bytes of our name */
};

/* The next byte of the field's value. name: ours. */
enum msg_authres_verdict msg_authres_feed(struct msg_authres *a, struct slice name, uint8_t c);
/* For a whole value. */
bool msg_authres_is_ours(struct slice value, struct slice name);
/* The field has ended. */
enum msg_authres_verdict msg_authres_finish(const struct msg_authres *a, struct slice name);
