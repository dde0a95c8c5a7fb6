/* redirect [:copy] [:notify <conditions>] [:ret <FULL / HDRS>] <address> (RFC 5228, 4.2; RFC 3894; RFC 6009, 6) */
#include "frontend/sieve/engine/sieve_machine.h"
#include "frontend/sieve/mail/mail_address.h"
#include "proto/message/message.h"

/* Fewer than servers refuse a message for, so that a loop through other sites ends with the message kept here. */
#define RECEIVED_FIELDS_MAX 40

static const struct sieve_tag redirect_tags[] = {
    {.name = "copy", .extension = SIEVE_EXT_COPY},
    {.name = "notify", .type = SIEVE_STRING, .extension = SIEVE_EXT_REDIRECT_DSN},
    {.name = "ret", .type = SIEVE_STRING, .extension = SIEVE_EXT_REDIRECT_DSN},
    {.name = NULL},
};

/* "NEVER" / 1#("SUCCESS" / "FAILURE" / "DELAY") (RFC 3461, 4.1). NULL: the text is neither. */
static const char *notify_spelling(struct slice text)
{
    /* A set of conditions has a bit for each. */
    static const char *const sets[] = {NULL,    "SUCCESS",       "FAILURE",       "SUCCESS,FAILURE",
                                       "DELAY", "SUCCESS,DELAY", "FAILURE,DELAY", "SUCCESS,FAILURE,DELAY"};
    if (slice_ieq_str(text, "NEVER")) {
        return "NEVER";
    }
    unsigned set = 0;
    for (size_t at = 0; at <= text.n;) {
        struct slice rest = slice_sub(text, at, text.n);
        struct slice word = slice_sub(rest, 0, slice_find(rest, ','));
        unsigned bit = 4;
        while (bit != 0 && !slice_ieq_str(slice_trim(word), sets[bit])) {
            bit /= 2;
        }
        if (bit == 0) {
            return NULL;
        }
        set |= bit;
        at += word.n + 1;
    }
    return sets[set];
}

static const char *ret_spelling(struct slice text)
{
    if (slice_ieq_str(text, "FULL")) {
        return "FULL";
    }
    if (slice_ieq_str(text, "HDRS")) {
        return "HDRS";
    }
    return NULL;
}

static enum err redirect_read_dsn(struct sieve_call *call, struct sieve_address *to)
{
    const struct sieve_argument *notify = sieve_tag(call, "notify");
    const struct sieve_argument *ret = sieve_tag(call, "ret");
    if (notify != NULL && sieve_is_constant(notify, 0)) {
        TRY(sieve_charge(call, notify->text.n));
        to->notify = notify_spelling(notify->text);
    }
    if (to->notify == NULL) {
        return sieve_fail_at(call, notify, 0,
                             ":notify must be NEVER, or any of SUCCESS, FAILURE and DELAY, separated by commas");
    }
    if (ret != NULL && sieve_is_constant(ret, 0)) {
        to->ret = ret_spelling(ret->text);
    }
    if (to->ret == NULL) {
        return sieve_fail_at(call, ret, 0, ":ret must be FULL or HDRS");
    }
    return OK;
}

/* Reads the arguments that are constant. The address lies in the scratch arena. */
static enum err redirect_read(struct sieve_call *call, struct sieve_address *out)
{
    const struct sieve_argument *address = &call->positions[0];
    *out = (struct sieve_address){.address = "", .notify = "", .ret = ""};
    TRY(redirect_read_dsn(call, out));
    if (!sieve_is_constant(address, 0)) {
        return OK;
    }
    struct sieve_given_address given;
    TRY(sieve_charge(call, 8 * address->text.n));
    enum err err = sieve_given_address_parse(address->text, call->scratch, &given);
    if (err == ERR_INVAL) {
        return sieve_fail_at(call, address, 0, "\"%.*s\" is not a mail address", SIEVE_SHOWN(address->text));
    }
    TRY(err);
    out->address = given.address;
    return OK;
}

static bool names_the_owner(const struct sieve_call *call, struct slice value)
{
    value = slice_trim(value);
    if (value.n >= 2 && value.p[0] == '<' && value.p[value.n - 1] == '>') {
        value = slice_sub(value, 1, value.n - 1);
    }
    const struct sieve_facts *facts = call->eval->facts;
    return value.n > 0 && (slice_ieq_str(value, facts->owner) || slice_ieq_str(value, facts->to));
}

/* Why the message seems to go round in circles, or NULL. Only the header as it came counts. */
static const char *sign_of_a_loop(const struct sieve_call *call)
{
    struct slice rest = call->eval->message->header;
    struct slice name;
    struct slice value;
    struct slice line;
    unsigned received = 0;
    while (msg_header_next(&rest, &name, &value, &line)) {
        if (slice_ieq_str(name, SIEVE_REDIRECTED_FIELD) && names_the_owner(call, value)) {
            return "this account has redirected the message before";
        }
        if (slice_ieq_str(name, "Received") && ++received > RECEIVED_FIELDS_MAX) {
            return "the message has passed too many servers";
        }
    }
    return NULL;
}

static enum err redirect_check(struct sieve_call *call)
{
    struct sieve_address to;
    return redirect_read(call, &to);
}

/* A redirect that is left out does not cancel the implicit keep, so the message is not lost. */
static enum err redirect_run(struct sieve_call *call)
{
    struct sieve_action action = {.kind = SIEVE_ACTION_REDIRECT};
    TRY(redirect_read(call, &action.to));
    TRY(sieve_charge(call, 2 * call->eval->message->header.n));
    const char *loop = sign_of_a_loop(call);
    if (loop != NULL) {
        sieve_trace(call, "the redirect is left out, since %s", loop);
        return OK;
    }
    TRY(sieve_text_keep(call, slice_str(action.to.address), &action.to.address));
    if (!sieve_has_tag(call, "copy")) {
        sieve_implicit_keep_cancel(call);
    }
    return sieve_action_add(call, &action);
}

SIEVE_COMMAND(redirect) = {
    .name = "redirect",
    .tags = {redirect_tags},
    .positions = {{"address", SIEVE_STRING}},
    .effect = SIEVE_DELIVERS,
    .check = redirect_check,
    .run = redirect_run,
};
