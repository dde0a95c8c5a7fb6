/* The scripts of a user that run by themselves, at deliveries or at IMAP's events, and the mail that they can send. */
#pragma once

#include "deploy/admin/verbs/sieve/sieve.h"

#define VERB_REDIRECTS_MAX 100

struct verb_script_places {
    char *list[VERB_REDIRECTS_MAX];
    size_t n;
};

/* The places to which a script and the scripts that it includes can pass mail on. */
struct verb_script_sends {
    struct verb_script_places to;   /* Addresses. */
    struct verb_script_places into; /* Names of folders that may be other users'. */
    bool unlisted;                  /* The script can also reach places that are missing from these lists. */
    bool replies;
};

struct verb_running_script {
    const char *name;
    bool active;
    /* If a global script includes this script at each delivery, only a rename can stop it. This is the name that it
     * then gets. It is NULL for all other scripts. */
    const char *stopped_name;
    struct verb_texts folders; /* whose IMAPSIEVE entry names it; "" is the server's entry */
    struct verb_script_sends sends;
};

extern const struct verb_cell verb_running_script_cells[];

/* Returns true if the script can send mail, or file it into another user's folder. */
bool verb_script_sends_mail(const struct verb_running_script *script);
/* Returns the name that a script had before it got the `stopped_name` `name`. Any other name is returned unchanged. */
struct slice verb_script_former_name(const char *name);
void verb_running_script_row(struct verb *v, const struct verb_running_script *script);

/* Visits the active script, the scripts that the global `before` and `after` scripts include, and the IMAPSIEVE scripts
 * that can send mail. A script is valid only during its visit. */
typedef enum err (*verb_running_visit)(struct verb_sieve *s, const struct verb_running_script *script, void *user);
MUST_CHECK enum err verb_running_scripts_visit(struct verb_sieve *s, verb_running_visit visit, void *user);
/* Describes a stored script, except for its `folders`. The result is allocated in the arena. ERR_NOTFOUND. */
MUST_CHECK enum err verb_script_inspect(struct verb_sieve *s, const char *name, struct verb_running_script *out);
/* Undoes verb_running_script_stop for the script that has `name` now. If that is a `stopped_name`, the script gets its
 * former name back. Reports ERR_EXISTS if another script has that name, or runs in one of the same places. */
MUST_CHECK enum err verb_running_script_start(struct verb_sieve *s, const struct verb_running_script *script);
/* Stops running the script, which stays stored. Each change has its line in the audit log. */
MUST_CHECK enum err verb_running_script_stop(struct verb_sieve *s, const struct verb_running_script *script);
