/* Decides what it means that a server tells another size for a message than its copy has: the size is an estimate, as
 * Exchange gives them, or the copy is not that message, or is cut short.
 *
 * It is an estimate only if the server, asked again, ends the message where the copy ends. A server may also cut a
 * message the same way each time. So a copy that is shorter than the size must not be a multipart that is left open.
 * Unless the operator has said that the source estimates, it must also end with a line end, have all the text that
 * BODYSTRUCTURE counts, and the account's other messages must show that the source estimates. */
#pragma once

#include "deploy/admin/migration/job/job.h"

/* For one folder, which the job's source has listed last. */
struct size_check {
    struct account_job *job;
    const char *folder;
    struct reader_sizes sizes; /* of the messages whose sizes are known on both sides */
    bool seen_to_estimate;     /* the verdict of the last run on the source */
    struct buf measures;       /* of struct reader_measure: the doubts */
};

struct size_check size_check_make(struct account_job *j, const char *folder);
void size_check_fini(struct size_check *c);

/* Notes a doubt if this body has come for a message with another size. ERR_NOMEM. */
MUST_CHECK enum err size_check_body(struct size_check *c, const struct reader_message *m, struct slice octets);
/* Asks the source about the doubts, and maybe about a few other messages, and sorts the doubts by UID. It reports its
 * failure. */
MUST_CHECK enum err size_check_run(struct size_check *c);
/* Does both for the copies that have their messages' dates. Those with an estimate get it set,
 * and so do those about which the source says nothing, which is a problem. `io_copy` is the list of that folder in
 * `cluster`. */
MUST_CHECK enum err size_check_copies(struct size_check *c, const struct reader_list *source,
                                      const struct job_copy *cluster, struct reader_list *io_copy);

/* The doubts, until `measures` changes. */
struct reader_measure *size_check_doubts(const struct size_check *c, size_t *out_n);
/* After the run: the size that the copy is to keep as its estimate. 0: the copy does not count as whole. */
uint32_t size_check_estimate(const struct size_check *c, const struct reader_measure *doubt);
/* Makes a problem of a doubt without an estimate. */
void size_check_refuse(const struct size_check *c, const struct reader_measure *doubt);
