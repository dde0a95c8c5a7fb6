/* A frontend writes its key smtp.recipient_delimiter to the directory, where all processes read it. It does so once, so
 * the frontend that has started last decides: in a rolling update that one has the new key. */
#pragma once

#include "deploy/config/config.h"
#include "frontend/backend/backend.h"
#include "proto/base/job.h"
#include "proto/message/detail.h"

struct recipient_delimiter {
    struct backend *backend;
    struct detail_delimiters wanted;
    bool follows; /* set before the start: it writes nothing, and waits until a frontend has */
    bool pending; /* atomic */
    struct job job;
};

/* ERR_INVAL with the reason. */
MUST_CHECK enum err recipient_delimiter_check(const struct config *c, struct buf *why);
/* Writes in the background, as soon as the cluster can take it; nothing if the key is empty. The caller has zeroed r,
 * and stops it in any case, before the backend. */
MUST_CHECK enum err recipient_delimiter_start(struct recipient_delimiter *r, const struct config *c,
                                              struct backend *backend, struct buf *why);
void recipient_delimiter_stop(struct recipient_delimiter *r);
/* False until the first try has ended. It cannot wait for a success: a rolling upgrade needs ready frontends before the
 * level rises. Mail that needs the delimiters is deferred until they are stored. */
bool recipient_delimiter_ready(const struct recipient_delimiter *r);
