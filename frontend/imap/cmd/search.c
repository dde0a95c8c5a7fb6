#include "frontend/imap/search/imap_esearch.h"
#include "proto/base/scope.h"

/* search = "SEARCH" [search-return-opts] SP search-program */
static bool search_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct imap_search *search = arena_zalloc(c->arena, sizeof(*search));
    if (search == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = search;
    bool ok = imap_parse_search(c, search);
    if (!search->returns.extended && (c->enabled & IMAP_ENABLED_REV2) != 0) { /* which has no plain response */
        search->returns = (struct imap_return){.extended = true, .all = true};
    }
    cmd->condstore = search->has_modseq;
    cmd->saves = search->returns.save;
    return ok;
}

static enum err search_run(struct imap_session *s, struct imap_command *cmd)
{
    const struct imap_search *search = cmd->args;
    TRY(imap_search_begin(s, cmd, search));
    if (s->ended) {
        return OK;
    }
    uint64_t modseq = 0;
    SCOPED_UIDSET(found);
    TRY(imap_search_find(s, search, &found, &modseq));
    return imap_esearch_found(s, cmd, search, &found, modseq);
}

/* I18NLEVEL=1 (RFC 5255, 4.3) says that texts are decoded and compared by i;unicode-casemap, as storage does. */
IMAP_CMD(search) = {
    .name = "SEARCH",
    .capability = "ESEARCH SEARCHRES WITHIN PARTIAL I18NLEVEL=1",
    .states = IMAP_STATE_SELECTED,
    .flags = IMAP_CMD_UID | IMAP_CMD_NO_EXPUNGE,
    .limits = IMAP_LIMITS_SEARCH,
    .parse = search_parse,
    .run = search_run,
};
