/* What the commands about a domain's DKIM keys share. */
#ifndef DEPLOY_PROGRAM_VERBS_DOMAINS_DKIM_H
#define DEPLOY_PROGRAM_VERBS_DOMAINS_DKIM_H

#include "deploy/program/verbs/directory/setting.h"
#include "frontend/sign/dkim_key.h"
#include "frontend/sign/dkim_ring.h"

struct verb_dkim {
    const char *what;   /* the command */
    const char *stored; /* the domain, as the directory spells it */
    const char *domain; /* and as DNS does */
    int64_t now_s;
    Pb__DkimKeys ring;
    const char *refusal; /* why an edit returned ERR_PERM */
};

/* A name as DNS spells it. ERR_INVAL: DNS can have no such name. */
MUST_CHECK enum err verb_dns_name(struct verb *v, const char *name, const char **out);
/* Finds the domain and reads its keys. False: the reason was printed. */
MUST_CHECK bool verb_dkim_open(struct verb *v, const char *what, const char *domain, struct verb_dkim *out);

/* Lets `edit` change d->ring, and stores that; as verb_setting_change. */
typedef enum err (*verb_dkim_edit)(struct verb *v, struct verb_dkim *d, void *user);
MUST_CHECK enum err verb_dkim_change(struct verb *v, struct verb_dkim *d, verb_dkim_edit edit, void *user);
/* Prints what failed, and returns the exit status. */
int verb_dkim_fail(const struct verb_dkim *d, enum err e);

/* For edits. */
MUST_CHECK enum err verb_dkim_refuse(struct verb_dkim *d, const char *why);
MUST_CHECK enum err verb_dkim_find(struct verb_dkim *d, const char *selector, Pb__DkimKey **out);
/* Adds a pending key of each algorithm that has none pending. */
MUST_CHECK enum err verb_dkim_generate(struct verb *v, struct verb_dkim *d);

/* Prints the records of the pending keys, and the next step. Returns the exit status. */
int verb_dkim_print_pending(struct verb *v, const struct verb_dkim *d);
/* Rows of `dkim list` (ctl_out.h). */
void verb_dkim_print_keys(struct verb *v, const char *domain, const Pb__DkimKeys *ring, int64_t now_s);

#endif /* DEPLOY_PROGRAM_VERBS_DOMAINS_DKIM_H */
