#include "deploy/admin/webhooks/signature.h"

#include <inttypes.h>
#include <openssl/digest.h>
#include <openssl/hmac.h>

#include "proto/base/b64.h"
#include "proto/base/scope.h"

static enum err signature_append(ProtobufCBinaryData secret, struct slice content, struct buf *out)
{
    uint8_t mac[EVP_MAX_MD_SIZE];
    unsigned n = 0;
    TRY_ALLOC(HMAC(EVP_sha256(), secret.data, secret.len, content.p, content.n, mac, &n));
    TRY(buf_append_str(out, " v1,"));
    return b64_encode(out, slice_make(mac, n));
}

enum err webhook_signature_fields(const Pb__Webhook *w, const char *id, uint64_t now_s, struct slice body,
                                  struct buf *out)
{
    SCOPED_BUF(content, SIZE_MAX / 2);
    TRY(buf_printf(&content, "%s.%" PRIu64 ".", id, now_s));
    TRY(buf_append_slice(&content, body));
    TRY(buf_printf(out, "webhook-id: %s\r\nwebhook-timestamp: %" PRIu64 "\r\nwebhook-signature:", id, now_s));
    TRY(signature_append(w->secret, buf_slice(&content), out));
    if (w->previous_secret.len > 0) {
        TRY(signature_append(w->previous_secret, buf_slice(&content), out));
    }
    return buf_append_str(out, "\r\n");
}
