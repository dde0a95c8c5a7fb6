#include "frontend/mail/journals.h"

#include "frontend/backend/settings.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/message/mail_address.h"

#define SETTING_ARENA_BYTES (64 * 1024)
#define COPY_BYTES 208 /* The size of a copy in a request, with a generated Message-ID and without its other texts. */
#define LINE_BYTES (sizeof("X-Envelope-To: <>\r\n") - 1)
#define SENDER_BYTES_MAX 2048 /* The room in a prefix for the sender and a generated Message-ID. */
#define LINES_BYTES_MAX (JOURNAL_PREFIX_BYTES_MAX - SENDER_BYTES_MAX - JOURNAL_SIGNATURES_BYTES_MAX)

/* A journal that the directory's answer has named. */
struct journal_owner {
    const char *name;
    uint64_t account; /* 0: the owner is a domain. */
};

static enum err journals_grow(struct arena *arena, void **io_array, uint32_t *io_cap, uint32_t n, size_t item_bytes)
{
    if (n < *io_cap) {
        return OK;
    }
    const uint32_t cap = u32_max(4, 2 * n);
    void *array = arena_calloc(arena, cap, item_bytes);
    TRY_ALLOC(array);
    if (n > 0) {
        memcpy(array, *io_array, n * item_bytes);
    }
    *io_array = array;
    *io_cap = cap;
    return OK;
}

/* --- copies --- */

/* Returns NULL if the journal has just been removed. */
static enum err journal_setting_get(const struct journals *j, struct journal_owner owner, struct arena *scratch,
                                    const Pb__Setting **out)
{
    const enum err e = settings_get_of_user(j->cfg->backend, PB__SETTING_KIND__SETTING_JOURNAL, owner.name,
                                            (struct account_id){owner.account}, scratch, out);
    if (e == ERR_NOTFOUND) {
        *out = NULL;
        return OK;
    }
    return e;
}

static const char *domain_of_owner(const char *owner)
{
    if (mail_address_has_at(slice_str(owner))) {
        return mail_address_domain(owner);
    }
    return owner;
}

/* Several customers may have one target, and must not share a copy. A domain without a tenant is its own customer. */
static bool copy_serves(const struct journal_copy *copy, const Pb__Setting *setting)
{
    const Pb__Journal *journal = setting->journal;
    return copy->setting.account == journal->account && strcmp(copy->setting.to, journal->to) == 0 &&
           copy->setting.tenant == journal->tenant &&
           (journal->tenant != 0 || strcmp(copy->domain, domain_of_owner(setting->name)) == 0);
}

bool journals_copy_is_signed(const struct journals *j, const struct journal_copy *copy)
{
    return j->signs && copy->setting.account == 0;
}

bool journals_need_signatures(const struct journals *j)
{
    for (uint32_t i = 0; i < j->n_copies; i++) {
        if (journals_copy_is_signed(j, &j->copies[i])) {
            return true;
        }
    }
    return false;
}

/* Finds the copy for the setting's target, or appends one. */
static enum err copy_obtain(struct journals *j, const Pb__Setting *setting, uint32_t *out_index)
{
    for (*out_index = 0; *out_index < j->n_copies; ++*out_index) {
        if (copy_serves(&j->copies[*out_index], setting)) {
            return OK;
        }
    }
    if (j->n_copies == j->copies_max) {
        return ERR_LIMIT;
    }
    struct journal_copy copy = {.owner = arena_strdup(j->arena, setting->name), .setting = *setting->journal};
    copy.setting.to = arena_strdup(j->arena, setting->journal->to);
    TRY_ALLOC(copy.owner);
    TRY_ALLOC(copy.setting.to);
    copy.domain = domain_of_owner(copy.owner);
    TRY(journals_grow(j->arena, (void **)&j->copies, &j->cap_copies, j->n_copies, sizeof(copy)));
    j->copies[j->n_copies++] = copy;
    j->bytes += COPY_BYTES + strlen(copy.owner) + 2 * strlen(copy.setting.to) + strlen(j->reverse_path) +
                slice_str(j->cfg->hold).n;
    if (journals_copy_is_signed(j, &copy)) {
        j->bytes += JOURNAL_SIGNATURES_BYTES_MAX;
    }
    return OK;
}

/* --- lines --- */

static enum err line_add(struct journals *j, struct journal_line line)
{
    const size_t line_bytes = LINE_BYTES + strlen(line.address);
    size_t copy_bytes = line_bytes;
    for (uint32_t i = 0; i < j->n_lines; i++) {
        const struct journal_line *other = &j->lines[i];
        if (other->copy != line.copy) {
            continue;
        }
        if (other->rcpt == line.rcpt && other->wants_junk >= line.wants_junk && other->junk <= line.junk &&
            slice_ieq_str(slice_str(other->address), line.address)) {
            return OK;
        }
        copy_bytes += LINE_BYTES + strlen(other->address);
    }
    if (copy_bytes > LINES_BYTES_MAX) {
        return ERR_LIMIT;
    }
    line.address = arena_strdup(j->arena, line.address);
    TRY_ALLOC(line.address);
    TRY(journals_grow(j->arena, (void **)&j->lines, &j->cap_lines, j->n_lines, sizeof(line)));
    j->lines[j->n_lines++] = line;
    j->bytes += line_bytes;
    return OK;
}

