#include "frontend/sieve/calls/generated_personal.h"

#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/detail.h"
#include "proto/message/mail_address.h"
#include "proto/message/message.h"
#include "proto/message/utf8.h"

#define RECIPIENTS_MAX 2000 /* of a message; those behind them are not looked at */
#define COMPARE_STEPS 32
#define IDN_STEPS 20000

/* --- lists and programs --- */

static const char *const system_names[] = {
    "mailer-daemon", "listserv",     "majordomo", "noreply", "no-reply",      "no_reply", "donotreply",
    "do-not-reply",  "do_not_reply", "bounce",    "bounces", "double-bounce", NULL};
static const char *const system_prefixes[] = {"owner-",    "bounce-",  "bounces-",  "noreply-",
                                              "no-reply-", "noreply.", "no-reply.", NULL};
static const char *const system_suffixes[] = {"-request", "-owner",    "-bounces", "-bounce",
                                              "-noreply", "-no-reply", NULL};
static const char *const list_fields[] = {"List-Id",          "List-Help",    "List-Subscribe",
                                          "List-Unsubscribe", "List-Post",    "List-Owner",
                                          "List-Archive",     "Mailing-List", NULL};
static const char *const bulk_precedences[] = {"bulk", "list", "junk", "auto_reply", NULL};
static const char *const suppress_values[] = {"All", "OOF", NULL};
static const char *const recipient_fields[] = {"To", "Cc", "Bcc", "Resent-To", "Resent-Cc", "Resent-Bcc", NULL};

static bool fits_any(struct slice text, bool (*fits)(struct slice, const char *), const char *const *words)
{
    while (*words != NULL && !fits(text, *words)) {
        words++;
    }
    return *words != NULL;
}

static bool has_suffix_in_any_case(struct slice text, const char *suffix)
{
    size_t n = strlen(suffix);
    return text.n >= n && slice_ieq_str(slice_sub(text, text.n - n, text.n), suffix);
}

/* At any site, what follows a "+" is a detail, or the recipient of a list's VERP. */
static bool is_system_address(struct slice sender)
{
    struct slice local = mail_address_split(sender).local;
    local = piece_cut(&local, DETAIL_USUAL_DELIMITER);
    return fits_any(local, slice_ieq_str, system_names) || fits_any(local, slice_istarts_with, system_prefixes) ||
           fits_any(local, has_suffix_in_any_case, system_suffixes);
}

static bool lists_any(struct slice value, const char *const *words)
{
    while (value.n > 0) {
        if (fits_any(piece_take(&value, ','), slice_ieq_str, words)) {
            return true;
        }
    }
    return false;
}

static const char *why_by_field(struct slice name, struct slice value)
{
    if (fits_any(name, slice_ieq_str, list_fields)) {
        return "the message comes from a mailing list";
    }
    if (slice_ieq_str(name, "Precedence") && lists_any(value, bulk_precedences)) {
        return "the message is bulk mail, according to its Precedence field";
    }
    if (slice_ieq_str(name, "X-Auto-Response-Suppress") && lists_any(value, suppress_values)) {
        return "the message's X-Auto-Response-Suppress field asks for no automatic replies";
    }
    return NULL;
}

const char *generated_why_impersonal(struct slice sender, struct slice header)
{
    struct slice name, value, line;
    const char *why = NULL;
    if (is_system_address(sender)) {
        return "the sender is the address of a program";
    }
    if (generated_is_auto_submitted(header)) {
        return "the message is automatic, according to its Auto-Submitted field";
    }
    while (why == NULL && msg_header_next(&header, &name, &value, &line)) {
        why = why_by_field(name, value);
    }
    return why;
}

/* --- the owner's addresses --- */

/* Addresses with their domains as DNS spells them, so that they can be compared as ASCII is. */
struct address_set {
    struct slice *all;
    size_t n;
};

static enum err address_set_make(struct sieve_call *call, size_t room, struct address_set *out)
{
    *out = (struct address_set){.all = arena_calloc(call->scratch, room, sizeof(struct slice))};
    TRY_ALLOC(out->all);
    return OK;
}

static enum err address_set_add(struct sieve_call *call, struct address_set *set, struct slice address)
{
    if (!utf8_is_ascii(address)) {
        TRY(sieve_charge(call, IDN_STEPS));
    }
    return generated_address_ascii(address, call->scratch, &set->all[set->n++]);
}

