#include "frontend/smtp/smtp_folder.h"

#include "frontend/smtp/smtp_envelope_internal.h"
#include "proto/base/scope.h"
#include "proto/message/message.h"
#include "proto/rpc/flags.h"

#define PAGE_BYTES_MAX (4 * 1024 * 1024)
#define MAPPED_BYTES_MAX (64 * 1024)
#define JUNK_NAME_BYTES_FREE 16 /* the log entry has room for such a name with each recipient */

struct search {
    struct backend *backend;
    const Pb__ResolvedTarget *target;
    struct buf wanted; /* the name without regard to case */
    struct buf mapped; /* likewise, of the folder that is looked at */
    uint32_t use;      /* or the SPECIAL_USE_* that is wanted */
    enum err (*look_at)(struct search *s, const Pb__MailboxInfo *m);
    struct arena *arena;
    char *found;
    unsigned n;
};

static void search_fini(struct search *s)
{
    buf_fini(&s->wanted);
    buf_fini(&s->mapped);
}

static enum err folder_ask(const struct search *s, Pb__ReadMailboxes *req, struct arena *arena,
                           struct backend_reply *out)
{
    req->account = s->target->account;
    struct backend_request call = {.shard = {s->target->shard},
                                   .account = {s->target->account},
                                   .method = METHOD_MAILBOXES,
                                   .message = &req->base};
    return backend_call(s->backend, &call, arena, out);
}

static bool takes_mail(const Pb__MailboxInfo *m)
{
    return !m->noselect && !m->nonexistent;
}

/* The folder that has the name itself. */
static enum err find_exact(struct search *s)
{
    Pb__ReadMailboxes req = PB__READ_MAILBOXES__INIT;
    SCOPED_REPLY(reply);
    SCOPED_ARENA(arena, PAGE_BYTES_MAX);
    req.name = s->target->detail;
    TRY(folder_ask(s, &req, &arena, &reply));
    const Pb__ReadMailboxesResult *r = (const Pb__ReadMailboxesResult *)reply.message;
    if (r->n_mailboxes == 0 || !takes_mail(r->mailboxes[0])) {
        return ERR_NOTFOUND;
    }
    s->found = arena_strdup(s->arena, r->mailboxes[0]->name);
    if (s->found == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static enum err take_folder(struct search *s, const char *name)
{
    s->n++;
    s->found = arena_strdup(s->arena, name);
    if (s->found == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static enum err look_at_use(struct search *s, const Pb__MailboxInfo *m)
{
    if (s->n > 0 || !takes_mail(m) || m->special_use != s->use) {
        return OK;
    }
    return take_folder(s, m->name);
}

static enum err look_at_name(struct search *s, const Pb__MailboxInfo *m)
{
    buf_reset(&s->mapped);
    TRY(msg_casemap(slice_str(m->name), &s->mapped));
    if (!takes_mail(m) || !slice_eq(buf_slice(&s->mapped), buf_slice(&s->wanted))) {
        return OK;
    }
    return take_folder(s, m->name);
}

static enum err look_at_page(struct search *s, uint32_t *io_from)
{
    Pb__ReadMailboxes req = PB__READ_MAILBOXES__INIT;
    SCOPED_REPLY(reply);
    SCOPED_ARENA(arena, PAGE_BYTES_MAX);
    req.from = *io_from;
    TRY(folder_ask(s, &req, &arena, &reply));
    const Pb__ReadMailboxesResult *r = (const Pb__ReadMailboxesResult *)reply.message;
    for (size_t i = 0; i < r->n_mailboxes; i++) {
        TRY(s->look_at(s, r->mailboxes[i]));
    }
    *io_from = r->next > *io_from ? r->next : 0;
    return OK;
}

static enum err look_at_all(struct search *s)
{
    uint32_t from = 0;
    do {
        TRY(look_at_page(s, &from));
    } while (from != 0);
    return OK;
}

static enum err find_similar(struct search *s)
{
    TRY(msg_casemap(slice_str(s->target->detail), &s->wanted));
    TRY(look_at_all(s));
    if (s->n != 1) {
        return ERR_NOTFOUND;
    }
    return OK;
}

char *smtp_folder_find(struct backend *b, const Pb__ResolvedTarget *t, struct arena *arena)
{
    SCOPED(search_fini) struct search s = {.backend = b, .target = t, .look_at = look_at_name, .arena = arena};
    buf_init(&s.wanted, MAPPED_BYTES_MAX);
    buf_init(&s.mapped, MAPPED_BYTES_MAX);
    enum err e = find_exact(&s);
    if (e == ERR_NOTFOUND) {
        e = find_similar(&s);
    }
    if (e == OK) {
        return s.found;
    }
    bool none = e == ERR_NOTFOUND || e == ERR_INVAL; /* ERR_INVAL: no folder can have such a name */
    return arena_strdup(arena, none ? "" : t->detail);
}

/* The folder that is marked for the search's use, else the one with the usual name. */
static enum err find_by_use(struct search *s, const char *usual)
{
    s->look_at = look_at_use;
    TRY(look_at_all(s));
    if (s->n == 0) {
        return take_folder(s, usual);
    }
    return OK;
}

enum err smtp_folder_find_sent(struct backend *b, const struct account_ref *a, struct arena *arena, char **out)
{
    Pb__ResolvedTarget owner = {.account = a->id.v, .shard = a->shard.v};
    struct search s = {.backend = b, .target = &owner, .use = SPECIAL_USE_SENT, .arena = arena};
    TRY(find_by_use(&s, "Sent"));
    *out = s.found;
    return OK;
}

enum err smtp_folder_set_junk(struct backend *b, struct smtp_envelope *e, struct smtp_target *t)
{
    Pb__ResolvedTarget owner = {.account = t->account.v, .shard = t->shard.v};
    struct search s = {.backend = b, .target = &owner, .use = SPECIAL_USE_JUNK, .arena = e->arena};
    enum err err = find_by_use(&s, "Junk");
    if (err == ERR_NOTFOUND) { /* the account is gone, as the delivery will find */
        return OK;
    }
    TRY(err);
    if (strlen(s.found) > JUNK_NAME_BYTES_FREE && smtp_envelope_charge(e, strlen(s.found)) != OK) {
        TRY(take_folder(&s, "Junk"));
    }
    t->mailbox = s.found;
    return OK;
}
