#include "frontend/smtp/checks/smtp_journal.h"

#include "frontend/backend/resolve_pending.h"
#include "frontend/mail/identity.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/message/author.h"

#define JOURNAL_LOOKUP_ARENA_BYTES (1024 * 1024)

/* Adds the growth of the journal copies to the size of the log entry. ERR_LIMIT: the entry would be too large. */
static enum err journal_charge(struct smtp_envelope *e, size_t bytes_before)
{
    e->bytes += e->journals.bytes - bytes_before;
    if (e->journals.bytes > bytes_before && e->bytes > SMTP_TARGET_BYTES_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

enum err smtp_journal_begin(struct smtp_session *s)
{
    struct smtp_envelope *e = &s->envelope;
    const Pb__ReadResolveResult *login;
    SCOPED_ARENA(arena, JOURNAL_LOOKUP_ARENA_BYTES);
    e->journals = (struct journals){.cfg = &s->cfg->submit,
                                    .arena = e->arena,
                                    .reverse_path = e->reverse_path,
                                    .copies_max = JOURNAL_COPIES_MAX,
                                    .signs = s->role == SMTP_ROLE_SUBMISSION};
    if (!s->authenticated || !backend_has(s->cfg->backend, FEATURE_JOURNAL)) {
        return OK;
    }
    TRY(backend_resolve(s->cfg->backend, slice_str(s->account.name), &arena, &login));
    if (login->n_targets == 1 &&
        login->targets[0]->account == s->account.id.v) { /* After a rename, another user may have the name. */
        TRY(journals_add_sender(&e->journals, login));
    }
    return journal_charge(e, 0);
}

static enum err rcpt_journals_add(struct smtp_envelope *e, struct journal_rcpt rcpt, bool is_srs, bool as_list,
                                  const Pb__ReadResolveResult *to)
{
    const size_t bytes_before = e->journals.bytes;
    if (is_srs) { /* The recipient behind an SRS address is known only once the header has arrived. */
        TRY(journals_add_sent_to(&e->journals, rcpt));
    } else if (as_list) {
        TRY(journals_add_address(&e->journals, rcpt, to));
    } else {
        TRY(journals_add_rcpt(&e->journals, rcpt, to));
    }
    return journal_charge(e, bytes_before);
}

enum err smtp_journal_add_rcpt(struct smtp_envelope *e, const char *address, const char *srs_sender,
                               const char *list_name, const struct smtp_rcpt_options *options,
                               const Pb__ReadResolveResult *to)
{
    const struct journals before = e->journals;
    const size_t bytes_before = e->bytes;
    const struct journal_rcpt rcpt = {.address = address, .number = e->n_rcpts};
    enum err err = rcpt_journals_add(e, rcpt, srs_sender != NULL, list_name != NULL, to);
    if (err == OK) {
        err = smtp_envelope_add_list(e, address, list_name, options, to);
    }
    if (err != OK) {
        e->journals = before;
        e->bytes = bytes_before;
    }
    return err;
}

/* The SRS address may be in another customer's domain, so it is not listed. */
enum err smtp_journal_add_returned(struct smtp_envelope *e, uint32_t rcpt, const Pb__ReadResolveResult *to)
{
    const size_t bytes_before = e->journals.bytes;
    TRY(journals_add_users(&e->journals, (struct journal_rcpt){.address = "", .number = rcpt}, "", to));
    return journal_charge(e, bytes_before);
}

/* Another customer's journal must not learn the recipients, even if the operator has granted its address. */
static enum err author_journals_add(struct smtp_session *s, const char *address)
{
    const Pb__ReadResolveResult *author;
    enum identity identity;
    bool same_customer;
    SCOPED_ARENA(arena, JOURNAL_LOOKUP_ARENA_BYTES);
    const enum err e = backend_resolve(s->cfg->backend, slice_str(address), &arena, &author);
    if (e == ERR_INVAL || e == ERR_NOTFOUND || (e == OK && !journals_cover_sender(author))) {
        return OK;
    }
    TRY(e);
    TRY(identity_find(s->cfg->backend, &s->account, address, &identity));
    TRY(backend_same_customer(s->cfg->backend, s->account.name, address, &same_customer));
    if (identity == IDENTITY_NONE || !same_customer) {
        return OK;
    }
    Pb__ReadResolveResult own = *author;
    if (own.n_targets == 1 && own.targets[0]->account != 0) { /* An alias may lead to another customer's user. */
        TRY(backend_same_customer(s->cfg->backend, s->account.name, own.targets[0]->name, &same_customer));
        own.n_targets = (size_t)same_customer;
    }
    return journals_add_sender(&s->envelope.journals, &own);
}

enum err smtp_journal_add_authors(struct smtp_session *s, struct slice from)
{
    struct smtp_envelope *e = &s->envelope;
    struct msg_authors authors = {.fields = from};
    const size_t bytes_before = e->journals.bytes;
    if (!backend_has(s->cfg->backend, FEATURE_JOURNAL)) {
        return OK;
    }
    for (unsigned n = 0; n < IDENTITY_AUTHORS_MAX && msg_authors_next(&authors) == OK; n++) {
        TRY(author_journals_add(s, authors.address));
    }
    for (uint32_t i = 0; i < e->n_rcpts && e->journals.n_copies > 0; i++) {
        TRY(journals_add_sent_to(&e->journals, (struct journal_rcpt){.address = e->rcpts[i].address, .number = i}));
    }
    return journal_charge(e, bytes_before);
}
