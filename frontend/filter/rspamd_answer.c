/* What Rspamd's answers mean. A field that the header has no room for is left out, and the action
 * holds all the same: a sender must not get around the verdict by the size of a header. */
#include <stdio.h>

#include "frontend/filter/rspamd.h"
#include "frontend/http/http_json.h"
#include "frontend/net/fiber.h"
#include "proto/base/explain.h"
#include "proto/message/message.h"
#include "proto/message/utf8.h"
#include "proto/mail/trace_id.h"

#define CHANGES_MAX 200 /* each may walk the whole header */
#define STATUS_BYTES_MAX (8 * 1024)
#define STATUS_LINE_BYTES 78
#define SYMBOL_BYTES_MAX 60
#define SCORE_MAX 99999.0
#define STARS "**************************************************"

static struct slice text_of(const json_t *string)
{
    return slice_make(json_string_value(string), json_string_length(string));
}

static struct slice member_text(const json_t *object, const char *member)
{
    return text_of(json_object_get(object, member));
}

static double score_of(const json_t *object)
{
    double score = json_number_value(json_object_get(object, "score"));
    if (score < -SCORE_MAX) {
        return -SCORE_MAX;
    }
    return score > SCORE_MAX ? SCORE_MAX : score;
}

/* --- the action --- */

static const struct action {
    const char *name;
    enum filter_action action;
    bool spam;
} actions[] = {
    {"no action", FILTER_ACCEPT, false}, {"greylist", FILTER_GREYLIST, false},   {"soft reject", FILTER_DEFER, false},
    {"add header", FILTER_JUNK, true},   {"rewrite subject", FILTER_JUNK, true}, {"quarantine", FILTER_JUNK, true},
    {"discard", FILTER_DISCARD, true},   {"reject", FILTER_REJECT, true},
};

/* Operators can define actions of their own. Those do nothing, as with Rspamd's milter. */
static const struct action *action_named(struct slice name)
{
    for (size_t i = 0; i < sizeof(actions) / sizeof(actions[0]); i++) {
        if (slice_eq_str(name, actions[i].name)) {
            return &actions[i];
        }
    }
    return &actions[0];
}

static const struct action *action_of(const json_t *answer)
{
    const struct action *action = action_named(member_text(answer, "action"));
    struct slice instead = member_text(json_object_get(answer, "milter"), "reject");
    if (action->action == FILTER_REJECT && (slice_eq_str(instead, "discard") || slice_eq_str(instead, "quarantine"))) {
        return action_named(instead);
    }
    return action;
}

static void reply_set(struct filter_outcome *out, int code, const char *enhanced, const char *usual, struct slice own)
{
    out->code = code;
    (void)snprintf(out->enhanced, sizeof(out->enhanced), "%s", enhanced);
    filter_text_set(out->text, slice_trim(own).n > 0 ? own : slice_str(usual));
}

static void outcome_fill(const json_t *answer, enum filter_action action, struct filter_outcome *out)
{
    struct slice message = member_text(json_object_get(answer, "messages"), "smtp_message");
    char note[FILTER_TEXT_BYTES];
    (void)snprintf(note, sizeof(note), "%.40s, score %.2f%s", http_json_text(answer, "action"), score_of(answer),
                   json_is_true(json_object_get(answer, "is_skipped")) ? ", checks skipped" : "");
    filter_text_set(out->note, slice_str(note));
    out->action = action;
    if (action == FILTER_REJECT) {
        reply_set(out, 554, "5.7.1", REFUSAL_SPAM_TEXT, message);
    } else if (action == FILTER_DEFER) {
        reply_set(out, 451, "4.7.1", "try again later", message);
    }
}

/* --- the changes that the block "milter" asks for --- */

struct edit {
    struct spooled_message *message;
    uint32_t changes;
};

/* name NULL: all fields. */
static int64_t fields_count(const struct spooled_message *message, const char *name)
{
    int64_t n = 0;
    struct slice rest = buf_slice(&message->header);
    struct slice field_name;
    struct slice value;
    struct slice field;
    while (msg_header_next(&rest, &field_name, &value, &field)) {
        n += name == NULL || slice_ieq_str(field_name, name);
    }
    return n;
}

/* 0 names all fields of that name, 1 the first and -1 the last. */
static void field_remove(struct edit *edit, const char *name, const json_t *which)
{
    double nth = json_number_value(which);
    if (nth < 0) {
        nth += (double)fields_count(edit->message, name) + 1;
        if (nth < 1) {
            return;
        }
    }
    if (json_is_number(which) && nth < UINT32_MAX) {
        spooled_field_remove(edit->message, slice_str(name), (uint32_t)nth);
    }
}

/* A text, or {"value": text, "order": n}. Order 0 is the top, and -1 the end. */
static void field_add(struct edit *edit, const char *name, const json_t *field)
{
    const json_t *value = json_is_object(field) ? json_object_get(field, "value") : field;
    const json_t *order = json_object_get(field, "order");
    double position = json_is_number(order) ? json_number_value(order) : -1;
    if (position < 0) {
        position += (double)fields_count(edit->message, NULL) + 1;
    }
    if (json_is_string(value) && position < UINT32_MAX) {
        (void)!spooled_field_insert(edit->message, position > 0 ? (uint32_t)position : 0, slice_str(name),
                                    text_of(value));
    }
}

/* Each member is a field's name, with one change or an array of them. */
static void changes_make(struct edit *edit, json_t *changes,
                         void (*change)(struct edit *edit, const char *name, const json_t *how))
{
    const char *name;
    json_t *how;
    json_object_foreach(changes, name, how)
    {
        size_t n = json_is_array(how) ? json_array_size(how) : 1;
        for (size_t i = 0; i < n && edit->changes < CHANGES_MAX; i++, edit->changes++) {
            change(edit, name, json_is_array(how) ? json_array_get(how, i) : how);
            fiber_yield();
        }
    }
}

