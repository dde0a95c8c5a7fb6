#include "frontend/smtp/checks/smtp_sender.h"

#include "frontend/backend/resolve_pending.h"
#include "proto/message/author.h"
#include "proto/message/mail_address.h"
#include "proto/message/message.h"
#include "frontend/smtp/checks/smtp_lookup.h"

_Static_assert(SMTP_HEAD_AUTHORS_BYTES_MAX >= IDENTITY_AUTHORS_BYTES_MAX, "fields that were cut are refused");

/* identity_confirm where the answer can refuse the message, else identity_find. */
typedef enum err find_fn(struct backend *b, const struct account_ref *a, const char *address, enum identity *out);

static enum err is_own(struct smtp_session *s, find_fn *find, const char *address, bool *out)
{
    enum identity identity;
    TRY(find(s->cfg->backend, &s->account, address, &identity));
    *out = identity != IDENTITY_NONE;
    return OK;
}

struct smtp_status smtp_sender_check(struct smtp_session *s, const struct smtp_path *from)
{
    static const struct smtp_status good = {250, "2.1.0", ""};
    static const struct smtp_status foreign = {553, "5.7.1", "this sender address is not yours"};
    bool own = false;
    if (from->null) {
        return good;
    }
    enum err e = is_own(s, identity_confirm, from->lookup, &own);
    if (e != OK) {
        return smtp_status_of(e, false);
    }
    if (own) {
        return good;
    }
    return foreign;
}

/* --- the author --- */

/* Whether the fields name one address in all, and that is the session's. */
static enum err names_self(struct smtp_session *s, find_fn *find, struct slice fields, bool *out)
{
    struct msg_authors a = {.fields = fields};
    *out = false;
    if (msg_authors_next(&a) != OK) {
        return OK;
    }
    TRY(is_own(s, find, a.address, out));
    *out = *out && msg_authors_next(&a) == ERR_NOTFOUND;
    return OK;
}

/* The first Resent-From field is the newest (RFC 5322, 3.6.6). */
static enum err is_resent_by_self(struct smtp_session *s, find_fn *find, struct slice fields, bool *out)
{
    struct slice name, value;
    struct slice newest = slice_str("");
    (void)msg_header_next(&fields, &name, &value, &newest);
    return names_self(s, find, newest, out);
}

/* A contact form puts its visitor into From, and writes to its owner. */
static bool stays_in_own_domain(const struct smtp_session *s)
{
    const struct smtp_envelope *e = &s->envelope;
    bool stays = e->n_remotes == 0;
    for (uint32_t i = 0; i < e->n_targets; i++) {
        stays = stays && strcmp(mail_address_domain(e->targets[i].name), mail_address_domain(s->account.name)) == 0;
    }
    return stays;
}

/* Mail of another customer may be passed on as outside mail may, if the user says so. ERR_PERM: it may not. */
static enum err check_passed_on(struct smtp_session *s, const struct smtp_head_people *people)
{
    const char *reverse_path = s->envelope.reverse_path;
    const char *spf_domain = reverse_path[0] == '\0' ? s->cfg->hostname : mail_address_domain(reverse_path);
    bool sent, resent, other;
    TRY(names_self(s, identity_confirm, people->sender, &sent));
    TRY(is_resent_by_self(s, identity_confirm, people->resent_from, &resent));
    if (!sent && !resent && !stays_in_own_domain(s)) {
        return ERR_PERM;
    }
    TRY(identity_is_other_customer(s->cfg->backend, &s->account, people->from, spf_domain, &other));
    if (!other) {
        return ERR_PERM;
    }
    return OK;
}

/* An author in a pending domain is foreign to other customers. A message without From gets the login as its author. */
static enum err check_pending(struct smtp_session *s, const struct smtp_head_people *people,
                              struct identity_authors *io)
{
    if (people->from.n == 0) {
        TRY(identity_note_pending(s->cfg->backend, &s->account, s->account.name, &io->pending));
    }
    for (uint32_t i = 0; io->pending && !io->foreign && i < s->envelope.n_targets; i++) {
        bool same;
        TRY(backend_same_customer(s->cfg->backend, s->account.name, s->envelope.targets[i].name, &same));
        io->foreign = !same;
    }
    return OK;
}

struct smtp_status smtp_sender_check_authors(struct smtp_session *s, const struct smtp_head_people *people,
                                             struct identity_authors *out)
{
    *out = (struct identity_authors){.foreign = true};
    enum err e = identity_check_authors(s->cfg->backend, &s->account, people->from, &s->arena, out);
    if (e == OK) {
        e = check_pending(s, people, out);
    } else if (e == ERR_PERM) {
        e = check_passed_on(s, people);
    }
    if (e == ERR_PERM) {
        return (struct smtp_status){550, "5.7.1", "an address in the From field is not yours"};
    }
    if (e == ERR_INVAL) {
        return (struct smtp_status){550, "5.6.0", "the From field cannot be read: write it as Name <user@domain>"};
    }
    if (e == ERR_LIMIT) {
        return (struct smtp_status){550, "5.6.0", "the From field is too long or has too many addresses"};
    }
    return smtp_status_of(e, false);
}

/* --- the field that says who sent it --- */

static enum err field_write(const char *name, const char *user, struct buf *out)
{
    struct mail_address parts = mail_address_split_str(user);
    TRY(buf_printf(out, "%s: <", name));
    TRY(mail_address_write(parts.local, parts.domain, MAIL_QUOTE_RFC, out));
    return buf_append_str(out, ">\r\n");
}

/* A resent message keeps its fields, which its signature may cover, unless its Sender names another user of ours. */
static enum err says_it_is_resent(struct smtp_session *s, const struct smtp_head_people *people, bool *out)
{
    struct identity_authors senders;
    TRY(is_resent_by_self(s, identity_find, people->resent_from, out));
    if (!*out) {
        return OK;
    }
    enum err e = identity_check_authors(s->cfg->backend, &s->account, people->sender, &s->arena, &senders);
    *out = e == OK;
    return e == ERR_PERM || e == ERR_INVAL || e == ERR_LIMIT ? OK : e;
}

enum err smtp_sender_field(void *session, const struct smtp_head_people *people, struct buf *out)
{
    struct smtp_session *s = session;
    bool said;
    /* Other servers refuse mail without an author, and DKIM needs one. */
    if (people->from.n == 0 && s->envelope.n_remotes > 0) {
        return field_write("From", s->account.name, out);
    }
    TRY(names_self(s, identity_find, people->from, &said));
    if (!said) {
        TRY(names_self(s, identity_find, people->sender, &said));
    }
    if (!said) {
        TRY(says_it_is_resent(s, people, &said));
    }
    if (said) {
        return OK;
    }
    return field_write("Sender", s->account.name, out);
}
