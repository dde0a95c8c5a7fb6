/* The scripts of a user that run by themselves, at deliveries or at IMAP's events, and the mail that they can send. */
#pragma once

#include "deploy/admin/verbs/sieve/sieve.h"

#define VERB_REDIRECTS_MAX 100

/* What a script can send, with the scripts that it includes. */
struct verb_script_sends {
    char *redirects[VERB_REDIRECTS_MAX];
    size_t n;
    bool unlisted; /* it can also send to addresses that are not in the list */
    bool replies;
};

struct verb_running_script {
    const char *name;
    bool active;
    struct verb_texts folders; /* whose IMAPSIEVE entry names it; "" is the server's entry */
    struct verb_script_sends sends;
};

extern const struct verb_cell verb_running_script_cells[];

bool verb_script_sends_mail(const struct verb_running_script *script);
void verb_running_script_row(struct verb *v, const struct verb_running_script *script);

/* Visits the active script, and those that IMAPSIEVE runs and that can send mail. A script lasts for its visit. */
typedef enum err (*verb_running_visit)(struct verb_sieve *s, const struct verb_running_script *script, void *user);
MUST_CHECK enum err verb_running_scripts_visit(struct verb_sieve *s, verb_running_visit visit, void *user);
/* It no longer runs, and is kept. Each change has its line in the audit log. */
MUST_CHECK enum err verb_running_script_stop(struct verb_sieve *s, const struct verb_running_script *script);