/* --- our own fields --- */

void rspamd_fields_remove(struct spooled_message *message)
{
    spooled_field_remove(message, slice_str("X-Spam"), 0);
    spooled_field_remove(message, slice_str("X-Spam-Level"), 0);
    spooled_field_remove(message, slice_str("X-Spam-Status"), 0);
}

/* "Yes, score=7.10 symbols=BAYES_SPAM(5.10), R_SPF_FAIL(2.00)", folded, with as many symbols as fit. */
static enum err status_format(const json_t *answer, bool spam, struct buf *out)
{
    const char *name;
    json_t *symbol;
    const char *before = " symbols=";
    TRY(buf_printf(out, "%s, score=%.2f", spam ? "Yes" : "No", score_of(answer)));
    size_t column = strlen("X-Spam-Status: ") + out->len;
    json_object_foreach(json_object_get(answer, "symbols"), name, symbol)
    {
        char item[FILTER_TEXT_BYTES];
        char plain[FILTER_TEXT_BYTES];
        (void)snprintf(item, sizeof(item), "%.*s(%.2f)", SYMBOL_BYTES_MAX, name, score_of(symbol));
        filter_text_set(plain, slice_str(item));
        column += strlen(before) + strlen(plain);
        if (before[0] == ',' && column >= STATUS_LINE_BYTES) {
            before = ",\r\n ";
            column = 1 + strlen(plain);
        }
        TRY(buf_printf(out, "%s%s", before, plain));
        before = ", ";
    }
    return OK;
}

static void spam_field_add(struct spooled_message *message, const char *name, struct slice value)
{
    if (value.n > 0) {
        (void)!spooled_field_insert(message, 0, slice_str(name), value);
    }
}

static void spam_fields_add(struct spooled_message *message, const json_t *answer, bool spam)
{
    double score = score_of(answer);
    SCOPED_BUF(status, STATUS_BYTES_MAX);
    (void)!status_format(answer, spam, &status);
    rspamd_fields_remove(message);
    spam_field_add(message, "X-Spam-Status", buf_slice(&status));
    spam_field_add(message, "X-Spam-Level", slice_sub(slice_str(STARS), 0, score > 0 ? (size_t)score : 0));
    spam_field_add(message, "X-Spam", slice_str(spam ? "Yes" : ""));
}

/* --- the answer --- */

/* A new subject breaks the author's signature, for which the next server may refuse a copy that leaves. */
static void header_change(const struct filter_mail *mail, const json_t *answer, bool spam)
{
    struct spooled_message *message = mail->content;
    const json_t *milter = json_object_get(answer, "milter");
    struct slice subject = member_text(answer, "subject");
    struct edit edit = {.message = message};
    changes_make(&edit, json_object_get(milter, "remove_headers"), field_remove);
    changes_make(&edit, json_object_get(milter, "add_headers"), field_add);
    if (mail->user != NULL) { /* Recipients must not see how we have rated our user's message. */
        return;
    }
    if (slice_eq_str(member_text(answer, "action"), "rewrite subject") && subject.n > 0 && !mail->leaves) {
        (void)!spooled_field_replace(message, slice_str("Subject"), 1, subject);
    }
    spam_fields_add(message, answer, spam);
}

/* An answer quotes the message, and Jansson takes nothing but UTF-8. */
static void utf8_repair(struct buf *text)
{
    enum utf8_stop stop;
    for (size_t at = 0; at < text->len; at++) {
        at += utf8_valid_bytes(slice_sub(buf_slice(text), at, text->len), &stop);
        if (at < text->len) {
            text->base[text->off + at] = '?';
        }
    }
}

static enum err refusal(uint64_t status, const json_t *answer, struct buf *why)
{
    char words[FILTER_TEXT_BYTES];
    filter_text_set(words, member_text(answer, "error"));
    return EXPLAIN(why, ERR_HERE(ERR_PROTOCOL), "status %u: %s", (unsigned)status,
                   words[0] != '\0' ? words : "not Rspamd's answer");
}

enum err rspamd_answer_apply(const struct filter_call *call, uint64_t status, struct buf *body,
                             struct filter_outcome *out, struct buf *why)
{
    utf8_repair(body);
    SCOPED_JSON(answer) = http_json_parse(buf_slice(body), JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL);
    if (status != 200 || member_text(answer, "action").n == 0) {
        return refusal(status, answer, why);
    }
    const struct action *action = action_of(answer);
    bool only_mark = (action->action == FILTER_JUNK && call->marks_only) ||
                     json_is_true(json_object_get(json_object_get(answer, "milter"), "no_action"));
    outcome_fill(answer, only_mark ? FILTER_ACCEPT : action->action, out);
    header_change(call->mail, answer, action->spam);
    return OK;
}

/* 204: the message has too few words, or is classified so already. Of a message that it has learned before Rspamd says
 * so with 208 or with 404, depending on where it keeps its statistics. */
enum err rspamd_answer_learned(uint64_t status, struct slice body, struct buf *why)
{
    SCOPED_JSON(answer) = http_json_parse(body, JSON_ALLOW_NUL);
    if (status == 204 || strstr(http_json_text(answer, "error"), "already learned") != NULL) {
        return ERR_EXISTS;
    }
    if (status != 200 || !json_is_true(json_object_get(answer, "success"))) {
        return refusal(status, answer, why);
    }
    return OK;
}
