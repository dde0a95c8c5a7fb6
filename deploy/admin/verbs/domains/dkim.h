/* What the verbs about a domain's DKIM keys share. */
#pragma once

#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/verb.h"
#include "frontend/sign/dkim_key.h"
#include "frontend/sign/dkim_ring.h"

// clang-format off
#define VERB_DKIM_DOMAIN_PARAM {"domain", PARAM_DOMAIN, PARAM_SUBJECT, "Name of a hosted domain."}
/* For a descriptor's `errors`. */
#define VERB_DKIM_ERRORS \
    {ERR_NOTFOUND, VERB_NO_SUCH_DOMAIN}, \
    {ERR_EXISTS, PHRASE("dkim.selector_taken", "another key has this selector (see `pillarbox ctl dkim list`)")}, \
    {ERR_LIMIT, PHRASE("dkim.limit", "the domain has too many keys: its DKIM keys together would exceed 64 KiB " \
                "(see `pillarbox ctl dkim remove`)")}
// clang-format on

struct verb_dkim {
    const char *stored; /* the domain, as the directory spells it */
    const char *domain; /* and as DNS does */
    int64_t now_s;
    Pb__DkimKeys ring;
};

/* A name as DNS spells it. ERR_INVAL: DNS can have no such name. */
MUST_CHECK enum err verb_dns_name(struct verb *v, const char *name, const char **out);
/* Finds the domain and reads its keys. Reports its failure. */
MUST_CHECK enum err verb_dkim_open(struct verb *v, const char *domain, struct verb_dkim *out);

/* Lets `edit` change d->ring, and stores that; as verb_setting_change. */
typedef enum err (*verb_dkim_edit)(struct verb *v, struct verb_dkim *d, void *user);
MUST_CHECK enum err verb_dkim_change(struct verb *v, struct verb_dkim *d, verb_dkim_edit edit, void *user);

/* Reports its failure. */
MUST_CHECK enum err verb_dkim_find(struct verb *v, struct verb_dkim *d, const char *selector, Pb__DkimKey **out);
/* Adds a pending key of each algorithm that has none pending. */
MUST_CHECK enum err verb_dkim_generate(struct verb *v, struct verb_dkim *d);

/* Gives the records of the pending keys as rows of verb_zone_cells, and says the next step. */
MUST_CHECK enum err verb_dkim_pending_rows(struct verb *v, const struct verb_dkim *d);

extern const struct verb_cell verb_dkim_key_cells[];
void verb_dkim_key_rows(struct verb *v, const char *domain, const Pb__DkimKeys *ring, int64_t now_s);
