/* Parses, uploads and commits a message that is complete, in one call. Only on a fiber. */
#pragma once

#include "frontend/backend/upload.h"
#include "frontend/mail/spool/spooled_message.h"

/* All steps of upload.h for a mail that is in memory, and one commit shard. The request's reply is dropped. */
MUST_CHECK enum err upload_whole(struct backend *b, const struct upload_commit_shard *commit_shard, struct slice text,
                                 const struct upload_request *req, struct arena *arena);
/* The same for a mail that is spooled, with the reply. */
MUST_CHECK enum err upload_spooled(struct backend *b, const struct upload_commit_shard *commit_shard,
                                   const struct spooled_message *mail, const struct upload_request *req,
                                   struct arena *arena, struct backend_reply *out);
