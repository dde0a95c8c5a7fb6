/* Which names get a certificate, and when each is tried. Pure. */
#pragma once

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/base/err.h"
#include "proto/schema/setting.pb-c.h"

#define ACME_NAME_BYTES 256
#define ACME_LABELS_MAX 6 /* so many certificates fit into a setting */
#define ACME_LABEL_BYTES 64
#define ACME_HOUR_S INT64_C(3600)
#define ACME_DAY_S (24 * ACME_HOUR_S)
#define ACME_HOST_UNUSED_S (30 * ACME_DAY_S) /* a host name that no frontend has had for so long is forgotten */

struct acme_plan {
    char labels[ACME_LABELS_MAX][ACME_LABEL_BYTES]; /* "mail"; "@" is the domain itself */
    size_t n_labels;
    uint64_t authority; /* a hash of its URL */
    int64_t retry_s;
};

/* names: labels, separated by commas or spaces. ERR_INVAL. */
MUST_CHECK enum err acme_plan_init(struct acme_plan *p, const char *names, const char *directory, uint64_t retry_ms);
/* Adds those of the labels that it lacks, in their order. False: there was no room for all. */
bool acme_plan_extend(struct acme_plan *p, const char *names);

/* Makes the setting's names those that the plan wants. A name that is not wanted any more keeps its certificate until
 * renewal would be due. New memory is in the arena. ERR_NOMEM. */
MUST_CHECK enum err acme_plan_apply(const struct acme_plan *p, Pb__Setting *setting, int64_t now_s, struct arena *arena,
                                    bool *out_changed);
/* Of a setting of one of the two kinds with certificates; NULL while it has no value. */
Pb__AcmeNames *acme_names_of(const Pb__Setting *setting);
/* NULL: there is none. */
Pb__AcmeName *acme_names_find(const Pb__AcmeNames *names, const char *name);
/* Changes with the certificates. 0: there is none. */
uint64_t acme_chains_hash(const Pb__AcmeNames *names);

/* When many names are due, the more urgent ones go first. */
enum acme_urgency {
    ACME_URGENT, /* a host name, or a certificate that clients rely on */
    ACME_FIRST_TRY,
    ACME_FAILED_BEFORE,
    ACME_URGENCIES
};

/* For each urgency, when the first such name of a setting is due; INT64_MAX: never. */
struct acme_due {
    int64_t at_s[ACME_URGENCIES];
};

/* A time that was set for another authority does not count. */
int64_t acme_name_due_s(const struct acme_plan *p, const Pb__AcmeName *name);
struct acme_due acme_setting_due(const struct acme_plan *p, const Pb__Setting *setting);
/* The pause after this many failures in a row, from 1 on: it doubles from first_s up to max_s. */
int64_t acme_pause_s(int64_t first_s, uint32_t failures, int64_t max_s);
/* When a third of the lifetime is left, but not at once. */
int64_t acme_renewal_s(const struct acme_plan *p, int64_t not_before_s, int64_t not_after_s, int64_t now_s);

/* When the authority wants a certificate renewed. The start is before the end. */
struct acme_window {
    int64_t start_s, end_s;
};

/* A time in the window, which `spread` chooses, unless the name's next try is in it already. It is never later than the
 * certificate's expiry, and not at once: an authority may ask the same of the next certificate. */
int64_t acme_renewal_within_s(const struct acme_plan *p, const Pb__AcmeName *name, struct acme_window window,
                              uint64_t spread, int64_t now_s);
