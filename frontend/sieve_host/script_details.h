/* Tells a run where the detail of an address begins, for :user and :detail. */
#pragma once

#include "frontend/backend/delimiters.h"

/* So many addresses are looked up in one run. Further ones have their detail at the first delimiter. */
#define SCRIPT_DETAILS_ASKED_MAX 50

struct script_name;

/* What a run has learned. It begins as all zeros, and its names lie in the run's arena. */
struct script_details {
    bool has_delimiters;
    struct detail_delimiters delimiters;
    const struct script_name *asked;
    uint32_t n_asked;
};

/* As sieve_host.detail. A name of ours may have delimiters in it. But a "+" begins a detail even there, as scripts for
 * aliases such as anna+lists expect. Fails as backend_call does. */
MUST_CHECK enum err script_details_find(struct script_details *d, struct backend *b, const char *owner,
                                        struct slice local, struct slice domain, struct arena *arena, size_t *out_at);
