#include "frontend/mail/screen/sender_lists.h"

#include "frontend/backend/delimiters.h"
#include "frontend/backend/main_address.h"
#include "frontend/backend/settings.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/address.h"
#include "proto/message/idn.h"
#include "proto/message/mail_address.h"
#include "proto/message/message.h"

#define ARENA_BYTES (1024 * 1024)
#define AUTHORS_MAX 20 /* that are looked up */
#define TEXT_BYTES 256
/* How closely an entry fits. That of a domain is its length. That of an address is less by the sender's detail. */
#define FIT_ADDRESS SIZE_MAX
#define FIT_ADDRESS_MIN (SIZE_MAX / 2)

struct sender {
    struct slice local;  /* without quotes */
    struct slice domain; /* as DNS spells it; empty: there is no address */
    struct detail_delimiters delimiters;
    size_t name_bytes; /* of the local part that are a name of ours */
};

/* --- one address --- */

static enum err sender_make(struct arena *a, struct slice local, struct slice domain, struct sender *out)
{
    if (domain.n > 0 && domain.p[domain.n - 1] == '.') {
        domain.n--;
    }
    if (idn_to_ascii(a, domain, &domain) == ERR_NOMEM) {
        return ERR_NOMEM;
    }
    *out = (struct sender){.local = local, .domain = domain};
    return OK;
}

static bool domain_within(struct slice domain, struct slice parent)
{
    size_t before = domain.n - parent.n;
    return domain.n >= parent.n && slice_ieq(slice_sub(domain, before, domain.n), parent) &&
           (before == 0 || domain.p[before - 1] == '.');
}

/* 0: it does not fit. */
static size_t entry_fit(const char *entry, const struct sender *who)
{
    struct slice domain = mail_address_split_str(entry).domain;
    struct slice local = mail_address_split_str(entry).local;
    if (local.n == 0) {
        return domain_within(who->domain, domain) ? domain.n : 0;
    }
    if (!slice_ieq(who->domain, domain) || local.n < who->name_bytes ||
        !detail_local_has_name(&who->delimiters, who->local, local)) {
        return 0;
    }
    return FIT_ADDRESS - (who->local.n - local.n);
}

static size_t best_fit(char *const *entries, size_t n, const struct sender *who)
{
    size_t best = 0;
    for (size_t i = 0; i < n; i++) {
        best = size_max(best, entry_fit(entries[i], who));
    }
    return best;
}

static size_t closest_fit(const Pb__Senders *lists, const struct sender *who, enum sender_listed *out)
{
    size_t blocked = best_fit(lists->blocked, lists->n_blocked, who);
    size_t allowed = best_fit(lists->allowed, lists->n_allowed, who);
    *out = blocked > 0 ? SENDER_LISTED_BLOCKED : SENDER_LISTED_NOT;
    if (allowed > blocked) {
        *out = SENDER_LISTED_ALLOWED;
    }
    return size_max(blocked, allowed);
}

static bool local_part_is_blocked(const Pb__Senders *senders, const struct sender *who)
{
    for (size_t i = 0; i < senders->n_blocked; i++) {
        const struct slice local = mail_address_split_str(senders->blocked[i]).local;
        if (local.n > 0 && detail_local_has_name(&who->delimiters, who->local, local)) {
            return true;
        }
    }
    return false;
}

/* A blocked address of ours stays blocked in the alias domains of its domain. */
static enum err alias_domains_check(const struct sender_lists *lists, const struct sender *who, enum sender_listed *io)
{
    SCOPED_ARENA(arena, ARENA_BYTES);
    const Pb__Senders *senders = lists->senders;
    const char *name = NULL;
    bool blocked = false;
    const char *address = arena_printf(&arena, "%.*s@%.*s", (int)who->local.n, (const char *)who->local.p,
                                       (int)who->domain.n, (const char *)who->domain.p);
    TRY_ALLOC(address);
    TRY(main_address_find(lists->backend, lists->owner, slice_str(address), &arena, &name));
    if (name != NULL) {
        TRY(main_address_is_among(lists->backend, lists->owner, name, senders->blocked, senders->n_blocked, &blocked));
    }
    if (blocked) {
        *io = SENDER_LISTED_BLOCKED;
    }
    return OK;
}

/* An entry for anna does not fit anna-maria if that is a name of ours. */
static enum err sender_look_up(const struct sender_lists *lists, struct sender *who, enum sender_listed *out)
{
    who->delimiters = detail_delimiters_usual();
    if (lists->backend != NULL) {
        TRY(backend_delimiters(lists->backend, who->local, &who->delimiters));
    }
    const size_t fit = closest_fit(lists->senders, who, out);
    if (lists->backend != NULL && fit >= FIT_ADDRESS_MIN && fit < FIT_ADDRESS) {
        TRY(backend_name_bytes(lists->backend, lists->owner, who->local, who->domain, &who->name_bytes));
        (void)closest_fit(lists->senders, who, out);
    }
    if (lists->backend != NULL && fit < FIT_ADDRESS_MIN && who->domain.n > 0 &&
        local_part_is_blocked(lists->senders, who)) {
        return alias_domains_check(lists, who, out);
    }
    return OK;
}

