/* notify [":from" string] [":importance" <"1" / "2" / "3">] [":options" string-list] [":message" string]
 *        [":fcc" string ...] <method: string> (RFC 5435, 5436, 8580) */
#include "frontend/sieve/calls/generated_call.h"
#include "frontend/sieve/compose/generated_mailto.h"
#include "proto/base/quoted.h"
#include "proto/base/scope.h"

#define SUBMITTED_BYTES_MAX 4096

static const struct sieve_tag notify_tags[] = {
    {.name = "importance", .type = SIEVE_STRING},
    {.name = "options", .type = SIEVE_STRINGS},
    {.name = "message", .type = SIEVE_STRING},
    {.name = NULL},
};

/* --- the arguments --- */

/* The fields that say it. NULL: the argument is wrong. */
static const char *importance_fields(const struct sieve_call *call)
{
    struct slice importance = generated_call_text(call, "importance");
    if (!sieve_has_tag(call, "importance") || slice_eq_str(importance, "2")) {
        return "Importance: Normal\r\nX-Priority: 3 (Normal)\r\n";
    }
    if (slice_eq_str(importance, "1")) {
        return "Importance: High\r\nX-Priority: 1 (Highest)\r\n";
    }
    if (slice_eq_str(importance, "3")) {
        return "Importance: Low\r\nX-Priority: 5 (Lowest)\r\n";
    }
    return NULL;
}

/* option = l-d *(l-d / "." / "-" / "_") "=" *(%x01-09 / %x0B-0C / %x0E-FF) */
static bool is_notify_option(struct slice option)
{
    size_t equals = slice_find(option, '=');
    for (size_t i = 0; i < option.n; i++) {
        uint8_t c = ascii_lower(option.p[i]);
        bool is_alphanumeric = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
        bool fits_name = is_alphanumeric || (i > 0 && (c == '.' || c == '-' || c == '_'));
        if (c == '\0' || c == '\r' || c == '\n' || (i < equals && !fits_name)) {
            return false;
        }
    }
    return equals > 0 && equals < option.n;
}

/* mailto has no options, so they are only checked. */
static enum err check_notify_tags(struct sieve_call *call)
{
    const struct sieve_argument *importance = sieve_tag(call, "importance");
    const struct sieve_argument *options = sieve_tag(call, "options");
    if (importance_fields(call) == NULL && sieve_is_constant(importance, 0)) {
        return sieve_fail_at(call, importance, 0, ":importance must be \"1\", \"2\" or \"3\"");
    }
    for (uint32_t i = 0; options != NULL && i < options->n_strings; i++) {
        if (sieve_is_constant(options, i) && !is_notify_option(options->strings[i])) {
            return sieve_fail_at(call, options, i, "an option must be name=value in one line: \"%.*s\"",
                                 SIEVE_SHOWN(options->strings[i]));
        }
    }
    return OK;
}

static size_t count_notified(const struct mailto *uri)
{
    return uri->addresses[MAILTO_TO].n + uri->addresses[MAILTO_CC].n + uri->addresses[MAILTO_BCC].n;
}

static enum err read_notify_method(struct sieve_call *call, struct mailto *out)
{
    const struct sieve_argument *method = &call->positions[0];
    const char *why;
    enum err e = mailto_parse(method->text, call->scratch, out, &why);
    if (e == ERR_INVAL) {
        return sieve_fail_at(call, method, 0, "cannot notify \"%.*s\": %s", SIEVE_SHOWN(method->text), why);
    }
    TRY(e);
    if (count_notified(out) == 0) {
        return sieve_fail_at(call, method, 0, "the URI has no recipient");
    }
    return OK;
}

/* Another method than mailto fails only when it is run, since valid_notify_method may guard it (RFC 5435, 3.2). */
static enum err notify_check(struct sieve_call *call)
{
    struct mailto uri;
    if (sieve_is_constant(&call->positions[0], 0) && mailto_is_scheme_of(call->positions[0].text)) {
        TRY(read_notify_method(call, &uri));
    }
    TRY(check_notify_tags(call));
    return generated_call_check(call);
}

/* --- the recipients --- */

static bool generated_goes_to(const struct sieve_generated *generated, const char *address)
{
    for (uint32_t i = 0; i < generated->n_to; i++) {
        if (slice_ieq_str(slice_str(generated->to[i]), address)) {
            return true;
        }
    }
    return false;
}

static bool is_notified_already(const struct sieve_call *call, const char *address)
{
    uint32_t n;
    const struct sieve_action *actions = sieve_actions(call, &n);
    for (uint32_t i = 0; i < n; i++) {
        const struct sieve_generated *generated = &actions[i].generated;
        if (actions[i].kind == SIEVE_ACTION_GENERATED && generated->kind == SIEVE_GENERATED_NOTIFY &&
            generated_goes_to(generated, address)) {
            return true;
        }
    }
    return false;
}

/* An address gets one notification of a message (RFC 5436, 2.7), so the others are removed from the list. `to` is the
 * generated message's array. */
static enum err take_notified(struct sieve_call *call, struct mailto_addresses *list, const char **to,
                              struct sieve_generated *generated)
{
    size_t kept = 0;
    for (size_t i = 0; i < list->n; i++) {
        const char *address = list->all[i].address;
        if (generated_goes_to(generated, address) || is_notified_already(call, address)) {
            sieve_trace(call, "%s is notified already", address);
            continue;
        }
        TRY(sieve_text_keep(call, slice_str(address), &to[generated->n_to++]));
        list->all[kept++] = list->all[i];
    }
    list->n = kept;
    return OK;
}

