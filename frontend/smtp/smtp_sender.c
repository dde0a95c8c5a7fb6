#include "frontend/smtp/smtp_sender.h"

#include "frontend/session/identity.h"
#include "proto/message/author.h"
#include "frontend/smtp/smtp_head.h"
#include "frontend/smtp/smtp_lookup.h"

_Static_assert(SMTP_HEAD_AUTHORS_BYTES_MAX >= IDENTITY_AUTHORS_BYTES_MAX, "fields that were cut are refused");

static enum err is_own(struct smtp_session *s, const char *address, bool *out)
{
    enum identity identity;
    TRY(identity_find(s->cfg->backend, &s->account, address, &identity));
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
    enum err e = is_own(s, from->lookup, &own);
    if (e != OK) {
        return smtp_status_of(e, false);
    }
    if (own) {
        return good;
    }
    return foreign;
}

/* --- the author --- */

struct smtp_status smtp_sender_check_authors(struct smtp_session *s, struct slice from, const char **out_domain)
{
    *out_domain = NULL;
    enum err e = identity_check_authors(s->cfg->backend, &s->account, from, &s->arena, out_domain);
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

/* Whether the fields name one address in all, and that is the session's. */
static enum err names_self(struct smtp_session *s, struct slice fields, bool *out)
{
    struct msg_authors a = {.fields = fields};
    *out = false;
    if (msg_authors_next(&a) != OK) {
        return OK;
    }
    TRY(is_own(s, a.address, out));
    *out = *out && msg_authors_next(&a) == ERR_NOTFOUND;
    return OK;
}

/* dot-atom of RFC 5322, 3.2.3, with RFC 6532's octets: anything else has to be quoted. */
static bool is_dot_atom(struct slice local)
{
    for (size_t i = 0; i < local.n; i++) {
        bool dot = local.p[i] == '.';
        bool lonely = dot && (i == 0 || i + 1 == local.n || local.p[i + 1] == '.');
        if (lonely || strchr("()<>[]:;@\\,\"", local.p[i]) != NULL) {
            return false;
        }
    }
    return true;
}

static enum err field_write(const char *name, const char *user, struct buf *out)
{
    struct slice address = slice_str(user);
    size_t at = address.n;
    while (at > 0 && address.p[at - 1] != '@') {
        at--;
    }
    struct slice local = slice_sub(address, 0, at > 0 ? at - 1 : 0);
    bool quoted = !is_dot_atom(local);
    TRY(buf_printf(out, "%s: <%s", name, quoted ? "\"" : ""));
    for (size_t i = 0; i < local.n; i++) {
        if (local.p[i] == '"' || local.p[i] == '\\') {
            TRY(buf_append_u8(out, '\\'));
        }
        TRY(buf_append_u8(out, local.p[i]));
    }
    return buf_printf(out, "%s@%s>\r\n", quoted ? "\"" : "", user + at);
}

enum err smtp_sender_field(void *session, struct slice from, struct slice sender, struct buf *out)
{
    struct smtp_session *s = session;
    bool said;
    if (from.n == 0 &&
        s->envelope.n_remotes > 0) { /* other servers refuse mail without an author, and DKIM needs one */
        return field_write("From", s->account.name, out);
    }
    TRY(names_self(s, from, &said));
    if (!said) {
        TRY(names_self(s, sender, &said));
    }
    if (said) {
        return OK;
    }
    return field_write("Sender", s->account.name, out);
}
