/* How the values of the keys public.* are written, in the configuration and in the directory. Pure. Errors are
 * ERR_INVAL, with the reason in why. */
#pragma once

#include "deploy/admin/zone/zone.h"
#include "frontend/route/sts_policy.h"
#include "proto/mail/public.h"

/* In place of SPF terms: mail leaves from other addresses than the host name's, and nobody has named them. */
#define ZONE_SPF_UNKNOWN "unknown"

/* 0: not offered. */
struct zone_ports {
    uint16_t smtp;
    uint16_t services[ZONE_SERVICES];
};

struct zone_hosts {
    const char *list[ZONE_MX_MAX];
    size_t n;
};

/* A name that DNS can point to, in the spelling of DNS, in the arena. Gives no reason. Also ERR_NOMEM. */
MUST_CHECK enum err zone_host_parse(const char *text, struct arena *arena, const char **out);
/* "smtp, imaps, submission=2587", or "standard" for all. */
MUST_CHECK enum err zone_ports_parse(const char *text, struct zone_ports *out, struct buf *why);
/* Appends the form that zone_ports_parse reads. It fails as a buf does. */
MUST_CHECK enum err zone_ports_write(const struct zone_ports *ports, struct buf *out);
/* Host names between spaces or commas, in the arena. */
MUST_CHECK enum err zone_mx_parse(const char *text, struct arena *arena, struct zone_hosts *out, struct buf *why);
/* The empty text is `testing`. */
MUST_CHECK enum err zone_sts_mode_parse(const char *text, enum sts_mode *out, struct buf *why);
/* Terms that --check can verify (ip4, ip6, include, a:HOST), between spaces or commas. Appends each with a space behind
 * it. key names the text in why. Also ERR_LIMIT. */
MUST_CHECK enum err zone_spf_terms_parse(const char *key, const char *text, struct buf *out, struct buf *why);
/* Checks the fields that are not empty, but for smarthosts. */
MUST_CHECK enum err zone_public_check(const Pb__PublicProfile *p, struct buf *why);
/* The same for a profile that is to be stored: it enforces MTA-STS only for MX hosts that it names. A host name may
 * change with a restart, and senders would then refuse to deliver. */
MUST_CHECK enum err zone_public_check_whole(const Pb__PublicProfile *p, struct buf *why);
