#include <stdio.h>

#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/expunge/expunge_many.h"
#include "proto/base/clock.h"
#include "proto/mail/trace_id.h"
#include "proto/message/mail_address.h"

#define EXPUNGE_VALUE_BYTES_MAX 998 /* The maximum length of a header line. */

/* A slip in the year, or a script's empty sum, must not empty an account. */
static enum err past_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_ms)
{
    TRY(verb_type_check(v, p, text, out_ms));
    if (text[strspn(text, "0 ")] == '\0' || *out_ms > clock_wall_ms(clock_system())) {
        return verb_refuse(
            v, p->name,
            CODED("expunge.future_end value", "'%s' is not a time in the past; use 0d to remove all mail up to now"),
            text);
    }
    return OK;
}

/* A mistyped year must not look as if no message had matched. */
static enum err since_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_ms)
{
    TRY(verb_type_check(v, p, text, out_ms));
    if (*out_ms > clock_wall_ms(clock_system())) {
        return verb_refuse(v, p->name, CODED("expunge.future_time value", "'%s' is not a time in the past"), text);
    }
    return OK;
}

static enum err expunge_id_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    (void)out;
    if (trace_id_bare(slice_str(text)).n == 0 || strlen(text) > EXPUNGE_VALUE_BYTES_MAX || !verb_printable(text)) {
        return verb_refuse(v, p->name,
                           CODED("expunge.bad_message_id",
                                 "--message-id must be the value of a Message-ID field, such as '<a1@example.org>'"));
    }
    return OK;
}

/* Of "Name <address>", as mail programs copy it, returns the address. Returns NULL without memory. */
static const char *expunge_from_address(struct verb *v, const char *text)
{
    const char *open = strrchr(text, '<');
    const size_t n = strlen(text);
    if (open == NULL || text[n - 1] != '>') {
        return text;
    }
    return arena_slice_str(&v->arena, slice_sub(slice_str(text), (size_t)(open - text) + 1, n - 1));
}

static enum err expunge_from_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    const char *address = expunge_from_address(v, text);
    (void)out;
    TRY_ALLOC(address);
    const struct mail_address a = mail_address_split_str(address);
    if (a.local.n == 0 || a.domain.n == 0 || strlen(address) > EXPUNGE_VALUE_BYTES_MAX ||
        strpbrk(address, "<>\" ") != NULL || !verb_printable(address)) {
        return verb_refuse(v, p->name,
                           CODED("expunge.bad_from", "--from must be one address, such as billing@example.org"));
    }
    return OK;
}

static const struct verb_param mail_expunge_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of one user, or a domain to select all its users.",
     .label = "ADDRESS|DOMAIN", .excludes = "all|file|tenant"},
    {"all", PARAM_FLAG, PARAM_OPTION, "Select all users that you administer.", .excludes = "file|tenant"},
    {"tenant", PARAM_TENANT, PARAM_OPTION, "Select the users of all domains of this tenant.", .label = "TENANT",
     .needs = "since", .excludes = "file", .role = ROLE_TENANT},
    {"file", PARAM_INPUT, PARAM_OPTION, "File that lists the users and domains to select, one per line.",
     .label = "FILE", .role = ROLE_OPERATOR},
    {"before", PARAM_TIME, PARAM_OPTION | PARAM_REQUIRED, "Remove messages that are older than this time.",
     .label = "DATE|AGE", .excludes = "message_id|from", .check = past_check, .role = ROLE_OPERATOR},
    {"message_id", PARAM_WORD, PARAM_OPTION | PARAM_UNSCOPED, "Remove messages that have exactly this Message-ID.",
     .label = "ID", .needs = "since", .check = expunge_id_check},
    {"from", PARAM_WORD, PARAM_OPTION | PARAM_UNSCOPED, "Remove messages that have this address in their From field.",
     .label = "ADDRESS", .needs = "since", .check = expunge_from_check},
    {"since", PARAM_TIME, PARAM_OPTION, "Remove only messages that arrived at or after this time.", .label = "DATE|AGE",
     .needs = "message_id|from", .check = since_check},
    {"id", PARAM_TEXT, PARAM_OPTION | PARAM_REPEATED | PARAM_NULLABLE | PARAM_UNSCOPED,
     "Remove only the messages that have these ids, as listed by a dry run with the same options.", .needs = "since",
     .member = "ids"},
    {"all_matches", PARAM_FLAG, PARAM_OPTION,
     "Remove all matching messages, even if they differ. Otherwise several different messages must be chosen by id.",
     .needs = "since", .excludes = "id"},
    {"mailbox", PARAM_WORD, PARAM_OPTION | PARAM_UNSCOPED, "Remove messages only from this mailbox.", .label = "NAME"},
    {"saved", PARAM_FLAG, PARAM_OPTION,
     "Determine a message's age from the time it was saved to its current mailbox, instead of the time it arrived."},
    {"dry_run", PARAM_FLAG, PARAM_OPTION, "Show the matching messages without removing them."},
    {"write", PARAM_FLAG, PARAM_OPTION, "Confirm that the messages are to be removed from several accounts.",
     .excludes = "dry_run"},
    {NULL},
};

