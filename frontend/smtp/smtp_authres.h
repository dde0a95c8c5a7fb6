/* Whose Authentication-Results field this is (RFC 8601, 2.2): its value begins with the authserv-id, which may stand
 * between comments, be folded, quoted and written in any letter case. Fed in any split; pure. */
#ifndef FRONTEND_SMTP_SMTP_AUTHRES_H
#define FRONTEND_SMTP_SMTP_AUTHRES_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/slice.h"

#ifdef __cplusplus
extern "C" {
#endif

enum smtp_authres_verdict { SMTP_AUTHRES_MORE, SMTP_AUTHRES_OURS, SMTP_AUTHRES_OTHER };

struct smtp_authres { /* zeroed = ready */
    uint32_t depth;   /* of comments */
    bool escaped;     /* by a backslash, in a comment or a quoted string */
    bool quoted;
    bool begun; /* the id has */
    bool differs;
    size_t matched; /* bytes of our name */
};

/* The next byte of the field's value. name: ours. */
enum smtp_authres_verdict smtp_authres_feed(struct smtp_authres *a, struct slice name, uint8_t c);
/* For a whole value. */
bool smtp_authres_is_ours(struct slice value, struct slice name);
/* The field has ended. */
enum smtp_authres_verdict smtp_authres_finish(const struct smtp_authres *a, struct slice name);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_SMTP_SMTP_AUTHRES_H */
