/* A user's expunged messages that can be brought back (ReadKept), in the order of their deletion. */
#pragma once

#include "deploy/admin/verbs/accounts/kept_copies.h"

#define VERB_KEPT_ID_BYTES 48

/* The verbs that call verb_kept_open have these. */
// clang-format off
#define VERB_KEPT_PARAMS \
    {"mailbox", PARAM_TEXT, PARAM_OPTION | PARAM_UNSCOPED, \
     "Select only messages that were expunged from this mailbox.", .label = "NAME", \
     .otherwise = ""}, \
    {"since", PARAM_TIME, PARAM_OPTION, \
     "Select only messages that were expunged at or after this time.", .label = "TIME"}, \
    {"until", PARAM_TIME, PARAM_OPTION, "Select only messages that were expunged up to this time.", .label = "TIME"}, \
    {"removed", PARAM_FLAG, PARAM_OPTION, \
     "Select the messages that an administrator has removed by their Message-ID or sender, instead of all others.", \
     .role = ROLE_DOMAIN}, \
    {"copies", PARAM_FLAG, PARAM_OPTION, \
     "Also select the deleted copies of messages that a folder still has, or that were later deleted from another " \
     "folder."}, \
    {"last_deletion", PARAM_FLAG, PARAM_OPTION, \
     "Select a message that was deleted from several folders only if the other filters match its last deletion. This " \
     "selects exactly the messages of a group in the unfiltered list."}
// clang-format on

struct verb_kept_key {
    uint64_t ms; /* of its deletion */
    uint32_t mailbox;
    uint32_t uid;
};

/* Its texts last until the arena is reset. */
struct verb_kept {
    struct verb_kept_key key;
    int64_t internal_s;
    uint32_t size;
    bool is_copy; /* See kept_copies.h. */
    struct slice mailbox;
    struct slice from; /* these two are not decoded, and empty with request.no_headers */
    struct slice subject;
};

struct verb_kept_walk {
    struct shard_id shard;
    struct account_id account;
    Pb__ReadKept request; /* of the next page */
    bool more;
    uint64_t retention_ms; /* after the first page */
    bool with_copies;      /* Copies are visited too. */
    uint64_t copies;       /* The number of copies so far, whether or not they were visited. */
    struct kept_copies known;
};

typedef enum err (*verb_kept_visit)(struct verb *v, const struct verb_kept *kept, void *user);

/* For the user of the parameter "address". Reports its failure. The caller closes the walk in any case. */
MUST_CHECK enum err verb_kept_open(struct verb *v, struct verb_kept_walk *out);
void verb_kept_close(struct verb_kept_walk *w);
/* Visits one page, which may be empty, and resets the arena. */
MUST_CHECK enum err verb_kept_page(struct verb *v, struct verb_kept_walk *w, verb_kept_visit visit, void *user);
/* The same for all pages. */
MUST_CHECK enum err verb_kept_all(struct verb *v, struct verb_kept_walk *w, verb_kept_visit visit, void *user);
/* From or Subject, decoded, with an ellipsis in place of all behind 200 characters; NULL without memory. */
const char *verb_kept_header(struct verb *v, struct slice raw);

/* A key as callers see it. The second fails with ERR_INVAL. */
void verb_kept_id_write(struct verb_kept_key key, char out[VERB_KEPT_ID_BYTES]);
MUST_CHECK enum err verb_kept_id_parse(const char *id, struct verb_kept_key *out);