static const struct verb_cell mailbox_cells[] = {
    {"mailbox", CELL_TEXT, "Name of the mailbox."},
    {"messages", CELL_NUMBER, "Number of messages removed from the mailbox."},
    {"bytes", CELL_BYTES, "Total size of the messages removed from the mailbox.", .title = "size"},
    {"left", CELL_NUMBER, "Number of messages remaining in the mailbox."},
    {NULL},
};

static const struct verb_cell mail_expunge_fields[] = {
    {"mailboxes", CELL_LIST, "Mailboxes that contained matching messages. Only for one user with `before`.",
     mailbox_cells},
    {"messages", CELL_LIST, "In a dry run with `message_id` or `from`: the different messages that match.",
     expunge_message_cells},
    {"accounts", CELL_LIST, "Without `mailboxes`: the accounts that contained matching messages.",
     verb_expunge_account_cells},
    {"unreached", CELL_LIST, "With `accounts`: the places that could not be searched or changed.",
     verb_expunge_unreached_cells},
    {"journal_copies", CELL_NUMBER, "Number of matching copies that stay in journals. Absent if there are none."},
    {"other_domains", CELL_TEXTS, "The customer's other domains, which were not searched. Absent if there are none."},
    {"hidden_domains", CELL_NUMBER,
     "For a domain's administrator: the number of those domains, instead of their names."},
    {"unlisted", CELL_NUMBER, "Number of copies of further messages, if `messages` has reached its limit of 1,000."},
    {"total_deleted", CELL_NUMBER,
     "Number of further copies that their users had deleted, and can no longer restore. Absent if there are none."},
    {"permanent", CELL_BOOL, "With `accounts`: true if the messages cannot be restored. Absent otherwise.",
     .only = FORM_DATA},
    {"before", CELL_TIME, "Time before which messages are removed, as computed from the request's `before` parameter."},
    {"total_messages", CELL_NUMBER, "Number of messages removed from all mailboxes."},
    {"total_bytes", CELL_BYTES, "Total size of the messages removed from all mailboxes.", .title = "total size"},
    {"dry_run", CELL_BOOL, "Whether this was a dry run. If true, the messages were counted but not removed."},
    {NULL},
};

static void expunge_totals_give(struct verb *v, const struct verb_expunge_filter *f, struct verb_expunge_count total)
{
    if (total.deleted > 0) {
        VERB_FIELDS(v, {"total_deleted", .number = total.deleted});
    }
    if (verb_given(v, "before")) {
        VERB_FIELDS(v, {"before", .seconds = f->before_s});
    }
    VERB_FIELDS(v, {"total_messages", .number = total.messages}, {"total_bytes", .number = total.bytes},
                {"dry_run", .flag = f->dry_run});
}

static void expunge_loss_warn(struct verb *v, const struct verb_expunge_filter *f, bool permanent)
{
    if (f->dry_run && verb_expunge_will_be_permanent(v)) {
        verb_warn(v, CODED("expunge.would_be_permanent",
                           "the messages would be deleted permanently, because storage.undelete_retention is 0"));
    } else if (permanent) {
        verb_warn(v,
                  CODED("expunge.was_permanent",
                        "the messages were deleted permanently, because storage.undelete_retention is 0 or the disk is "
                        "nearly full"));
    }
}