/* Mail for the journal's own target gets no copy, or a copy that came back would be copied again. `account` is the
 * user behind the address, or 0. */
static enum err recipient_line_add(struct journals *j, struct journal_owner owner, struct journal_rcpt to,
                                   uint64_t account)
{
    const Pb__Setting *setting;
    uint32_t copy;
    SCOPED_ARENA(scratch, SETTING_ARENA_BYTES);
    TRY(journal_setting_get(j, owner, &scratch, &setting));
    if (setting == NULL) {
        return OK;
    }
    const Pb__Journal *journal = setting->journal;
    if (journal->account != 0 && journal->account == account) {
        return OK;
    }
    if (journal->account == 0 && mail_address_same(&scratch, slice_str(journal->to), slice_str(to.address))) {
        return OK;
    }
    TRY(copy_obtain(j, setting, &copy));
    return line_add(j, (struct journal_line){to.address, copy, to.number, journal->junk, .junk = to.junk});
}

/* --- senders --- */

static const Pb__ResolvedTarget *sole_account_of(const Pb__ReadResolveResult *r)
{
    static const Pb__ResolvedTarget nobody = PB__RESOLVED_TARGET__INIT;
    if (r->n_targets != 1 || r->targets[0]->other_owner) {
        return &nobody;
    }
    return r->targets[0];
}

bool journals_cover_sender(const Pb__ReadResolveResult *sender)
{
    const Pb__ResolvedTarget *user = sole_account_of(sender);
    return sender->has_journal || user->has_journal || user->domain_has_journal;
}

static enum err sender_copy_add(struct journals *j, struct journal_owner owner)
{
    const Pb__Setting *setting;
    uint32_t copy;
    SCOPED_ARENA(scratch, SETTING_ARENA_BYTES);
    TRY(journal_setting_get(j, owner, &scratch, &setting));
    if (setting != NULL) {
        TRY(copy_obtain(j, setting, &copy));
        j->copies[copy].of_sender = true;
    }
    return OK;
}

enum err journals_add_sender(struct journals *j, const Pb__ReadResolveResult *sender)
{
    const Pb__ResolvedTarget *user = sole_account_of(sender);
    if (sender->has_journal) {
        TRY(sender_copy_add(j, (struct journal_owner){sender->domain, 0}));
    }
    if (user->domain_has_journal) {
        TRY(sender_copy_add(j, (struct journal_owner){mail_address_domain(user->name), 0}));
    }
    if (user->has_journal) {
        TRY(sender_copy_add(j, (struct journal_owner){user->name, user->account}));
    }
    return OK;
}

enum err journals_add_sent_to(struct journals *j, struct journal_rcpt to)
{
    for (uint32_t i = 0; i < j->n_copies; i++) {
        if (j->copies[i].of_sender) {
            TRY(line_add(j, (struct journal_line){to.address, i, to.number, .wants_junk = true}));
        }
    }
    return OK;
}

/* --- recipients --- */

enum err journals_add_address(struct journals *j, struct journal_rcpt to, const Pb__ReadResolveResult *r)
{
    TRY(journals_add_sent_to(j, to));
    if (!r->has_journal) {
        return OK;
    }
    return recipient_line_add(j, (struct journal_owner){r->domain, 0}, to, sole_account_of(r)->account);
}

/* The address may be another customer's alias, so only one in the user's own domain is listed. */
static enum err user_lines_add(struct journals *j, struct journal_owner owner, struct journal_rcpt to,
                               const char *domain, const Pb__ResolvedTarget *user)
{
    if (strcmp(domain, mail_address_domain(user->name)) == 0) {
        TRY(recipient_line_add(j, owner, to, user->account));
    }
    to.address = user->name;
    return recipient_line_add(j, owner, to, user->account);
}

enum err journals_add_user(struct journals *j, struct journal_rcpt to, const char *domain,
                           const Pb__ResolvedTarget *user)
{
    if (user->domain_has_journal) {
        TRY(user_lines_add(j, (struct journal_owner){mail_address_domain(user->name), 0}, to, domain, user));
    }
    if (user->has_journal) {
        TRY(user_lines_add(j, (struct journal_owner){user->name, user->account}, to, domain, user));
    }
    return OK;
}

enum err journals_add_users(struct journals *j, struct journal_rcpt to, const char *domain,
                            const Pb__ReadResolveResult *r)
{
    for (size_t i = 0; i < r->n_targets; i++) {
        TRY(journals_add_user(j, to, domain, r->targets[i]));
    }
    for (size_t i = 0; i < r->n_forwarders; i++) {
        TRY(journals_add_user(j, to, domain, r->forwarders[i]));
    }
    return OK;
}

enum err journals_add_passed(struct journals *j, struct journal_rcpt passed)
{
    return recipient_line_add(j, (struct journal_owner){mail_address_domain(passed.address), 0}, passed, 0);
}

enum err journals_add_rcpt(struct journals *j, struct journal_rcpt to, const Pb__ReadResolveResult *r)
{
    TRY(journals_add_address(j, to, r));
    TRY(journals_add_users(j, to, r->domain, r));
    for (size_t i = 0; i < r->n_journal_addresses; i++) {
        to.address = r->journal_addresses[i];
        TRY(journals_add_passed(j, to));
    }
    return OK;
}