/* --- the envelope's sender and the authors --- */

static bool spf_vouches(const struct verdicts *v, const struct sender *who)
{
    return v->spf.verdict == VERDICT_PASS && !v->spf.of_helo && slice_ieq_str(who->domain, v->spf.domain);
}

static bool dkim_vouches(const struct verdicts *v, const struct sender *who)
{
    for (uint32_t i = 0; i < v->dkim.n; i++) {
        if (v->dkim.list[i].verdict == VERDICT_PASS && slice_ieq_str(who->domain, v->dkim.list[i].domain)) {
            return true;
        }
    }
    return false;
}

/* A domain need not have a DMARC record to be authenticated. */
static bool author_is_proved(const struct verdicts *v, const struct sender *who)
{
    const struct dmarc_result *d = &v->dmarc;
    bool aligned = d->verdict == VERDICT_PASS || d->spf_aligned || d->dkim_aligned;
    return !d->ambiguous &&
           ((aligned && slice_ieq_str(who->domain, d->domain)) || spf_vouches(v, who) || dkim_vouches(v, who));
}

static enum err check_envelope(const struct sender_lists *lists, const char *reverse_path,
                               const struct verdicts *verdicts, struct arena *a, enum sender_listed *out)
{
    const struct mail_address parts = mail_address_split_str(reverse_path);
    SCOPED_BUF(local, ARENA_BYTES);
    struct sender who;
    *out = SENDER_LISTED_NOT;
    if (!parts.has_at) { /* null, or without a domain */
        return OK;
    }
    TRY(mail_local_unquote(parts.local, &local));
    TRY(sender_make(a, buf_slice(&local), parts.domain, &who));
    enum sender_listed listed;
    TRY(sender_look_up(lists, &who, &listed));
    if (listed != SENDER_LISTED_ALLOWED || verdicts == NULL || spf_vouches(verdicts, &who)) {
        *out = listed;
    }
    return OK;
}

struct authors {
    const struct sender_lists *lists;
    const struct verdicts *verdicts;
    struct arena *arena;
    struct msg_address address;
    uint32_t n;
    bool blocked; /* any of them */
    bool allowed; /* the last one */
};

/* The field is read as IMAP reads it, so a user blocks the address that the mail program shows. */
static enum err authors_read(struct authors *a, struct slice value)
{
    struct msg_lex lex = msg_lex_make(value);
    while (a->n < AUTHORS_MAX && msg_address_next(&lex, &a->address)) {
        struct sender who;
        TRY(sender_make(a->arena, msg_text_slice(&a->address.mailbox), msg_text_slice(&a->address.host), &who));
        enum sender_listed listed;
        TRY(sender_look_up(a->lists, &who, &listed));
        a->blocked = a->blocked || listed == SENDER_LISTED_BLOCKED;
        a->allowed = listed == SENDER_LISTED_ALLOWED && (a->verdicts == NULL || author_is_proved(a->verdicts, &who));
        a->n += who.domain.n > 0;
    }
    return OK;
}

static enum err check_authors(const struct sender_lists *lists, struct slice header, const struct verdicts *verdicts,
                              struct arena *arena, enum sender_listed *out)
{
    struct authors a = {.lists = lists, .verdicts = verdicts, .arena = arena};
    struct slice name;
    struct slice value;
    struct slice line;
    uint8_t *memory = arena_calloc(arena, MSG_ADDRESS_TEXTS, TEXT_BYTES);
    TRY_ALLOC(memory);
    msg_address_init(&a.address, memory, TEXT_BYTES);
    while (msg_header_next(&header, &name, &value, &line)) {
        if (slice_ieq_str(name, "From")) {
            TRY(authors_read(&a, value));
        }
    }
    *out = a.allowed && a.n == 1 ? SENDER_LISTED_ALLOWED : SENDER_LISTED_NOT;
    if (a.blocked) {
        *out = SENDER_LISTED_BLOCKED;
    }
    return OK;
}

enum err sender_lists_match(const struct sender_lists *lists, const char *reverse_path, struct slice header,
                            const struct verdicts *verdicts, enum sender_listed *out)
{
    enum sender_listed envelope;
    enum sender_listed authors;
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(check_envelope(lists, reverse_path, verdicts, &arena, &envelope));
    TRY(check_authors(lists, header, verdicts, &arena, &authors));
    *out = envelope == SENDER_LISTED_BLOCKED || authors == SENDER_LISTED_NOT ? envelope : authors;
    return OK;
}

enum err sender_lists_check(struct backend *b, const char *name, struct account_id account,
                            const struct sender_claims *from, enum sender_listed *out)
{
    const Pb__Setting *setting;
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(settings_get_of_user(b, PB__SETTING_KIND__SETTING_SENDERS, name, account, &arena, &setting));
    if (setting == NULL || setting->senders == NULL) {
        *out = SENDER_LISTED_NOT;
        return OK;
    }
    const struct sender_lists lists = {.senders = setting->senders, .backend = b, .owner = name};
    return sender_lists_match(&lists, from->reverse_path, from->header, from->verdicts, out);
}
