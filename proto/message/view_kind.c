/* How a part's text is shown, by its Content-Type. */
#include "proto/message/param.h"
#include "proto/message/view.h"

#define PARAMETER_BYTES 16

static bool parameter_is(struct slice params, const char *name, const char *wanted)
{
    uint8_t room[2][PARAMETER_BYTES];
    struct msg_text scratch = {.b = room[0], .cap = PARAMETER_BYTES};
    struct msg_text value = {.b = room[1], .cap = PARAMETER_BYTES};
    return msg_param_get(params, name, &scratch, &value) && slice_ieq_str(msg_text_slice(&value), wanted);
}

static enum msg_view_kind kind_of_text(struct slice subtype, struct slice params)
{
    if (slice_ieq_str(subtype, "html")) {
        return MSG_VIEW_HTML;
    }
    if (!slice_ieq_str(subtype, "plain") || !parameter_is(params, "format", "flowed")) {
        return MSG_VIEW_PLAIN;
    }
    if (parameter_is(params, "delsp", "yes")) {
        return MSG_VIEW_FLOWED_DELSP;
    }
    return MSG_VIEW_FLOWED;
}

/* RFC 3464, 3886, 5965, 6533 and 8098. */
bool msg_view_is_report(struct slice subtype)
{
    static const char *const subtypes[] = {
        "delivery-status", "global-delivery-status", "disposition-notification", "global-disposition-notification",
        "global-headers",  "feedback-report",        "tracking-status"};
    for (size_t i = 0; i < sizeof(subtypes) / sizeof(subtypes[0]); i++) {
        if (slice_ieq_str(subtype, subtypes[i])) {
            return true;
        }
    }
    return false;
}

enum msg_view_kind msg_view_kind_of(bool is_text, struct slice content_type)
{
    struct msg_lex l = msg_lex_make(content_type);
    struct slice subtype = {NULL, 0};
    msg_lex_skip_cfws(&l);
    struct slice type = msg_lex_token(&l);
    msg_lex_skip_cfws(&l);
    if (l.p < l.end && *l.p++ == '/') {
        msg_lex_skip_cfws(&l);
        subtype = msg_lex_token(&l);
    }
    if (slice_ieq_str(type, "text") && subtype.n > 0) {
        return kind_of_text(subtype, slice_make(l.p, (size_t)(l.end - l.p)));
    }
    if (slice_ieq_str(type, "application") && slice_ieq_str(subtype, "xhtml+xml")) {
        return MSG_VIEW_HTML;
    }
    if (is_text || (slice_ieq_str(type, "message") && msg_view_is_report(subtype))) {
        return MSG_VIEW_PLAIN;
    }
    return MSG_VIEW_NONE;
}
