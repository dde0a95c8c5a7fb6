#include "deploy/admin/migration/import/customer_notes.h"

#include <inttypes.h>

#include "deploy/admin/migration/job/cluster_reader.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/accounts/usage.h"
#include "deploy/admin/verbs/context/wording.h"
#include "deploy/admin/verbs/users/vacation.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/detail.h"
#include "proto/message/mail_address.h"

#define HEADER_BYTES_MAX (16 * 1024)
#define RECIPIENT_FIELDS "Delivered-To X-Original-To Envelope-To X-Envelope-To X-Delivered-To "
#define ADDRESSES_ALIKE_MAX 4 /* with one name and delimiter, so that there is room for others */
#define SAMPLE_FOLDERS_MAX 20
#define SAMPLE_OF_INBOX 50
#define SAMPLE_OF_FOLDER 5

/* --- addresses that may have a detail --- */

/* Where a detail would begin: behind the account's own name, or else at the first character that may be a delimiter. */
static size_t detail_guess(const struct account_job *j, struct slice local)
{
    const struct detail_delimiters possible = detail_delimiters_possible();
    const struct slice own = mail_address_split_str(j->account->name).local;
    return detail_local_has_name(&possible, local, own) ? own.n : detail_find_first(&possible, local);
}

/* The job keeps them one a line. */
static void address_take(struct account_job *j, struct slice address)
{
    const struct slice local = mail_address_split(address).local;
    const size_t at = detail_guess(j, local);
    size_t alike = 0;
    if (at == local.n || !mail_address_valid(address, MAIL_ADDRESS_HOSTED)) {
        return;
    }
    for (struct slice rest = buf_slice(&j->addresses); rest.n > 0;) {
        const struct slice known = piece_cut(&rest, '\n');
        alike += slice_ieq(slice_sub(known, 0, at + 1), slice_sub(address, 0, at + 1));
        if (alike == ADDRESSES_ALIKE_MAX || slice_ieq(known, address)) {
            return;
        }
    }
    const enum err full = buf_printf(&j->addresses, "%.*s\n", (int)address.n, (const char *)address.p);
    (void)full;
}

void customer_notes_take_message(struct account_job *j, struct slice octets)
{
    for (struct slice rest = slice_sub(octets, 0, HEADER_BYTES_MAX); rest.n > 0;) {
        struct slice value = piece_cut(&rest, '\n');
        if (value.n <= 1) {
            return;
        }
        const uint8_t first = ascii_lower(value.p[0]);
        if ((first != 'd' && first != 'e' && first != 'x') || !slice_iamong(piece_cut(&value, ':'), RECIPIENT_FIELDS)) {
            continue;
        }
        if (slice_find(value, '<') < value.n) {
            (void)piece_cut(&value, '<');
        }
        address_take(j, piece_take(&value, '>'));
    }
}

static void scripts_take(struct account_job *j, const struct reader_account *a)
{
    for (size_t i = 0; i < a->n_scripts; i++) {
        for (struct slice rest = a->scripts[i].text; a->scripts[i].active && rest.n > 0;) {
            address_take(j, piece_cut(&rest, '"'));
        }
    }
}

static enum err sample_take(void *job, const struct reader_body *body)
{
    customer_notes_take_message(job, body->octets);
    return OK;
}

static enum err copy_take(struct account_job *j)
{
    SCOPED(mail_reader_close) struct mail_reader *copy = NULL;
    SCOPED_ARENA(arena, JOB_LIST_BYTES_MAX);
    SCOPED_BUF(why, JOB_WHY_BYTES_MAX);
    struct reader_account account;
    size_t sampled = 0;
    TRY(cluster_reader_open_account(j->verb, &j->ref, &copy));
    TRY(copy->ops->account(copy, &arena, &account, &why));
    scripts_take(j, &account);
    for (const struct reader_folder *f = account.folders; f < account.folders + account.n_folders; f++) {
        if (f->messages > 0 && strcmp(f->name, "INBOX") == 0) {
            TRY(cluster_reader_newest(copy, f, SAMPLE_OF_INBOX, sample_take, j));
        } else if (f->messages > 0 && sampled++ < SAMPLE_FOLDERS_MAX) {
            TRY(cluster_reader_newest(copy, f, SAMPLE_OF_FOLDER, sample_take, j));
        }
    }
    return OK;
}

