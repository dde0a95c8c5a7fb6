/* A listed message's `own` is NULL, or the reason why it cannot be read. */
#include "deploy/admin/readers/protocols/imap_client_messages.h"

#include <stdio.h>

#include "deploy/admin/readers/protocols/imap_client_fetch.h"
#include "deploy/admin/readers/protocols/imap_client_folders.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"

#define LIST_TRIES 3
#define REPORT_HEADER_BYTES_MAX 2048

/* --- UIDs and flags --- */

struct message_listing {
    struct arena *arena;
    struct reader_message *messages; /* by sequence number */
    size_t n;
    size_t room;
    const char *last_keywords;
    size_t lost_keywords;
    bool shifted; /* sequence numbers have changed */
};

/* Neighbours mostly have the same keywords, and then share their text. */
static enum err listing_keywords_keep(struct message_listing *l, const char *keywords, const char **out)
{
    if (keywords != NULL && (l->last_keywords == NULL || strcmp(l->last_keywords, keywords) != 0)) {
        l->last_keywords = arena_strdup(l->arena, keywords);
        TRY_ALLOC(l->last_keywords);
    }
    *out = NULL;
    if (keywords != NULL) {
        *out = l->last_keywords;
    }
    return OK;
}

static enum err listing_take(void *user, const struct imap_response *r)
{
    struct message_listing *l = user;
    const struct imap_fetched *f = &r->fetched;
    const unsigned needed = FETCHED_UID | FETCHED_FLAGS;
    l->shifted = l->shifted || r->kind == IMAP_RESPONSE_EXPUNGE;
    if ((f->items & needed) != needed || r->number == 0 || r->number > l->n) {
        return OK;
    }
    struct reader_message *m = &l->messages[r->number - 1];
    l->shifted = l->shifted || (m->uid != 0 && m->uid != f->message.uid);
    l->lost_keywords += f->lost_keyword;
    m->uid = f->message.uid;
    m->flags = f->message.flags;
    return listing_keywords_keep(l, f->message.keywords, &m->keywords);
}

static bool listing_is_whole(const struct message_listing *l)
{
    uint32_t last = 0;
    for (size_t i = 0; i < l->n; i++) {
        if (l->messages[i].uid <= last || l->messages[i].uid == UINT32_MAX) {
            return false;
        }
        last = l->messages[i].uid;
    }
    return !l->shifted;
}

static enum err listing_begin(struct message_listing *l, size_t n)
{
    if (l->messages == NULL || n > l->room) {
        l->room = n + 1;
        l->messages = arena_alloc(l->arena, l->room * sizeof(*l->messages));
    }
    TRY_ALLOC(l->messages);
    memset(l->messages, 0, n * sizeof(*l->messages));
    l->n = n;
    l->lost_keywords = 0;
    l->shifted = false;
    return OK;
}

static enum err listing_fetch(struct imap_client *c, const char *quoted_name, struct message_listing *l,
                              struct buf *why)
{
    const size_t why_bytes = why->len;
    struct backoff_retries retries = {0};
    enum err e;
    do {
        char set[32];
        TRY(imap_client_examine(c, quoted_name, why));
        TRY(listing_begin(l, c->folder.counts.messages));
        if (l->n == 0) {
            return OK;
        }
        (void)snprintf(set, sizeof(set), "1:%zu", l->n);
        TRY(imap_client_queue(c, "FETCH", set, "(UID FLAGS)"));
        e = imap_client_await(c, listing_take, l, why);
    } while (imap_client_retries(c, e, &retries, why, why_bytes));
    return e;
}

/* By sequence numbers, which no expunge may change during FETCH (RFC 3501, 7.4.1). So the list is whole if it has as
 * many messages as EXISTS said. A server may leave out a message that another session has just expunged; then the
 * folder is opened again. */
static enum err listing_read(struct imap_client *c, const char *quoted_name, struct message_listing *l, struct buf *why)
{
    for (int i = 0; i < LIST_TRIES; i++) {
        TRY(listing_fetch(c, quoted_name, l, why));
        if (!c->refused && listing_is_whole(l)) {
            return OK;
        }
    }
    if (c->refused) {
        return imap_client_refused(c, "FETCH", why);
    }
    return EXPLAIN(why, ERR_HERE(ERR_PROTOCOL),
                   "IMAP: the server reports %zu messages, but does not list that many with rising UIDs", l->n);
}

/* --- sizes and dates --- */

/* They are fetched apart from the UIDs, because the server may have to read a message for them, and fail. */

static const struct reader_message *details_message(void *user, size_t i)
{
    return &((const struct message_listing *)user)->messages[i];
}

static enum err details_take(void *user, size_t i, const struct imap_fetched *fetched)
{
    struct reader_message *m = &((struct message_listing *)user)->messages[i];
    m->size = fetched->message.size;
    m->empty = m->size == 0;
    m->internal_s = fetched->message.internal_s;
    m->saved_s = fetched->message.saved_s;
    return OK;
}

/* An expunged message points to itself, until it is dropped. */
static enum err details_miss(void *user, size_t i, enum err e, const char *reason)
{
    struct message_listing *l = user;
    l->messages[i].own = &l->messages[i];
    if (e != ERR_EXPUNGED) {
        l->messages[i].own = arena_strdup(l->arena, reason);
    }
    TRY_ALLOC(l->messages[i].own);
    return OK;
}

