/* What the commands about a domain's DKIM keys share. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_DKIM_H
#define DEPLOY_PROGRAM_CTL_CTL_DKIM_H

#include "deploy/program/ctl/ctl_setting.h"
#include "frontend/sign/dkim_key.h"
#include "frontend/sign/dkim_ring.h"

struct ctl_dkim {
    const char *what;   /* the command */
    const char *stored; /* the domain, as the directory spells it */
    const char *domain; /* and as DNS does */
    int64_t now_s;
    Pb__DkimKeys ring;
    const char *refusal; /* why an edit returned ERR_PERM */
};

/* A name as DNS spells it. ERR_INVAL: DNS can have no such name. */
MUST_CHECK enum err ctl_dns_name(struct ctl *c, const char *name, const char **out);
/* Finds the domain and reads its keys. False: the reason was printed. */
MUST_CHECK bool ctl_dkim_open(struct ctl *c, const char *what, const char *domain, struct ctl_dkim *out);

/* Lets `edit` change d->ring, and stores that; as ctl_setting_change. */
typedef enum err (*ctl_dkim_edit)(struct ctl *c, struct ctl_dkim *d, void *user);
MUST_CHECK enum err ctl_dkim_change(struct ctl *c, struct ctl_dkim *d, ctl_dkim_edit edit, void *user);
/* Prints what failed, and returns the exit status. */
int ctl_dkim_fail(const struct ctl_dkim *d, enum err e);

/* For edits. */
MUST_CHECK enum err ctl_dkim_refuse(struct ctl_dkim *d, const char *why);
MUST_CHECK enum err ctl_dkim_find(struct ctl_dkim *d, const char *selector, Pb__DkimKey **out);
/* Adds a pending key of each algorithm that has none pending. */
MUST_CHECK enum err ctl_dkim_generate(struct ctl *c, struct ctl_dkim *d);

/* Prints the records of the pending keys, and the next step. Returns the exit status. */
int ctl_dkim_print_pending(struct ctl *c, const struct ctl_dkim *d);
/* Rows of `dkim list` (ctl_out.h). */
void ctl_dkim_print_keys(struct ctl *c, const char *domain, const Pb__DkimKeys *ring, int64_t now_s);

#endif /* DEPLOY_PROGRAM_CTL_CTL_DKIM_H */