void customer_notes_take_copy(struct account_job *j)
{
    const enum err ignored = copy_take(j);
    (void)ignored;
}

/* --- the notes --- */

static bool resolves_as(struct account_job *j, struct slice address, Pb__ReadResolveResult__Kind kind)
{
    const Pb__ReadResolveResult *r;
    return backend_resolve(j->verb->backend, address, &j->verb->arena, &r) == OK && r->kind == kind;
}

/* The delimiter with which an address that is refused would get mail. 0: there is none. */
static uint8_t missing_delimiter_of(struct account_job *j, struct slice address)
{
    const struct detail_delimiters possible = detail_delimiters_possible();
    const struct mail_address parts = mail_address_split(address);
    if (!resolves_as(j, address, PB__READ_RESOLVE_RESULT__KIND__NO_SUCH_USER)) {
        return 0;
    }
    for (size_t at = parts.local.n; (at = detail_find_before(&possible, parts.local, at)) < parts.local.n;) {
        const char *name = arena_printf(&j->verb->arena, "%.*s@%.*s", (int)at, (const char *)parts.local.p,
                                        (int)parts.domain.n, (const char *)parts.domain.p);
        if (resolves_as(j, slice_str(name), PB__READ_RESOLVE_RESULT__KIND__LOCAL)) {
            return parts.local.p[at];
        }
    }
    return 0;
}

static void delimiters_tell(struct account_job *j)
{
    bool told[UINT8_MAX + 1] = {true};
    scripts_take(j, &j->at_source);
    for (struct slice rest = buf_slice(&j->addresses); rest.n > 0;) {
        const struct slice address = piece_cut(&rest, '\n');
        const uint8_t delimiter = missing_delimiter_of(j, address);
        if (!told[delimiter]) {
            job_note(j,
                     "the account's mail or Sieve script uses the address %.*s, which this cluster refuses; if '%c' is "
                     "a recipient delimiter on the old server, add it to smtp.recipient_delimiter",
                     (int)address.n, (const char *)address.p, delimiter);
        }
        told[delimiter] = true;
    }
}

void customer_notes_tell(struct account_job *j)
{
    const Pb__Vacation *vacation = NULL;
    const int64_t now_s = (int64_t)(backend_wall_ms(j->verb->backend) / 1000);
    delimiters_tell(j);
    if (verb_vacation_get(j->verb, j->account->name, &vacation) == OK && vacation != NULL && vacation->enabled &&
        (vacation->until_s == 0 || vacation->until_s > now_s)) {
        job_note(j, "the account's vacation reply does not run until the account is switched to this cluster");
    }
}

void customer_notes_tell_quota(struct account_job *j)
{
    const Pb__ReadAccountResult *row;
    char used[VERB_SIZE_TEXT_BYTES];
    char quota[VERB_SIZE_TEXT_BYTES];
    if (verb_account_read(j->verb, j->ref.shard, j->ref.id, &row) != OK) {
        return;
    }
    struct verb_usage u = verb_usage_of(row);
    u.used_bytes += j->uncopied_bytes;
    u.used_messages += j->uncopied_messages;
    if (u.quota_bytes != 0 && u.used_bytes >= u.quota_bytes) {
        job_note(j,
                 "the account is over its quota, with %s of %s, and will accept no new mail after the switch to this "
                 "cluster",
                 verb_size_text(u.used_bytes, used), verb_size_text(u.quota_bytes, quota));
    } else if (u.quota_messages != 0 && u.used_messages >= u.quota_messages) {
        job_note(j,
                 "the account is over its quota, with %" PRIu64 " of %" PRIu64
                 " messages, and will accept no new mail after the switch to this cluster",
                 u.used_messages, u.quota_messages);
    }
}
