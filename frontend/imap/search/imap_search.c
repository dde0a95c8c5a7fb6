#include "frontend/imap/search/imap_search.h"

#include "frontend/imap/selected/imap_sync.h"
#include "frontend/imap/session/imap_search_read.h"
#include "frontend/net/fiber.h"
#include "proto/base/clock.h"
#include "proto/base/scope.h"
#include "proto/message/message.h"

static bool parse_return_option(struct imap_cursor *c, struct imap_return *r)
{
    const struct {
        const char *word;
        bool *wanted;
    } options[] = {{"MIN", &r->min}, {"MAX", &r->max}, {"ALL", &r->all}, {"COUNT", &r->count}, {"SAVE", &r->save}};
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        if (imap_take_word(c, options[i].word)) {
            *options[i].wanted = true;
            return true;
        }
    }
    if (imap_take_word(c, "PARTIAL")) {
        return imap_parse_partial_range(c, &r->partial);
    }
    return imap_parse_fail(c, "Unknown SEARCH return option");
}

/* search-return-opts = SP "RETURN" SP "(" [opt *(SP opt)] ")" (RFC 4731) */
bool imap_parse_return(struct imap_cursor *c, struct imap_return *out)
{
    if (!imap_take_word(c, "RETURN")) {
        return true;
    }
    out->extended = true;
    if (!imap_parse_sp(c) || !imap_parse_open(c)) {
        return false;
    }
    if (imap_take_close(c)) {
        out->all = true;
        return imap_parse_sp(c);
    }
    do {
        if (!parse_return_option(c, out)) {
            return false;
        }
    } while (imap_take_sp(c));
    if (out->all && out->partial.first != 0) {
        return imap_parse_fail(c, "ALL and PARTIAL exclude each other");
    }
    return imap_parse_close(c) && imap_parse_sp(c);
}

bool imap_parse_search_charset(struct imap_cursor *c, struct imap_search *s)
{
    struct slice name;
    if (!imap_parse_astring(c, &name) || !imap_parse_sp(c)) {
        return false;
    }
    /* RFC 9755, 3 forbids a charset after ENABLE. Clients name one all the same, so only a conflict is refused. */
    if ((c->enabled & IMAP_ENABLED_UTF8) != 0) {
        return slice_ieq_str(name, "UTF-8") || slice_ieq_str(name, "US-ASCII") ||
               imap_parse_fail(c, "The charset is UTF-8 after ENABLE UTF8=ACCEPT");
    }
    s->charset = arena_slice_str(c->arena, name);
    if (s->charset == NULL) {
        return imap_parse_nomem(c);
    }
    SCOPED_BUF(none, 16);
    const enum err e = msg_charset_to_utf8(s->charset, slice_make("", 0), &none);
    s->bad_charset = e != OK;
    return e != ERR_NOMEM || imap_parse_nomem(c);
}

bool imap_parse_search(struct imap_cursor *c, struct imap_search *out)
{
    if (!imap_parse_sp(c) || !imap_parse_return(c, &out->returns)) {
        return false;
    }
    if (imap_take_word(c, "CHARSET") && !(imap_parse_sp(c) && imap_parse_search_charset(c, out))) {
        return false;
    }
    return imap_parse_search_keys(c, out, &out->key) && imap_parse_end(c);
}

static enum err resolve_set(const struct imap_search_ref *ref, const struct imap_view *v, struct arena *arena)
{
    SCOPED_UIDSET(uids);
    SCOPED_UIDSET(compact);
    if (ref->kind == IMAP_SEARCH_RECENT) {
        TRY(uidset_intersect(&uids, &v->recent, &v->uids));
    } else {
        TRY(imap_view_find(v, &ref->set, ref->kind == IMAP_SEARCH_UIDS, &uids));
    }
    TRY(imap_view_compact(v, &uids, &compact));
    return imap_put_uids(&compact, arena, &ref->key->uids);
}

enum err imap_search_resolve(const struct imap_search *search, const struct imap_view *v, int64_t now_s,
                             struct arena *arena)
{
    for (const struct imap_search_ref *r = search->refs; r != NULL; r = r->next) {
        /* RFC 5032, 2: a message of exactly this age is both older and younger. */
        if (r->kind == IMAP_SEARCH_OLDER) {
            r->key->from_s = INT64_MIN;
            r->key->to_s = now_s - r->age_s + 1;
        } else if (r->kind == IMAP_SEARCH_YOUNGER) {
            r->key->from_s = now_s - r->age_s;
            r->key->to_s = INT64_MAX;
        } else {
            TRY(resolve_set(r, v, arena));
            fiber_yield();
        }
    }
    return OK;
}

/* The view takes in new messages first, so that the search covers everything acknowledged before the command. Sequence
 * numbers in the keys are those from before any EXPUNGE response, also in UID SEARCH (RFC 9051, 5.5). */
enum err imap_search_begin(struct imap_session *s, struct imap_command *cmd, const struct imap_search *search)
{
    cmd->holds_expunges = search->has_numbers && imap_enabled(s, IMAP_ENABLED_QRESYNC); /* RFC 7162, 3.2.10.2 */
    if (search->bad_charset) {
        return ERR_CHARSET;
    }
    TRY(imap_sync(s, cmd->uid && !search->has_numbers));
    if (s->ended) {
        return OK;
    }
    cmd->searches = true;
    return imap_search_resolve(search, s->view, clock_wall_s(clock_system()), cmd->arena);
}

enum err imap_search_find(struct imap_session *s, const struct imap_search *search, struct uidset *out,
                          uint64_t *out_modseq)
{
    if (search->key->op == PB__SEARCH_KEY__OP__ALL) { /* the view is up to date, so it has the answer */
        *out_modseq = 0;
        TRY(uidset_copy(out, &s->view->uids));
        return uidset_subtract(out, &s->view->gone);
    }
    SCOPED_UIDSET(found);
    TRY(imap_search_uids(s, search->key, &found, out_modseq));
    return uidset_intersect(out, &found, &s->view->uids);
}
