/* Finds out where messages end, without fetching them: a partial FETCH of two octets from the supposed last one on must
 * give exactly one. */
#pragma once

#include "deploy/admin/readers/protocols/imap_client.h"

/* As reader_ops.measure, in the open folder. */
MUST_CHECK enum err imap_client_measure(struct imap_client *c, struct reader_measure *io, size_t n, struct buf *why);
/* Adds to the counts whether the last few messages of a folder end where their sizes say. A folder that the server
 * refuses adds nothing. The folder that is open is opened again; ERR_STALE: it has been replaced. */
MUST_CHECK enum err imap_client_sample(struct imap_client *c, const char *quoted_name, struct reader_sizes *io,
                                       struct buf *why);
