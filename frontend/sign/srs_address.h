/* The addresses of the Sender Rewriting Scheme. Pure; arguments and errors are those of frontend/sign/srs.h.
 *
 *     alice@a.example                     ->  SRS0=hash=day=a.example=alice@ours
 *     SRS0=rest@b.example                 ->  SRS1=hash=b.example==rest@ours
 *     SRS1=hash=b.example==rest@c.example ->  SRS1=hash=b.example==rest@ours
 *
 * An SRS1 address leads back to the first forwarder, which checks the day. Servers on the way may change the case of
 * any letter. */
#ifndef FRONTEND_SIGN_SRS_ADDRESS_H
#define FRONTEND_SIGN_SRS_ADDRESS_H

#include "proto/base/arena.h"
#include "proto/schema/setting.pb-c.h"

#ifdef __cplusplus
extern "C" {
#endif

#define SRS_DAYS_MAX 21
#define SRS_ADDRESS_BYTES_MAX 254 /* RFC 5321, 4.5.3.1.3 */

struct srs {
    const Pb__SrsKeys *keys; /* at least one */
    uint32_t day;            /* since 1970 */
};

/* Whether it begins as our SRS addresses do. */
bool srs_address_is(const char *address);
MUST_CHECK enum err srs_address_forward(const struct srs *srs, const char *sender, struct slice domain,
                                        struct arena *arena, const char **out);
MUST_CHECK enum err srs_address_reverse(const struct srs *srs, const char *recipient, struct arena *arena,
                                        const char **out);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_SIGN_SRS_ADDRESS_H */
