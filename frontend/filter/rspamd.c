#include "frontend/filter/rspamd.h"

#include "frontend/http/http_client.h"
#include "frontend/http/http_url.h"
#include "proto/base/scope.h"

struct reading {
    const struct spooled_message *message;
    struct buf *scratch;
};

static enum err read_spooled(void *user, uint64_t offset, struct slice *out)
{
    const struct reading *r = user;
    return spooled_read(r->message, offset, r->scratch, out);
}

static enum err post_message(const struct filter_call *call, struct http_response *response, struct buf *why)
{
    SCOPED_BUF(path, HTTP_URL_BYTES + sizeof("/checkv2"));
    SCOPED_BUF(fields, RSPAMD_FIELDS_BYTES_MAX);
    SCOPED_BUF(scratch, SPOOLED_PIECE_BYTES);
    TRY(buf_printf(&path, "%s/checkv2", call->path));
    TRY(rspamd_request_fields(call, &fields));
    struct reading reading = {call->mail->content, &scratch};
    const struct http_source source = {.bytes = spooled_bytes(reading.message), .read = read_spooled, .user = &reading};
    const struct http_client_request request = {.host_field = slice_str(call->server),
                                                .path = buf_slice(&path),
                                                .fields = buf_slice(&fields),
                                                .source = &source,
                                                .content_type = "message/rfc822",
                                                .timeout_ms = filter_call_left_ms(call)};
    return http_exchange(call->dial, &request, response, why);
}

enum err rspamd_scan(const struct filter_call *call, struct filter_outcome *out, struct buf *why)
{
    SCOPED_BUF(body, RSPAMD_ANSWER_BYTES_MAX);
    struct http_response response = {.body = &body};
    TRY(post_message(call, &response, why));
    return rspamd_answer_apply(call, response.status, &body, out, why);
}
