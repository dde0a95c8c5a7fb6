#include "frontend/mail/submit_rcpt.h"

#include "frontend/backend/backend_caches.h"
#include "frontend/backend/recipient_fields.h"
#include "frontend/backend/resolve_pending.h"
#include "frontend/mail/forward_owner.h"
#include "frontend/mail/journals.h"
#include "frontend/mail/local_count.h"
#include "frontend/mail/screen/screen.h"
#include "frontend/mail/submit_srs.h"
#include "proto/base/scope.h"
#include "proto/mail/outcome.h"
#include "proto/mail/queue.h"
#include "proto/message/detail.h"
#include "proto/message/idn.h"
#include "proto/message/mail_address.h"
#include "proto/message/orcpt.h"

#define RESOLVE_ARENA_BYTES (1024 * 1024)

enum err submit_rcpt_remote(const char *address, struct arena *arena, struct submit_rcpt *out)
{
    char *spelled;
    if (!mail_address_valid(slice_str(address), MAIL_ADDRESS_REMOTE)) {
        return ERR_INVAL;
    }
    TRY(mail_address_to_ascii(arena, slice_str(address), &spelled));
    *out = (struct submit_rcpt){
        .address = spelled, .domain = (char *)(uintptr_t)mail_address_domain(spelled), .orcpt = ""};
    return OK;
}

enum err submit_rcpt_list(const char *name, const char *domain, struct arena *arena, struct submit_rcpt *out)
{
    const struct slice local = mail_address_split_str(name).local;
    struct submit_rcpt r = {.orcpt = "", .local = true, .list = true};
    struct slice ascii;
    TRY(idn_to_ascii(arena, slice_str(domain), &ascii));
    r.address = arena_printf(arena, "%.*s@%s", (int)local.n, name, domain);
    r.domain = arena_slice_str(arena, ascii);
    TRY_ALLOC(r.address);
    TRY_ALLOC(r.domain);
    *out = r;
    return OK;
}

enum err submit_target_is_own(struct backend *b, const char *sender, const char *domain, const Pb__ResolvedTarget *t,
                              bool *out)
{
    TRY(backend_same_customer(b, sender, domain, out));
    if (!*out) {
        return OK;
    }
    return backend_same_customer(b, sender, t->alias, out);
}

bool submit_rcpts_leave(const struct submit_rcpts *list)
{
    for (size_t i = 0; i < list->n; i++) {
        if (!list->all[i].local) {
            return true;
        }
    }
    return false;
}

enum err submit_rcpts_served(const struct submit_rcpts *list, struct arena *arena, uint64_t **out_served, size_t *out_n)
{
    size_t n_lists = 0;
    size_t n = 0;
    for (size_t i = 0; i < list->n; i++) {
        n_lists += list->all[i].list;
    }
    if (n_lists == 0) {
        return OK;
    }
    uint64_t *served = arena_calloc(arena, list->n, sizeof(*served));
    TRY_ALLOC(served);
    for (const struct submit_rcpt *r = list->all; r < list->all + list->n; r++) {
        if (!r->list) {
            served[n++] = r->local ? r->account : queue_member_of(r->address);
        }
    }
    *out_served = served;
    *out_n = n;
    return OK;
}

/* The account's name with a detail that an alias has passed on may be somebody else's address. */
static enum err address_is_accounts(struct backend *b, const char *address, const Pb__ResolvedTarget *t, bool *out)
{
    const Pb__ReadResolveResult *r = NULL;
    SCOPED_ARENA(arena, RESOLVE_ARENA_BYTES);
    enum err e = backend_resolve(b, slice_str(address), &arena, &r);
    if (e != ERR_INVAL) {
        TRY(e);
    }
    *out = e == OK && r->n_aliases == 0 && r->n_targets == 1 && r->targets[0]->account == t->account;
    return OK;
}

/* The relay resolves this address again. It keeps the spelling of the account's name. A detail that an alias has
 * passed on gets "+", since a user who is added meanwhile may well have a name with another delimiter. */
static enum err address_of_account(struct backend *b, const Pb__ResolvedTarget *t, struct arena *arena, char **out)
{
    const struct slice local = mail_address_split_str(t->name).local;
    bool has_detail = t->detail[0] != '\0';
    const bool by_alias = t->alias[0] != '\0';
    char *address = NULL;
    if (has_detail) {
        address = arena_printf(arena, "%.*s%c%s@%s", (int)local.n, t->name,
                               detail_delimiter_or_usual(by_alias ? 0 : t->delimiter), t->detail,
                               mail_address_domain(t->name));
    }
    if (address != NULL && by_alias) {
        TRY(address_is_accounts(b, address, t, &has_detail));
    }
    if (!has_detail) {
        address = arena_strdup(arena, t->name);
    }
    TRY_ALLOC(address);
    *out = address;
    return OK;
}

static enum err rcpt_of_account(struct backend *b, const Pb__ResolvedTarget *t, struct arena *arena,
                                struct submit_rcpt *out)
{
    struct slice ascii;
    char *address;
    TRY(idn_to_ascii(arena, slice_str(mail_address_domain(t->name)), &ascii));
    TRY(address_of_account(b, t, arena, &address));
    struct submit_rcpt r = {
        .address = address, .domain = arena_slice_str(arena, ascii), .orcpt = "", .local = true, .account = t->account};
    TRY_ALLOC(r.domain);
    *out = r;
    return OK;
}

