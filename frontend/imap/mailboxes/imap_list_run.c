#include "frontend/imap/mailboxes/imap_list_run.h"

#include "frontend/backend/shares.h"
#include "frontend/imap/mailboxes/imap_list_ranges.h"
#include "frontend/imap/mailboxes/imap_list_shared.h"
#include "frontend/imap/mailboxes/imap_quota.h"
#include "frontend/net/fiber.h"
#include "proto/base/folder_list.h"
#include "proto/base/scope.h"

#define OWNERS_AT_ONCE 8 /* a page of each is in memory */

struct list_run {
    struct imap_session *session;
    struct imap_list_answer answer;
    struct imap_list_shared shared;
    struct account_ref *owners;
    size_t n_owners;
    struct fiber *waiter; /* for the readers, while it is parked */
    unsigned readers;
};

static void list_run_fini(struct list_run *run)
{
    imap_list_shared_fini(&run->shared);
}

/* --- the pages of one account --- */

struct pages {
    struct list_run *run;
    struct account_ref *account;
    Pb__ReadMailboxes req; /* for the next page */
    struct arena ranges;   /* of the request */
    struct arena arena;
    Pb__ReadMailboxesResult *page; /* the last one, in the arena */
    enum err err;                  /* of a reader */
};

static void pages_init(struct pages *p, struct list_run *run, struct account_ref *account)
{
    *p = (struct pages){.run = run, .account = account, .req = PB__READ_MAILBOXES__INIT};
    p->req.account = account->id.v;
    arena_init(&p->ranges, IMAP_LIST_BYTES_MAX);
    arena_init(&p->arena, IMAP_LIST_BYTES_MAX);
}

static void pages_fini(struct pages *p)
{
    arena_fini(&p->ranges);
    arena_fini(&p->arena);
}

static bool pages_go_on(const struct pages *p)
{
    return (p->page == NULL || p->page->next != 0) && p->run->session->out.err == OK;
}

/* Earlier pages stay in the arena only with `keep`. */
static enum err page_read(struct pages *p, bool keep)
{
    struct imap_session *s = p->run->session;
    SCOPED_REPLY(reply);
    SCOPED_BUF(after, IMAP_ARENA_BYTES_MAX);
    if (p->page != NULL) {
        TRY(buf_append(&after, p->page->last.data, p->page->last.len));
        p->req.after = (ProtobufCBinaryData){.len = after.len, .data = (uint8_t *)(uintptr_t)buf_slice(&after).p};
        p->req.from = p->page->next;
    }
    if (!keep) {
        arena_reset(&p->arena);
    }
    TRY(imap_call(s, p->account, rpc_mailboxes(&p->req, RPC_MUTABLE(&p->page)), &p->arena, &reply));
    if (p->page->next != 0 && p->page->next <= p->req.from) {
        return ERR_HERE(ERR_CORRUPT); /* it would never end */
    }
    return imap_quota_measure_deleted(s, p->account, &p->run->answer.list->status, p->page->mailboxes,
                                      p->page->n_mailboxes);
}

/* --- the session's own account --- */

/* `whole`: the page has all of the account's folders, or says how many they are, so it shows whether INBOX is the only
 * one. */
static enum err own_page_prefix(struct pages *p, bool whole)
{
    size_t existing = 0;
    for (size_t i = 0; i < p->page->n_mailboxes; i++) {
        existing += !p->page->mailboxes[i]->nonexistent;
    }
    for (size_t i = 0; i < p->page->n_mailboxes; i++) {
        Pb__MailboxInfo *m = p->page->mailboxes[i];
        TRY(imap_client_entry(p->run->session, p->account, m, &p->arena));
        m->has_children = m->has_children && (!whole || existing > 1 || p->page->folders > 1);
    }
    return OK;
}

/* The first page says whether the account has pointers to owners. */
static enum err own_page_read(struct pages *p, bool keep)
{
    struct list_run *run = p->run;
    struct imap_session *s = run->session;
    bool first = p->page == NULL;
    TRY(page_read(p, keep));
    if (s->account.names.inbox_prefix) {
        TRY(own_page_prefix(p, first && p->req.after.len == 0 && p->page->next == 0));
    }
    if (first && imap_list_may_match(run->answer.list, run->shared.prefix, IMAP_LIST_SUBTREE)) {
        TRY(shares_owners(s->cfg->backend, &s->account, p->page->has_pointers, &s->arena, &run->owners,
                          &run->n_owners));
    }
    if (run->n_owners == 0) {
        return OK;
    }
    return imap_list_shared_hold(&run->shared, p->page->mailboxes, &p->page->n_mailboxes);
}

/* Answers page by page, so that no list is too long for the memory of a session. */
static enum err own_by_pages(struct pages *p)
{
    while (pages_go_on(p)) {
        TRY(own_page_read(p, false));
        TRY(imap_list_format(&p->run->answer, p->page->mailboxes, p->page->n_mailboxes, &p->arena));
    }
    return OK;
}

