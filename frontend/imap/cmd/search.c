#include "frontend/imap/imap_search.h"
#include "frontend/imap/imap_sync.h"
#include "proto/base/scope.h"

static bool search_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct imap_search *search = arena_zalloc(c->arena, sizeof(*search));
    if (search == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = search;
    bool ok = imap_parse_search(c, search);
    cmd->condstore = search->has_modseq;
    return ok;
}

/* The found messages that are in the view, as UIDs or as sequence numbers. */
static enum err to_numbers(const struct imap_session *s, const struct imap_command *cmd, const struct uidset *found,
                           struct uidset *out)
{
    SCOPED_UIDSET(ours);
    TRY(uidset_intersect(&ours, found, &s->view->uids));
    if (cmd->uid) {
        return uidset_copy(out, &ours);
    }
    return imap_view_to_seqs(s->view, &ours, out);
}

/* RFC 7162, 3.1.10: if only MIN or MAX were asked for, MODSEQ is the highest of those one or two messages. */
static enum err narrow_modseq(struct imap_session *s, const struct imap_search *search, const struct uidset *found,
                              struct arena *arena, uint64_t *io_modseq)
{
    if (!search->has_modseq || found->n == 0 || search->want_all || search->want_count ||
        (!search->want_min && !search->want_max)) {
        return OK;
    }
    Pb__SearchKey key = PB__SEARCH_KEY__INIT;
    SCOPED_UIDSET(ends);
    SCOPED_UIDSET(again);
    key.op = PB__SEARCH_KEY__OP__UIDS;
    if (search->want_min) {
        TRY(uidset_add(&ends, uidset_at(found, 0)));
    }
    if (search->want_max) {
        TRY(uidset_add(&ends, uidset_max(found)));
    }
    TRY(imap_put_uids(&ends, arena, &key.uids));
    return imap_search_uids(s, &key, &again, io_modseq);
}

static bool is_all(const Pb__SearchKey *key)
{
    while (key->op == PB__SEARCH_KEY__OP__AND && key->n_children == 1) {
        key = key->children[0];
    }
    return key->op == PB__SEARCH_KEY__OP__ALL;
}

/* The view is up to date, so it has the answer to ALL. */
static enum err find_matches(struct imap_session *s, const struct imap_search *search, struct uidset *out,
                             uint64_t *out_modseq)
{
    if (!is_all(search->key) || search->has_modseq) {
        return imap_search_uids(s, search->key, out, out_modseq);
    }
    TRY(uidset_copy(out, &s->view->uids));
    return uidset_subtract(out, &s->view->gone);
}

static enum err search_run(struct imap_session *s, struct imap_command *cmd)
{
    const struct imap_search *search = cmd->args;
    if (search->bad_charset) {
        return ERR_CHARSET;
    }
    /* The view takes in new messages first, so that the search covers everything acknowledged before this command. */
    TRY(imap_sync(s, cmd->uid));
    if (s->ended) {
        return OK;
    }
    uint64_t modseq = 0;
    SCOPED_UIDSET(found);
    SCOPED_UIDSET(numbers);
    TRY(imap_search_resolve(search, s->view, cmd->arena));
    TRY(find_matches(s, search, &found, &modseq));
    TRY(narrow_modseq(s, search, &found, cmd->arena, &modseq));
    TRY(to_numbers(s, cmd, &found, &numbers));
    imap_search_format(&s->out, search, cmd->tag, cmd->uid, &numbers, modseq);
    return OK;
}

IMAP_CMD(search) = {
    .name = "SEARCH",
    .capability = "ESEARCH",
    .states = IMAP_STATE_SELECTED,
    .flags = IMAP_CMD_UID | IMAP_CMD_NO_EXPUNGE,
    .limits = IMAP_LIMITS_SEARCH,
    .parse = search_parse,
    .run = search_run,
};
