/* Packs a mail's remote recipients into parcels: by domain, within the bounds of proto/rpc/queue.h. */
#ifndef FRONTEND_SMTP_SMTP_PARCEL_H
#define FRONTEND_SMTP_SMTP_PARCEL_H

#include "frontend/smtp/smtp_envelope.h"
#include "proto/schema/queue.pb-c.h"

#ifdef __cplusplus
extern "C" {
#endif

/* mail: an index into the envelope's. `out` has its message already. */
MUST_CHECK enum err smtp_parcel_fill(const struct smtp_envelope *e, uint32_t mail, struct arena *arena,
                                     Pb__QueueMail *out);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_SMTP_SMTP_PARCEL_H */