static enum err details_read(struct imap_client *c, struct message_listing *l, struct buf *why)
{
    size_t n = 0;
    struct imap_client_fetch fetch = {.items = "(RFC822.SIZE INTERNALDATE)",
                                      .needed = FETCHED_SIZE | FETCHED_DATE,
                                      .n = l->n,
                                      .user = l,
                                      .message = details_message,
                                      .take = details_take,
                                      .miss = details_miss};
    if ((c->offers & OFFERS_SAVEDATE) != 0) {
        fetch.items = "(RFC822.SIZE INTERNALDATE SAVEDATE)";
    }
    TRY(imap_client_fetch(c, &fetch, why));
    for (size_t i = 0; i < l->n; i++) {
        if (l->messages[i].own != &l->messages[i]) {
            l->messages[n++] = l->messages[i];
        }
    }
    l->n = n;
    return OK;
}

enum err imap_client_list(struct imap_client *c, const struct reader_folder *folder, struct arena *arena,
                          struct reader_list *out, struct buf *why)
{
    const struct imap_client_folder *own = folder->own;
    struct message_listing l = {.arena = arena};
    TRY(listing_read(c, own->quoted_name, &l, why));
    struct imap_counts counts = c->folder.counts;
    if (counts.uidnext == 0) { /* some servers tell it only in STATUS */
        counts.uidnext = u32_max(own->uidnext, 1);
    }
    if (l.n > 0) {
        counts.uidnext = u32_max(counts.uidnext, l.messages[l.n - 1].uid + 1);
    }
    TRY(details_read(c, &l, why));
    if (l.lost_keywords > 0) {
        source_account_report(c->account, READER_NOTE, "%s: keywords that IMAP does not allow are left out",
                              folder->name);
    }
    *out = (struct reader_list){.uidvalidity = counts.uidvalidity,
                                .uidnext = counts.uidnext,
                                .highestmodseq = counts.highestmodseq,
                                .messages = l.messages,
                                .n = l.n};
    return OK;
}

/* --- bodies --- */

struct body_fetch {
    const struct reader_message **messages;
    reader_body_fn fn;
    void *user;
};

static const struct reader_message *body_message(void *user, size_t i)
{
    return ((const struct body_fetch *)user)->messages[i];
}

static enum err body_miss(void *user, size_t i, enum err e, const char *reason)
{
    const struct body_fetch *b = user;
    return b->fn(b->user, &(struct reader_body){.message = b->messages[i], .err = e, .why = reason});
}

/* Exchange gives a report of its own in the place of an item that it cannot turn into MIME. Mail that only quotes such
 * a report has come by SMTP. */
static bool is_exchange_report(struct slice octets)
{
    bool from_server = false;
    bool tells_failure = false;
    for (struct slice rest = slice_sub(octets, 0, REPORT_HEADER_BYTES_MAX); rest.n > 0;) {
        const struct slice line = piece_cut(&rest, '\n');
        if (slice_trim(line).n == 0) {
            return from_server && tells_failure;
        }
        if (slice_istarts_with(line, "Received:")) {
            break;
        }
        from_server = from_server || slice_istarts_with(line, "From: Microsoft Exchange Server");
        tells_failure = tells_failure || slice_istarts_with(line, "Subject: Retrieval using the IMAP4 protocol failed");
    }
    return false;
}

static enum err body_take(void *user, size_t i, const struct imap_fetched *fetched)
{
    const struct body_fetch *b = user;
    if (is_exchange_report(fetched->octets)) {
        return body_miss(user, i, ERR_HERE(ERR_IO),
                         "Exchange cannot return this item as mail; if the folder holds no mail, name it in "
                         "--skip-folders of `pillarbox ctl source add`");
    }
    return b->fn(b->user, &(struct reader_body){.message = b->messages[i], .octets = fetched->octets});
}

enum err imap_client_bodies(struct imap_client *c, const struct reader_message *const *wanted, size_t n,
                            reader_body_fn fn, void *user, struct buf *why)
{
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    struct body_fetch b = {arena_calloc(&arena, n + 1, sizeof(const struct reader_message *)), fn, user};
    struct imap_client_fetch fetch = {.items = "(BODY.PEEK[])",
                                      .needed = FETCHED_BODY,
                                      .user = &b,
                                      .message = body_message,
                                      .take = body_take,
                                      .miss = body_miss};
    TRY_ALLOC(b.messages);
    for (size_t i = 0; i < n; i++) {
        b.messages[fetch.n] = wanted[i];
        if (wanted[i]->own != NULL) {
            TRY(body_miss(&b, fetch.n, ERR_HERE(ERR_IO), wanted[i]->own));
        } else if (wanted[i]->size > STAGE_BODY_BYTES_MAX) {
            TRY(body_miss(&b, fetch.n, ERR_LIMIT, "the message is larger than 512 MiB"));
        } else {
            fetch.n++;
        }
    }
    return imap_client_fetch(c, &fetch, why);
}

/* --- new messages --- */

static enum err highest_uid_take(void *user, const struct imap_response *r)
{
    uint32_t *highest = user;
    *highest = u32_max(*highest, r->fetched.message.uid);
    return OK;
}

enum err imap_client_has_from(struct imap_client *c, uint32_t uid, bool *out, struct buf *why)
{
    uint32_t highest = 0;
    TRY(imap_client_resume(c, why));
    TRY(imap_client_run(c, "NOOP", NULL, NULL, NULL, NULL, why));
    const size_t why_bytes = why->len;
    const enum err e = imap_client_run(c, "UID FETCH", "*", "(UID)", highest_uid_take, &highest, why);
    if (e != ERR_UNAVAILABLE || c->link.dial == NULL) { /* some servers refuse it in an empty folder */
        TRY(e);
    }
    buf_truncate(why, why_bytes);
    *out = highest >= uid;
    return OK;
}