static bool rcpts_have(const struct submit_rcpts *list, const struct submit_rcpt *r)
{
    for (const struct submit_rcpt *other = list->all; other < list->all + list->n; other++) {
        if (slice_ieq_str(slice_str(r->address), other->address) &&
            (!(r->caught || other->caught) || slice_ieq_str(slice_str(r->orcpt), other->orcpt))) {
            return true;
        }
    }
    return false;
}

static enum err rcpts_append(struct submit_rcpts *list, struct submit_rcpt r, const struct submit_address *to)
{
    if (rcpts_have(list, &r)) {
        return OK;
    }
    if (list->n == SUBMIT_RCPTS_MAX) {
        return ERR_LIMIT;
    }
    r.notify = to->notify;
    r.ret = to->ret;
    r.originator_is_sender = to->originator_is_sender;
    list->all[list->n++] = r;
    return OK;
}

static enum err rcpts_add_remote(struct submit_rcpts *list, const char *address, const struct submit_address *to,
                                 struct arena *arena)
{
    struct submit_rcpt r;
    if (!to->may_leave) {
        return ERR_PERM;
    }
    TRY(submit_rcpt_remote(address, arena, &r));
    return rcpts_append(list, r, to);
}

static enum err rcpts_add_target(struct submit_rcpts *list, struct backend *b, const Pb__ResolvedTarget *t,
                                 const struct submit_address *to, bool caught, struct arena *arena)
{
    struct submit_rcpt r;
    if (t->account == 0) {
        return rcpts_add_remote(list, t->remote_address, to, arena);
    }
    TRY(rcpt_of_account(b, t, arena, &r));
    r.caught = caught;
    if (!slice_ieq_str(slice_str(r.address), to->address)) { /* The relay takes X-Original-To from ORCPT. */
        TRY(orcpt_of_address(arena, to->address, &r.orcpt));
    }
    return rcpts_append(list, r, to);
}

static size_t count_local(const Pb__ReadResolveResult *r)
{
    size_t n = 0;
    for (size_t i = 0; i < r->n_targets; i++) {
        n += r->targets[i]->account != 0;
    }
    return n;
}

/* Where forwards cannot be followed, the accounts keep their mail. */
static bool follows_forwards(const Pb__ReadResolveResult *forwarded, const struct submit_address *to)
{
    return forwarded != NULL && forwarded->n_targets > 0 && !to->stays &&
           (to->may_leave || count_local(forwarded) == forwarded->n_targets);
}

/* The ORCPT of a forward's target says whose forward it is. A DSN shows it, so it names no member of another domain's
 * alias. named: the directory's answer without forwards. */
static enum err rcpt_set_forwarder(struct submit_rcpt *rcpt, const Pb__ResolvedTarget *t,
                                   const Pb__ReadResolveResult *named, const char *address, const char *originator,
                                   struct arena *arena)
{
    for (size_t i = 0; i < named->n_targets; i++) {
        const char *name = named->targets[i]->name;
        if (named->targets[i]->account == t->forwarder && mail_address_has_at(slice_str(originator)) &&
            strcmp(mail_address_domain(name), mail_address_domain(originator)) == 0) {
            address = name;
        }
    }
    return orcpt_of_address(arena, address, &rcpt->orcpt);
}

/* Automatic mail does not go to large lists. One outcome must have room for a parcel for each other target. */
static bool needs_expansion(struct backend *b, const Pb__ReadResolveResult *r, const struct submit_address *to)
{
    if (r->forwarded != NULL) {
        r = r->forwarded;
    }
    return (r->list || r->n_targets > OUTCOME_PARCELS_MAX) && !to->automatic && backend_has(b, FEATURE_LARGE_LISTS);
}

/* ERR_NOTFOUND: a redirect names a leaver. The mail must neither follow the forward nor end in a closed mailbox. */
static enum err rcpts_follow(const struct submit_address *to, struct arena *arena, const Pb__ReadResolveResult **io)
{
    const Pb__ReadResolveResult *forwarded = (*io)->forwarded;
    if (((*io)->personal || (forwarded != NULL && forwarded->personal)) && !to->automatic) {
        return ERR_NOTFOUND;
    }
    if (!follows_forwards(forwarded, to)) {
        return OK;
    }
    *io = forwarded;
    if (to->screen == NULL) {
        return OK;
    }
    return screen_forwards(to->screen, arena, io);
}

/* The first recipient that another customer has chosen costs the sender as much as an address at another server. */
static enum err rcpt_set_foreign(struct submit_rcpt *rcpt, struct backend *b, const Pb__ResolvedTarget *t,
                                 const char *originator, const char *domain, bool *io_counted)
{
    bool own = true;
    if (mail_address_has_at(slice_str(originator)) && backend_has(b, FEATURE_PASSED_ON)) {
        TRY(submit_target_is_own(b, originator, domain, t, &own));
    }
    if (!own) {
        rcpt->foreign_alias = t->alias;
        rcpt->uncounted = *io_counted;
        *io_counted = true;
    }
    return OK;
}

