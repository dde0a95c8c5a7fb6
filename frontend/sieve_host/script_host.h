/* Answers what a run of Sieve asks about an account, from storage. A run changes nothing. Only on a fiber. */
#pragma once

#include "frontend/backend/folders.h"
#include "frontend/sieve/sieve.h"
#include "frontend/sieve_host/script_alias_domains.h"
#include "frontend/sieve_host/script_details.h"

struct script_host {
    struct sieve_host host; /* for the job; the caller may set its trace */
    struct backend *backend;
    struct account_ref *account;
    const char *shared_prefix;
    uint32_t share_right;   /* without which a share counts as missing: RIGHT_POST, unless the caller sets another */
    struct arena *arena;    /* the run's */
    void *user;             /* the caller's: a trace gets this struct */
    bool dup_records_known; /* every duplicate record is said to be there */
    bool dup_record_missed; /* one was asked for that is not there */
    uint32_t calls;         /* to storage so far */
    struct script_details details;
    struct script_alias_domains alias_domains;
};

void script_host_init(struct script_host *h, struct backend *b, struct account_ref *a, const char *shared_prefix,
                      struct arena *arena);

/* The folder that a run means by a stored name, and its account: the host's, or the owner of a share. A script that was
 * written for another namespace may still say "INBOX.Lists.News" for "Lists/News". Fails as folders_find_named does. */
MUST_CHECK enum err script_host_find_folder(struct script_host *h, struct slice name, struct account_ref **out_account,
                                            struct folder *out);
/* For :create. Makes the folder if its name is in a share, and then finds it. *out_shared is false, and nothing is
 * done, if it would be the account's own. ERR_NOTFOUND, and nothing is made: it is in a share, and the user may not
 * make it or could not file into it, or may_share is false; or the name has a level "." or "..". */
MUST_CHECK enum err script_host_create_shared(struct script_host *h, const char *name, bool may_share, bool *out_shared,
                                              struct account_ref **out_account, struct folder *out);
/* Facts of a delivery to the account now, with "" for all texts but the owner. */
struct sieve_facts script_host_facts(const struct script_host *h);