static enum err address_notification(struct sieve_call *call, struct mailto *uri, struct sieve_generated *generated)
{
    const char **to = arena_calloc(call->eval->arena, count_notified(uri), sizeof(*to));
    TRY_ALLOC(to);
    generated->to = to;
    TRY(take_notified(call, &uri->addresses[MAILTO_TO], to, generated));
    TRY(take_notified(call, &uri->addresses[MAILTO_CC], to, generated));
    return take_notified(call, &uri->addresses[MAILTO_BCC], to, generated);
}

/* --- the text --- */

static enum err put_notify_subject(struct buf *out, const struct sieve_call *call, const struct mailto *uri)
{
    const struct slice choices[] = {generated_call_text(call, "message"), uri->subject,
                                    generated_field_find(call->eval->header, "Subject"), slice_str("New message")};
    for (size_t i = 0; out->len == 0 && i < sizeof(choices) / sizeof(choices[0]); i++) {
        TRY(generated_put_decoded(out, choices[i]));
    }
    return OK;
}

/* The owner is named by the generated message's author, which tells no more than From does (RFC 5436, 2.7.1). */
static enum err put_notify_submitted(struct buf *out, const char *author, struct arena *arena)
{
    struct slice address;
    TRY(generated_address_ascii(slice_str(author), arena, &address));
    TRY(buf_append_str(out, "auto-notified; owner-email="));
    TRY(quoted_append(out, address));
    return buf_append_u8(out, '\0');
}

static enum err put_notify_head(struct buf *out, struct sieve_call *call, const struct mailto *uri,
                                struct sieve_given_address author)
{
    SCOPED_BUF(subject, GENERATED_BYTES_MAX);
    SCOPED_BUF(submitted, SUBMITTED_BYTES_MAX);
    struct generated_head head = {.facts = call->eval->facts, .kind = "notify", .from = author};
    (void)sieve_actions(call, &head.number);
    TRY(put_notify_subject(&subject, call, uri));
    TRY(put_notify_submitted(&submitted, author.address, call->scratch));
    head.subject = buf_slice(&subject);
    head.submitted = (const char *)buf_slice(&submitted).p;
    TRY(generated_put_head(out, &head));
    return buf_append_str(out, importance_fields(call));
}

static enum err put_uri_fields(struct buf *out, const struct mailto *uri)
{
    const struct mailto_addresses *lists = uri->addresses;
    TRY(generated_put_addresses(out, "To", lists[MAILTO_TO].all, lists[MAILTO_TO].n));
    TRY(generated_put_addresses(out, "Cc", lists[MAILTO_CC].all, lists[MAILTO_CC].n));
    TRY(generated_put_addresses(out, "Reply-To", lists[MAILTO_REPLY_TO].all, lists[MAILTO_REPLY_TO].n));
    for (size_t i = 0; i < uri->n_fields; i++) {
        TRY(generated_put_field(out, uri->fields[i].name, uri->fields[i].value));
    }
    return OK;
}

/* A script that gives :message has chosen what to tell of the message. The body has all of that text, of which the
 * subject may have only the beginning. */
static enum err put_notify_body(struct buf *out, const struct sieve_call *call, const struct mailto *uri)
{
    SCOPED_BUF(text, GENERATED_BYTES_MAX);
    if (uri->body.p != NULL) {
        return generated_put_body(out, "plain", uri->body);
    }
    if (sieve_has_tag(call, "message")) {
        return generated_put_body(out, "plain", generated_call_text(call, "message"));
    }
    TRY(buf_append_str(&text, "A message has arrived.\r\n\r\n"));
    TRY(generated_put_summary(&text, call->eval->header));
    return generated_put_body(out, "plain", buf_slice(&text));
}

/* A bounce of the notification may cause another one, but that has no sender to bounce to (RFC 5436, 2.7). */
static enum err send_notification(struct sieve_call *call, const struct mailto *uri, struct sieve_generated generated)
{
    SCOPED_BUF(text, GENERATED_BYTES_MAX);
    struct sieve_given_address author;
    TRY(generated_call_author(call, slice_str(call->eval->facts->to), &author));
    generated.author = author.address;
    if (call->eval->facts->from[0] != '\0') {
        generated.reverse_path = author.address;
    }
    TRY(put_notify_head(&text, call, uri, author));
    TRY(put_uri_fields(&text, uri));
    TRY(put_notify_body(&text, call, uri));
    return generated_call_send(call, generated, &text);
}

static enum err notify_run(struct sieve_call *call)
{
    struct sieve_generated generated = {.kind = SIEVE_GENERATED_NOTIFY, .reverse_path = ""};
    struct mailto uri;
    TRY(sieve_charge(call, MAILTO_STEPS(call->positions[0].text) + call->eval->header.n * GENERATED_STEPS_PER_BYTE));
    TRY(read_notify_method(call, &uri));
    TRY(check_notify_tags(call));
    if (generated_is_auto_submitted(call->eval->header)) {
        sieve_trace(call, "no notification: the message is automatic, according to its Auto-Submitted field");
        return OK;
    }
    if (call->eval->facts->junk) {
        sieve_trace(call, "no notification: the message is junk");
        return OK;
    }
    TRY(address_notification(call, &uri, &generated));
    if (generated.n_to == 0) {
        return OK;
    }
    return send_notification(call, &uri, generated);
}

SIEVE_COMMAND(notify) = {
    .name = "notify",
    .extension = SIEVE_EXT_ENOTIFY,
    .tags = {notify_tags, generated_tags, sieve_tags_copy},
    .positions = {{.name = "method", .type = SIEVE_STRING}},
    .reads_header = true,
    .check = notify_check,
    .run = notify_run,
};