/* named: the directory's answer without forwards. */
static enum err rcpts_add_targets(struct submit_rcpts *list, struct backend *b, const Pb__ReadResolveResult *r,
                                  const Pb__ReadResolveResult *named, const struct submit_address *to,
                                  struct arena *arena)
{
    const bool only_local = to->automatic && !to->may_leave && count_local(r) > 0;
    const bool caught = recipient_fields_is_caught(named);
    struct local_count count = {.cfg = to->counts_local, .sender = to->originator, .domain = named->domain};
    for (size_t i = 0; i < r->n_targets; i++) {
        const Pb__ResolvedTarget *t = r->targets[i];
        const size_t next = list->n;
        if (!only_local || t->account != 0) {
            TRY(rcpts_add_target(list, b, t, to, caught, arena));
        }
        if (list->n > next && t->account != 0 && backend_has(b, FEATURE_PRIVATE_FORWARDS)) {
            list->all[next].owner = forward_owner_of_mailbox(r, t);
        }
        if (list->n == next) {
            continue;
        }
        if (t->account != 0 && count.cfg != NULL) {
            TRY(local_count_take(&count, t, &list->all[next].counted));
        }
        if (t->account != 0) {
            continue;
        }
        list->all[next].alias = t->alias;
        TRY(rcpt_set_foreign(&list->all[next], b, t, to->originator, named->domain, &count.paid));
        if (t->forwarder != 0) {
            TRY(rcpt_set_forwarder(&list->all[next], t, named, to->address, to->originator, arena));
            list->all[next].owner = submit_owner_of(t, backend_has(b, FEATURE_PRIVATE_FORWARDS));
        } else if (list->all[next].foreign_alias != NULL) { /* A DSN shows the ORCPT in place of the target. */
            TRY(orcpt_of_address(arena, to->address, &list->all[next].orcpt));
        }
    }
    return OK;
}

/* If `as_list` is true, the members' journals are left out, because a relay adds them when it expands the list. */
static enum err rcpts_add_journals(const struct submit_rcpts *list, const char *address, const Pb__ReadResolveResult *r,
                                   bool as_list)
{
    const struct journal_rcpt to = {.address = address};
    if (list->journals == NULL) {
        return OK;
    }
    if (as_list) {
        return journals_add_address(list->journals, to, r);
    }
    return journals_add_rcpt(list->journals, to, r);
}

static enum err rcpts_expand(struct submit_rcpts *list, struct backend *b, const struct submit_address *to,
                             struct arena *arena)
{
    const Pb__ReadResolveResult *r = NULL;
    const char *address = to->address;
    TRY(backend_resolve(b, slice_str(address), arena, &r));
    if (r->kind == PB__READ_RESOLVE_RESULT__KIND__NO_SUCH_USER) {
        TRY(backend_resolve_with(b, slice_str(address), RESOLVE_FRESH, arena, &r));
    }
    TRY(backend_resolved_for(b, to->originator, arena, &r));
    if (to->remote_only && r->kind != PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL) {
        return ERR_NOTFOUND;
    }
    if (to->automatic) {
        TRY(submit_srs_follow(b, SUBMIT_SRS_BOUNCE, arena, &address, &r));
    }
    bool relayed = r->n_targets == 1 && r->targets[0]->relayed && r->n_aliases == 0;
    if (r->kind == PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL || relayed) {
        TRY(rcpts_add_journals(list, to->address, r, false));
        return rcpts_add_remote(list, address, to, arena);
    }
    const Pb__ReadResolveResult *named = r;
    TRY(rcpts_follow(to, arena, &r));
    if (needs_expansion(b, named, to)) {
        struct submit_rcpt large;
        TRY(submit_rcpt_list(address, named->domain, arena, &large));
        TRY(rcpts_add_journals(list, to->address, named, true));
        return rcpts_append(list, large, to);
    }
    if (r->n_targets == 0) {
        return ERR_NOTFOUND;
    }
    struct submit_address followed = *to;
    followed.address = address;
    TRY(rcpts_add_journals(list, to->address, r, false));
    return rcpts_add_targets(list, b, r, named, &followed, arena);
}

enum err submit_rcpts_add(struct submit_rcpts *list, struct backend *b, const struct submit_address *to,
                          struct arena *arena)
{
    if (list->all == NULL) {
        list->all = arena_alloc(arena, SUBMIT_RCPTS_MAX * sizeof(*list->all));
    }
    TRY_ALLOC(list->all);
    struct submit_rcpts longer = *list;
    struct journals journals = {.cfg = NULL};
    if (list->journals != NULL) {
        journals = *list->journals;
        longer.journals = &journals;
    }
    enum err e = rcpts_expand(&longer, b, to, arena);
    if (e == ERR_INVAL || e == ERR_AUTH) {
        return ERR_NOTFOUND;
    }
    TRY(e);
    list->n = longer.n;
    if (list->journals != NULL) {
        *list->journals = journals;
    }
    return OK;
}
