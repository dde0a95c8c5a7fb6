/* Looks for a message in all folders of an account at its source, by IMAP. It changes nothing there. */
#pragma once

#include "frontend/backend/folders.h"
#include "frontend/source/source.h"

/* Logs in as the master user, as source_log_in does and with its errors. A folder that cannot be searched is
 * ERR_UNAVAILABLE, unless the user has no right to read it. */
MUST_CHECK enum err source_search(struct sources *s, const Pb__Source *source, const char *user,
                                  const struct header_search *header, struct dial **io_dial, bool *out_found,
                                  struct buf *why);

/* Its commands after the login, for source_dialogue_feed. Pure. It is over when `next` is not SOURCE_READ. */
struct source_search_dialogue {
    struct source_dialogue dialogue;
    const struct header_search *header;
    struct buf folders; /* each name as a quoted string, and a line feed */
    size_t searched;    /* bytes of them */
    bool answered;      /* the present SEARCH has had its untagged response */
    bool found;
};

/* All arguments outlive the dialogue, which has its first command on return. Call fini in any case. */
MUST_CHECK enum err source_search_begin(struct source_search_dialogue *d, const struct header_search *header,
                                        struct buf *why);
void source_search_fini(struct source_search_dialogue *d);