/* Programs that write scripts leave empty strings in :addresses. What is no address matches nothing. */
static enum err add_given_address(struct sieve_call *call, struct address_set *set, struct slice text)
{
    struct sieve_given_address given;
    TRY(sieve_charge(call, text.n * GENERATED_STEPS_PER_BYTE));
    enum err e = sieve_given_address_parse(text, call->scratch, &given);
    if (e == ERR_INVAL) {
        return OK;
    }
    TRY(e);
    return address_set_add(call, set, slice_str(given.address));
}

/* An alias for a whole team is not the owner's own. */
static enum err add_if_own(struct sieve_call *call, struct address_set *set, const char *rcpt)
{
    bool is_own;
    TRY(generated_call_may_use(call, slice_str(rcpt), &is_own));
    if (!is_own) {
        return OK;
    }
    return add_given_address(call, set, slice_str(rcpt));
}

static enum err gather_known(struct sieve_call *call, struct address_set *out)
{
    struct sieve_argument given = {.n_strings = 0};
    const struct sieve_facts *facts = call->eval->facts;
    if (sieve_has_tag(call, "addresses")) {
        given = *sieve_tag(call, "addresses");
    }
    TRY(address_set_make(call, (size_t)given.n_strings + 2 + GENERATED_RECIPIENTS_ASKED_MAX, out));
    TRY(add_if_own(call, out, facts->to));
    for (uint32_t i = 0; i < facts->n_more_to && i < GENERATED_RECIPIENTS_ASKED_MAX; i++) {
        TRY(add_if_own(call, out, facts->more_to[i]));
    }
    TRY(add_given_address(call, out, slice_str(facts->owner)));
    for (uint32_t i = 0; i < given.n_strings; i++) {
        TRY(add_given_address(call, out, given.strings[i]));
    }
    return OK;
}

static enum err find_known(struct sieve_call *call, const struct address_set *among, struct slice *out)
{
    struct address_set known;
    TRY(gather_known(call, &known));
    for (size_t k = 0; k < known.n; k++) {
        TRY(sieve_charge(call, among->n * (COMPARE_STEPS + known.all[k].n)));
        for (size_t i = 0; i < among->n; i++) {
            if (slice_ieq(known.all[k], among->all[i])) {
                *out = known.all[k];
                return OK;
            }
        }
    }
    return OK;
}

static enum err find_owners(struct sieve_call *call, const struct address_set *among, struct slice *out)
{
    *out = slice_str("");
    TRY(find_known(call, among, out));
    for (size_t i = 0; out->n == 0 && i < among->n && i < GENERATED_RECIPIENTS_ASKED_MAX; i++) {
        bool may;
        TRY(generated_call_may_use(call, among->all[i], &may));
        if (may) {
            *out = among->all[i];
        }
    }
    return OK;
}

enum err generated_is_from_owner(struct sieve_call *call, struct slice sender, bool *out_is)
{
    struct slice room, found;
    struct address_set one = {.all = &room};
    TRY(address_set_add(call, &one, sender));
    TRY(find_owners(call, &one, &found));
    *out_is = found.n > 0;
    return OK;
}

static enum err add_recipients(struct sieve_call *call, struct address_set *set, struct slice value)
{
    SCOPED_BUF(packed, SIEVE_ARENA_BYTES);
    struct sieve_mail_address address;
    TRY(sieve_mail_addresses_pack(value, &packed));
    struct sieve_mail_addresses list = {buf_slice(&packed)};
    while (set->n < RECIPIENTS_MAX && sieve_mail_address_next(&list, &address)) {
        if (!address.valid) {
            continue;
        }
        const char *copy = arena_slice_str(call->scratch, address.all);
        TRY_ALLOC(copy);
        TRY(address_set_add(call, set, slice_str(copy)));
    }
    return OK;
}

enum err generated_find_addressee(struct sieve_call *call, struct slice *out)
{
    struct address_set recipients;
    struct slice header = call->eval->header;
    struct slice name, value, line;
    TRY(address_set_make(call, RECIPIENTS_MAX, &recipients));
    while (recipients.n < RECIPIENTS_MAX && msg_header_next(&header, &name, &value, &line)) {
        if (fits_any(name, slice_ieq_str, recipient_fields)) {
            TRY(add_recipients(call, &recipients, value));
        }
    }
    return find_owners(call, &recipients, out);
}