static enum err own_at_once(struct pages *p)
{
    SCOPED_BUF(all, IMAP_LIST_BYTES_MAX); /* an array of pointers into the arena */
    while (pages_go_on(p)) {
        TRY(own_page_read(p, true));
        TRY(buf_append(&all, p->page->mailboxes, p->page->n_mailboxes * sizeof(Pb__MailboxInfo *)));
    }
    Pb__MailboxInfo **list = (Pb__MailboxInfo **)(uintptr_t)buf_slice(&all).p;
    return imap_list_format(&p->run->answer, list, all.len / sizeof(*list), &p->arena);
}

static enum err own_list(struct list_run *run)
{
    const struct imap_list *l = run->answer.list;
    uint8_t beginning = imap_list_needs_whole(l) ? FOLDER_LIST_UNSUBSCRIBED_FIRST : FOLDER_LIST_SUBSCRIBED;
    SCOPED(pages_fini) struct pages p;
    pages_init(&p, run, &run->session->account);
    TRY(imap_list_ranges_own(&run->answer, p.account->names, run->shared.prefix, &p.ranges, &p.req));
    /* In such a list a selected name keeps its place while folders come and go. */
    if ((l->lsub || l->select_subscribed) && backend_has(run->session->cfg->backend, FEATURE_FOLDERS)) {
        p.req.after = (ProtobufCBinaryData){.len = 1, .data = &beginning};
    }
    if (imap_list_needs_whole(l)) {
        return own_at_once(&p);
    }
    return own_by_pages(&p);
}

/* --- the owners --- */

static enum err first_page_read(struct pages *p)
{
    const char *root = imap_client_name(p->run->session, p->account, "", &p->ranges);
    if (root == NULL) {
        return ERR_LIMIT;
    }
    TRY(imap_list_ranges_shared(&p->run->answer, root, &p->ranges, &p->req));
    return page_read(p, false);
}

static void reader_main(void *arg)
{
    struct pages *p = arg;
    p->err = first_page_read(p);
    if (--p->run->readers == 0 && p->run->waiter != NULL) {
        fiber_wake(p->run->waiter);
    }
}

/* Each owner's shard is asked on a fiber of its own, as far as the loop has some. */
static void first_pages_read(struct list_run *run, struct pages *owners, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        run->readers++;
        if (i + 1 == n || fiber_spawn(fiber_loop(), reader_main, &owners[i]) != OK) {
            reader_main(&owners[i]);
        }
    }
    run->waiter = fiber_self();
    while (run->readers > 0) {
        fiber_park();
    }
    run->waiter = NULL;
}

/* ERR_NOTFOUND from an owner means that it shares nothing with this user, or has been removed. */
static enum err owner_list(struct pages *p)
{
    struct imap_list_shared *shared = &p->run->shared;
    while (p->err == OK) {
        TRY(imap_list_shared_page(shared, p->account->name, p->page->mailboxes, p->page->n_mailboxes, &p->arena));
        if (!pages_go_on(p) || !imap_list_shared_wants(shared, p->account->name)) {
            return OK;
        }
        p->err = page_read(p, false);
    }
    if (p->err == ERR_NOTFOUND) {
        shares_prune(p->run->session->cfg->backend, p->account, &p->arena);
        return OK;
    }
    return ERR_RECEIVED(p->err);
}

/* Lists the next owners that the patterns can reach. */
static enum err owners_list(struct list_run *run, size_t *io_next)
{
    struct pages owners[OWNERS_AT_ONCE];
    size_t n = 0;
    enum err e = OK;
    for (; *io_next < run->n_owners && n < OWNERS_AT_ONCE; ++*io_next) {
        if (imap_list_shared_wants(&run->shared, run->owners[*io_next].name)) {
            pages_init(&owners[n++], run, &run->owners[*io_next]);
        }
        fiber_yield();
    }
    first_pages_read(run, owners, n);
    for (size_t i = 0; i < n; i++) {
        if (e == OK && imap_list_shared_wants(&run->shared, owners[i].account->name)) {
            e = owner_list(&owners[i]);
        }
        pages_fini(&owners[i]);
    }
    return e;
}

/* An empty pattern asks for the separator, and for the root of the reference (RFC 3501, 6.3.8). */
static void out_root(struct imap_session *s, const struct imap_list *l)
{
    const char *root = imap_personal_prefix(s);
    if (!slice_istarts_with(slice_str(l->reference), root)) {
        root = "";
    }
    imap_out_str(&s->out, l->lsub ? "* LSUB" : "* LIST");
    imap_out_str(&s->out, " (\\Noselect");
    imap_out_listed(&s->out, root);
    imap_out_str(&s->out, "\r\n");
}

enum err imap_list_run(struct imap_session *s, const struct imap_list *l)
{
    if (!l->extended && l->patterns[0][0] == '\0') {
        out_root(s, l);
        return OK;
    }
    if (l->return_myrights && !backend_has(s->cfg->backend, FEATURE_SHARES)) {
        return ERR_UNSUPPORTED;
    }
    SCOPED(list_run_fini) struct list_run run = {.session = s, .answer = imap_list_answer_make(l, &s->out)};
    imap_list_shared_init(&run.shared, &run.answer, s->cfg->shared_prefix);
    TRY(own_list(&run));
    if (run.n_owners == 0) {
        return OK;
    }
    for (size_t next = 0; next < run.n_owners && s->out.err == OK;) {
        TRY(owners_list(&run, &next));
    }
    return imap_list_shared_end(&run.shared);
}
