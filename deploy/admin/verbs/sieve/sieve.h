/* What the `sieve` verbs share. Their subject is a user, or for global scripts a domain or "*". Users' scripts go
 * through the frontends' store of scripts, over the verb's client. Results lie in the arena. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "frontend/sieve_host/script_store.h"

MUST_CHECK enum err verb_sieve_owner_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out);

// clang-format off
#define VERB_SIEVE_OWNER_PARAM \
    {"owner", PARAM_USER, PARAM_SUBJECT, \
     "Email address of the user who owns the Sieve scripts. For global scripts, specify a domain, " \
     "or `*` for the whole cluster.", \
     .label = "(ADDRESS | DOMAIN | '*')", .check = verb_sieve_owner_check, .member = "address", \
     .summary = "Email address of the user who owns the scripts."}
#define VERB_SIEVE_USER_PARAM \
    {"owner", PARAM_TEXT, PARAM_SUBJECT, \
     "Email address of the user who owns the scripts.", .label = "ADDRESS", .check = verb_sieve_owner_check}
// clang-format on

struct verb_sieve {
    struct verb *verb;
    const char *owner; /* the subject, as it is stored */
    bool global;
    struct account_ref account; /* for global scripts a postmaster without an account */
    struct backend *backend;
    /* Words for the audit log. They go with the write that changes a script, not with those that prepare it. */
    const char *before;
    const char *after;
};

/* The API's routes lie below a user, name scripts exactly, and reach no global ones. */
bool verb_sieve_by_api(const struct verb *v);
/* Reports its failure. Close it in either case. */
MUST_CHECK enum err verb_sieve_open(struct verb *v, const char *owner, struct verb_sieve *out);
void verb_sieve_close(struct verb_sieve *s);
/* Says what an error of the store means for the script of this name. Returns e, which may be OK. */
enum err verb_sieve_report(const struct verb_sieve *s, const char *name, enum err e);
/* Fails with a reason of the verb's own. */
enum err verb_sieve_fail(const struct verb_sieve *s, enum err e, const struct phrase *why);
/* For the audit log: "bytes=12 script=main". A NULL script is "". */
const char *verb_sieve_words(const struct verb_sieve *s, const struct script_info *script);

/* --- sieve_scripts.c --- */

struct verb_scripts {
    struct script_info *list; /* of global scripts, "before" and "after" count as active */
    size_t n;
};

/* Reports its failure. */
MUST_CHECK enum err verb_scripts_list(struct verb_sieve *s, struct verb_scripts *out);
/* NULL: there is none. */
const struct script_info *verb_scripts_named(const struct verb_scripts *all, const char *name);
const struct script_info *verb_scripts_active(const struct verb_scripts *all);
/* Of an account, for a verb that has no struct verb_sieve. NULL: none is active. */
MUST_CHECK enum err verb_sieve_active_name(struct verb *v, struct shard_id shard, struct account_id account,
                                           const char **out);
/* The script that an operator means by a name, or by the file that it was put from. With NULL it is the active script,
 * or else the only one. Reports its failure. */
MUST_CHECK enum err verb_sieve_choose(struct verb_sieve *s, const char *word, struct verb_scripts *out_all,
                                      const char **out);
/* For an ETag. */
uint64_t verb_script_version(struct slice text, bool active);
/* Checks If-Match and If-None-Match. script: the one of that name, or NULL. out_text: its text. */
MUST_CHECK enum err verb_script_precondition(struct verb_sieve *s, const struct script_info *script,
                                             struct slice *out_text);
/* "": none is active. Without `waits` it returns before all frontends have heard of a user's first script. */
MUST_CHECK enum err verb_scripts_activate(struct verb_sieve *s, const struct verb_scripts *all, const char *name,
                                          bool waits);

/* --- sieve_global.c --- */

bool verb_sieve_global_runs(const char *name);
MUST_CHECK enum err verb_sieve_global_list(struct verb_sieve *s, struct verb_scripts *out);
/* ERR_NOTFOUND. */
MUST_CHECK enum err verb_sieve_global_get(struct verb_sieve *s, const char *name, struct slice *out_text);
/* A NULL text deletes the script. ERR_NOTFOUND, ERR_LIMIT (too many bytes). */
MUST_CHECK enum err verb_sieve_global_set(struct verb_sieve *s, const char *name, const struct slice *text);
/* Waits until no frontend has the global scripts of before in its caches. */
void verb_sieve_global_await(void);

/* --- sieve_file.c --- */

struct verb_script_file {
    struct buf text;
    struct buf program;
};

struct verb_script_file verb_script_file_make(void);
void verb_script_file_fini(struct verb_script_file *f);
/* Reads and compiles the input of this parameter. Reports its failure, and a script's problem as compilers do. */
MUST_CHECK enum err verb_script_file_read(struct verb *v, const char *param, struct verb_script_file *out);
/* "main" for "old/main.sieve"; "" where the path says nothing, as that of stdin does. NULL without memory. */
const char *verb_script_file_name(struct arena *arena, const char *path);
