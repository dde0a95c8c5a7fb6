#include "frontend/imap/notify/imap_notify.h"

#include "proto/base/mem.h"
#include "proto/base/metrics.h"

#define UNSENT_BYTES_MAX ((size_t)16 * 1024)
#define POSTPONE_MS 50

extern const struct imap_fetch_item imap_fetch_modseq;

METRIC_COUNTER(
    metric_overflows, "pillarbox_imap_notify_overflows_total",
    "Number of IMAP sessions whose NOTIFY was ended because the session could not keep up with the changes.");

static void notify_timer_fired(struct loop *l, struct loop_timer *t)
{
    (void)l;
    conn_notify(LIST_ENTRY(t, struct imap_notify, timer)->conn);
}

void imap_notify_wake_in(struct imap_session *s, uint64_t ms)
{
    struct loop *l = conn_loop(s->conn);
    struct loop_timer *t = &s->notify->timer;
    if (!t->armed || t->at_ms > loop_mono_ms(l) + ms) {
        loop_timer_arm(l, t, ms);
    }
}

enum err imap_notify_open(struct imap_session *s)
{
    if (s->notify != NULL) {
        return OK;
    }
    struct imap_notify *n = mem_zalloc(sizeof(*n));
    TRY_ALLOC(n);
    n->conn = conn_handle_ref(s->conn);
    if (n->conn == NULL) {
        mem_free(n);
        return ERR_NOMEM;
    }
    loop_timer_init(&n->timer, notify_timer_fired);
    s->notify = n;
    return OK;
}

static void notify_take(struct imap_session *s, const struct imap_notify_spec *spec, uint8_t *text)
{
    struct imap_notify *n = s->notify;
    mem_free(n->text);
    n->text = text;
    n->text_bytes = spec->text.n;
    n->enabled = s->enabled;
    n->delayed = spec->delayed;
    n->fetches = spec->fetch != NULL;
    s->counts_muted = (spec->selected & IMAP_NOTIFY_NEW) == 0;
    s->flags_muted = (spec->selected & IMAP_NOTIFY_FLAGS) == 0;
}

static void notify_none(struct imap_session *s)
{
    static const struct imap_notify_spec none;
    notify_take(s, &none, NULL);
    while (s->notify->sources != NULL) {
        imap_notify_unwatch(&s->notify->sources);
    }
    loop_timer_cancel(conn_loop(s->conn), &s->notify->timer);
}

void imap_notify_free(struct imap_session *s)
{
    if (s->notify == NULL) {
        return;
    }
    notify_none(s);
    conn_handle_unref(s->notify->conn);
    mem_free(s->notify);
    s->notify = NULL;
    s->counts_muted = false;
    s->flags_muted = false;
}

void imap_notify_overflow(struct imap_session *s, const char *text)
{
    const struct imap_reply untagged = {.code = "NOTIFICATIONOVERFLOW", .text = text};
    imap_write_reply(s, slice_make(NULL, 0), NULL, &untagged);
    metric_inc(&metric_overflows);
    notify_none(s);
}

enum err imap_notify_keep(struct imap_session *s, const struct imap_notify_spec *spec)
{
    if (spec->events == 0) {
        notify_none(s);
        return OK;
    }
    uint8_t *text = mem_alloc(spec->text.n);
    TRY_ALLOC(text);
    memcpy(text, spec->text.p, spec->text.n);
    notify_take(s, spec, text);
    return OK;
}

enum err imap_notify_recall(const struct imap_session *s, struct arena *arena, struct imap_notify_spec *out)
{
    struct imap_cursor c;
    imap_cursor_init(&c, slice_make(s->notify->text, s->notify->text_bytes), arena, &s->cfg->limits);
    c.enabled = s->notify->enabled;
    c.shared_prefix = imap_escaped_prefix(s);
    if (!imap_parse_notify(&c, out)) {
        return ERR_NOMEM; /* the text was right before */
    }
    const bool adds_modseq = out->fetch != NULL && imap_enabled(s, IMAP_ENABLED_CONDSTORE); /* RFC 7162, 3.2.4 */
    if (adds_modseq && !imap_fetch_add(&c, out->fetch, &imap_fetch_modseq)) {
        return ERR_NOMEM;
    }
    return OK;
}

/* The link to the account's source, or the one at the end of the list. */
static struct imap_notify_source **source_link(struct imap_notify *n, struct account_id account)
{
    struct imap_notify_source **link = &n->sources;
    while (*link != NULL && (*link)->account.id.v != account.v) {
        link = &(*link)->next;
    }
    return link;
}

enum err imap_notify_watch(struct imap_session *s, const struct account_ref *account)
{
    struct imap_notify_source **link = source_link(s->notify, account->id);
    if (*link != NULL) {
        return OK;
    }
    struct imap_notify_source *source = mem_zalloc(sizeof(*source));
    TRY_ALLOC(source);
    enum err e = backend_watch_add(s->cfg->backend, account, s->conn, &source->watch);
    if (e != OK) {
        mem_free(source);
        return e;
    }
    pb__folder_position__init(&source->position);
    source->account = *account;
    source->due = true;
    *link = source;
    return OK;
}

void imap_notify_unwatch(struct imap_notify_source **link)
{
    struct imap_notify_source *source = *link;
    *link = source->next;
    backend_watch_remove(source->watch);
    mem_free(source);
}

bool imap_notify_expunges_at_once(const struct imap_session *s)
{
    return s->notify != NULL && !s->notify->delayed;
}

void imap_notify_unselect(struct imap_session *s)
{
    if (s->notify == NULL) {
        return;
    }
    struct imap_notify_source *source = *source_link(s->notify, imap_selected_account(s)->id);
    if (source == NULL) {
        return;
    }
    uint64_t known = imap_view_known_modseq(s->view);
    if (source->skipped_modseq > known) {
        if (source->left_mailbox != 0) {
            source->position.modseq = 0; /* a request names only one: all mailboxes are reported instead */
        }
        source->left_mailbox = s->view->mailbox.v;
        source->left_modseq = known;
        source->position.mailbox = 0;
        source->due = true;
        conn_notify(s->notify->conn);
    }
    source->skipped_modseq = 0;
}

bool imap_notify_postpone(struct imap_session *s)
{
    if (s->notify == NULL || s->notify->text == NULL || conn_unsent(s->conn) < UNSENT_BYTES_MAX) {
        return false;
    }
    if (conn_stalled(s->conn)) {
        imap_notify_overflow(s, "Notifications were not read");
    } else {
        imap_notify_wake_in(s, POSTPONE_MS);
    }
    return true;
}
