/* Any bytes as Rspamd's answer. The message's header stays a header, and the reply one line of ASCII. */
#include <cstdlib>
#include <string_view>

extern "C" {
#include "frontend/filter/rspamd.h"
#include "proto/base/scope.h"
#include "proto/message/message.h"
}

namespace
{

constexpr std::string_view HEADER = "Subject: a\r\nX-Spam: No\r\nReceived: b\r\n c\r\nReceived: d\r\n";

void must(bool x)
{
    if (!x) {
        abort();
    }
}

void check_text(const char *text)
{
    for (; *text != '\0'; text++) {
        must(*text >= ' ' && *text <= '~');
    }
}

void check_header(slice rest)
{
    slice name, value, field;
    int statuses = 0;
    while (msg_header_next(&rest, &name, &value, &field)) {
        must(name.n > 0 && field.p[field.n - 1] == '\n' && slice_find(field, '\0') == field.n);
        must(!slice_ieq_str(name, "X-Spam") || slice_eq_str(slice_trim(value), "Yes"));
        statuses += slice_ieq_str(name, "X-Spam-Status");
    }
    must(rest.n == 0 && statuses <= 1);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SCOPED_BUF(body, SIZE_MAX);
    SCOPED_BUF(why, 1024);
    SCOPED(spooled_fini) spooled_message message = {};
    spool_place place = {};
    filter_mail mail = {};
    filter_call call = {};
    filter_outcome outcome = {};
    slice rest;
    spooled_init(&message, &place);
    mail.content = &message;
    call.mail = &mail;
    must(spooled_write(&message, slice_make(HEADER.data(), HEADER.size()), &rest) == OK);
    must(buf_append(&body, data, size) == OK);
    (void)!rspamd_answer_learned(200, buf_slice(&body), &why);
    if (rspamd_answer_apply(&call, 200, &body, &outcome, &why) != OK) {
        must(slice_eq(buf_slice(&message.header), slice_make(HEADER.data(), HEADER.size())));
        return 0;
    }
    check_text(outcome.text);
    check_text(outcome.note);
    check_header(buf_slice(&message.header));
    return 0;
}