static void expunge_mailbox_give(struct verb *v, const Pb__MailboxInfo *mailbox, struct verb_expunge_count removed)
{
    VERB_ROW(v, {"mailbox", .text = mailbox->name}, {"messages", .number = removed.messages},
             {"bytes", .number = removed.bytes}, {"left", .number = mailbox->messages - removed.messages});
}

static enum err expunge_one_user(struct verb *v, const struct verb_expunge_filter *filter)
{
    const char *address = verb_subject(v);
    const Pb__ResolvedTarget *t;
    char user[512];
    TRY(verb_account_find(v, address, &t));
    snprintf(user, sizeof(user), "%s", t->name);
    struct verb_expunge x = {
        .filter = filter, .user = user, .shard = {t->shard}, .account = {t->account}, .report = expunge_mailbox_give};
    verb_list(v, "mailboxes");
    TRY(verb_missing(v, verb_expunge_account(v, &x), address,
                     PHRASE("expunge.no_mailbox",
                            "there is no such mailbox, or it has just been removed (see `pillarbox ctl user show`)")));
    expunge_totals_give(v, filter, x.total);
    verb_end(v);
    expunge_loss_warn(v, filter, verb_expunge_was_permanent(v, &x));
    return OK;
}

static enum err expunge_selection(struct verb *v, const struct verb_expunge_filter *filter)
{
    struct verb_expunge_outcome outcome;
    TRY(verb_expunge_many(v, filter, &outcome));
    if (outcome.permanent || (filter->dry_run && verb_expunge_will_be_permanent(v))) {
        VERB_FIELDS(v, {"permanent", .flag = true});
    }
    expunge_totals_give(v, filter, outcome.total);
    expunge_loss_warn(v, filter, outcome.permanent);
    if (!outcome.incomplete) {
        return OK;
    }
    verb_warn(v, CODED("expunge.unreached", "matching messages may remain in the places that are listed as unreached"));
    return verb_end_unhealthy(v, ERR_UNAVAILABLE);
}

static enum err mail_expunge_run(struct verb *v)
{
    const bool one_user = verb_given(v, "address") && mail_address_has_at(slice_str(verb_subject(v)));
    const struct slice bare_id = trace_id_bare(slice_str(verb_text_or(v, "message_id", "")));
    const char *address = expunge_from_address(v, verb_text_or(v, "from", ""));
    char id[EXPUNGE_VALUE_BYTES_MAX + 1];
    char from[EXPUNGE_VALUE_BYTES_MAX + 1];
    TRY_ALLOC(address);
    snprintf(from, sizeof(from), "%s", address);
    snprintf(id, sizeof(id), "%.*s", (int)bare_id.n, (const char *)bare_id.p);
    const struct verb_expunge_filter filter = {.mailbox = verb_text(v, "mailbox"),
                                               .message_id = id,
                                               .since_s = (int64_t)(verb_number(v, "since") / 1000),
                                               .before_s = (int64_t)((verb_number(v, "before") + 999) / 1000),
                                               .by_save_date = verb_given(v, "saved"),
                                               .from = from,
                                               .dry_run = verb_given(v, "dry_run")};
    if (!one_user && !filter.dry_run && !verb_given(v, "write")) {
        return verb_refuse(v, "write",
                           CODED("expunge.needs_mode", "for several accounts, --dry-run or --write must be given"));
    }
    if (!verb_given(v, "before")) {
        TRY(verb_require(v, FEATURE_REMOVED_MAIL));
    } else if (one_user) {
        return expunge_one_user(v, &filter);
    }
    return expunge_selection(v, &filter);
}

VERB(mail_expunge) = {
    .name = "mail expunge",
    .group = GROUP_RUNNING,
    .help = "remove old messages, or the messages with a given Message-ID or sender, from one or many accounts; "
            "`account undelete` can restore them within storage.undelete_retention",
    .usage = "(ADDRESS | DOMAIN | --tenant TENANT | --all | --file FILE) (--before DATE|AGE | [--message-id ID] "
             "[--from ADDRESS] --since DATE|AGE [--id ID]... [--all-matches]) "
             "[--mailbox NAME] [--saved] [--dry-run | --write] [--json]",
    .params = mail_expunge_params,
    .fields = mail_expunge_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = mail_expunge_run,
    .route = "POST /v1/users/{address}/expunge, POST /v1/messages/expunge",
    .role = ROLE_DOMAIN,
    .traits = VERB_LONG,
};
