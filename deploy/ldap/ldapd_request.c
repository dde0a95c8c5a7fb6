#include "deploy/ldap/ldapd_request.h"

#include <jansson.h>

#include "frontend/http/http_request.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

static void json_release(json_t **json)
{
    json_decref(*json);
}

/* Jansson refuses texts with a NUL. */
static enum err request_body_read(struct slice body, struct arena *arena, struct ldapd_request *io)
{
    SCOPED(json_release) json_t *json = json_loadb((const char *)body.p, body.n, JSON_REJECT_DUPLICATES, NULL);
    const char *user = json_string_value(json_object_get(json, "user"));
    const char *password = json_string_value(json_object_get(json, "password"));
    if (user == NULL || user[0] == '\0' || password == NULL) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    io->user = arena_strdup(arena, user);
    io->password = arena_strdup(arena, password);
    if (io->user == NULL || io->password == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static enum err request_bearer_read(struct slice authorization, struct arena *arena, struct ldapd_request *io)
{
    if (!slice_ieq_str(piece_cut(&authorization, ' '), "Bearer")) {
        return OK;
    }
    io->bearer = slice_str(arena_slice_str(arena, slice_trim(authorization)));
    TRY_ALLOC(io->bearer.p);
    return OK;
}

enum err ldapd_request_parse(struct slice input, struct arena *arena, struct ldapd_request *out)
{
    SCOPED(http_request_fini) struct http_request http = {.stage = HTTP_REQUEST_HEAD};
    struct slice rest = slice_sub(input, 0, LDAPD_REQUEST_BYTES_MAX);
    http_request_init(&http, LDAPD_REQUEST_BYTES_MAX);
    TRY(http_request_feed(&http, &rest));
    if (http.stage == HTTP_REQUEST_BODY) {
        TRY(http_request_feed(&http, &rest));
    }
    struct ldapd_request request = {.complete = http.stage == HTTP_REQUEST_COMPLETE};
    if (!request.complete && input.n >= LDAPD_REQUEST_BYTES_MAX) {
        return ERR_LIMIT;
    }
    if (request.complete) {
        if (!slice_eq_str(http.method, "POST")) {
            return ERR_HERE(ERR_PROTOCOL);
        }
        TRY(request_bearer_read(http_request_field(&http, "Authorization"), arena, &request));
        TRY(request_body_read(buf_slice(&http.body), arena, &request));
    }
    *out = request;
    return OK;
}
