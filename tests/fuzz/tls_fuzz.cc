/* What a client sends in a TLS handshake, to port 25 and to a port with logins. However it is cut, the handshake comes
 * equally far, and recorded bytes never complete one. */
#include <initializer_list>

extern "C" {
#include "frontend/net/tls.h"
#include "frontend/net/tls_identity.h"
#include "frontend/net/tls_session.h"
#include "proto/base/assert.h"
#include "proto/base/scope.h"
#include "proto/tls/self_signed.h"
}

namespace
{

tls_context *context_make()
{
    tls_context *context;
    tls_config config = {};
    SCOPED_BUF(why, 8192);
    config.hostname = "mail.test";
    ASSERT(tls_context_new(&context) == OK && tls_context_load(context, &config, &why) == OK);
    for (const char *name : {"mail.test", "*.other.test"}) {
        tls_identity *identity;
        SCOPED_BUF(certificate, 8192);
        SCOPED_BUF(key, 8192);
        ASSERT(self_signed_make(name, &certificate, &key) == OK);
        ASSERT(tls_identity_parse(buf_slice(&certificate), buf_slice(&key), &identity, &why) == OK);
        ASSERT(tls_context_put(context, name, &identity, 1) == OK);
        tls_identity_unref(identity);
    }
    return context;
}

/* alpn: NULL on port 25. */
tls_progress handshake(slice input, const char *alpn, size_t piece)
{
    static tls_context *const context = context_make();
    tls_session *session;
    tls_progress progress = TLS_PROGRESS_MORE;
    SCOPED_BUF(in, input.n);
    ASSERT(tls_session_new(context, alpn, &in, &session) == OK);
    ASSERT(alpn != nullptr || tls_session_allow_legacy(session) == OK);
    for (size_t at = 0; at < input.n && progress == TLS_PROGRESS_MORE; at += piece) {
        ASSERT(buf_append_slice(&in, slice_sub(input, at, at + piece)) == OK);
        progress = tls_session_handshake(session);
    }
    tls_session_free(session);
    return progress;
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    for (const char *alpn : {static_cast<const char *>(nullptr), "imap"}) {
        const tls_progress whole = handshake(slice_make(data, size), alpn, size);
        ASSERT(whole != TLS_PROGRESS_DONE && whole == handshake(slice_make(data, size), alpn, size % 13 + 1));
    }
    return 0;
}
