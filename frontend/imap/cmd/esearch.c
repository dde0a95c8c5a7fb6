#include "frontend/imap/search/imap_multisearch.h"
#include "proto/base/scope.h"

static bool parse_source(struct imap_cursor *c, struct imap_multisearch *a)
{
    struct imap_mailbox_filter f;
    if (imap_peek(c) == '(') {
        return imap_parse_fail(c, "Unknown ESEARCH scope option");
    }
    if (!imap_parse_mailbox_filter(c, &f)) {
        return false;
    }
    if (f.kind == IMAP_FILTER_SELECTED) {
        a->selected = true;
        return true;
    }
    if (f.kind == IMAP_FILTER_SELECTED_DELAYED) {
        return imap_parse_fail(c, "Unknown mailbox filter");
    }
    a->filters = imap_parse_grow(c, a->filters, a->n_filters, sizeof(*a->filters));
    if (a->filters == NULL) {
        return false;
    }
    a->filters[a->n_filters++] = f;
    return true;
}

/* [SP "IN" SP "(" filter-mailboxes *(SP filter-mailboxes) ")"] */
static bool parse_sources(struct imap_cursor *c, struct imap_multisearch *a)
{
    const uint8_t *before = c->p;
    if (!imap_take_sp(c) || !imap_take_word(c, "IN")) {
        c->p = before;
        a->selected = true;
        return true;
    }
    if (!imap_parse_sp(c) || !imap_parse_open(c)) {
        return false;
    }
    do {
        if (!parse_source(c, a)) {
            return false;
        }
    } while (imap_take_sp(c));
    return imap_parse_close(c);
}

/* esearch = "ESEARCH" [SP esearch-source-opts] [SP search-return-opts] SP search-program */
static bool esearch_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct imap_multisearch *a = arena_zalloc(c->arena, sizeof(*a));
    if (a == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = a;
    if (!parse_sources(c, a) || !imap_parse_search(c, &a->search)) {
        return false;
    }
    if (!a->search.returns.extended) {
        a->search.returns = (struct imap_return){.extended = true, .all = true};
    }
    cmd->condstore = a->search.has_modseq;
    cmd->saves = a->search.returns.save;
    return !cmd->saves || a->n_filters == 0 || imap_parse_fail(c, "SAVE is for the selected mailbox alone");
}

static enum err esearch_run(struct imap_session *s, struct imap_command *cmd)
{
    const struct imap_multisearch *a = cmd->args;
    if (a->selected && s->view == NULL) {
        return imap_bad(cmd, "No mailbox selected");
    }
    if (a->search.bad_charset) {
        return ERR_CHARSET;
    }
    if (s->view != NULL) {
        TRY(imap_search_begin(s, cmd, &a->search));
    }
    if (s->ended) {
        return OK;
    }
    return imap_multisearch_run(s, cmd, a);
}

/* Its results are always UIDs. RFC 7377 has the prefix UID in an example, though not in its grammar. */
IMAP_CMD(esearch) = {
    .name = "ESEARCH",
    .capability = "MULTISEARCH",
    .states = IMAP_STATES_LOGGED_IN,
    .flags = IMAP_CMD_UID | IMAP_CMD_NO_EXPUNGE,
    .limits = IMAP_LIMITS_MULTISEARCH,
    .parse = esearch_parse,
    .run = esearch_run,
};
