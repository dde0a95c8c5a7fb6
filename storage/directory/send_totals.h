/* The directory's counters (storage/queue/send_counter.h) of all users of a domain, and of the cluster. */
#pragma once

#include "storage/directory/directory.h"

/* In the place of a domain. */
#define DIR_SEND_TOTAL_CLUSTER "*"
/* This byte precedes the domain in the key of its second counter, for mail that its lists pass on. */
#define DIR_SEND_TOTAL_PASSED_ON '@'
/* The reason of a hold begins with the domain or these first words, and goes on with the second and the limit. */
#define DIR_SEND_TOTAL_CLUSTER_WORDS "the cluster"
#define DIR_SEND_TOTAL_WORDS " in total: "

/* domain: as it is stored. ERR_INVAL: it is empty or too long. */
MUST_CHECK enum err dir_send_total_key(struct key *k, const struct store *s, struct slice domain);
/* Builds the key of the domain's second counter. The domain must be a valid one. */
void dir_send_total_passed_on_key(struct key *k, const struct store *s, struct slice domain);
/* Deletes both counters of a domain, if they exist. */
MUST_CHECK enum err dir_send_total_del(const struct store *s, struct slice domain);
