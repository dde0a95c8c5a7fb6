#include "deploy/ldap/ldapd_request.h"

#include <jansson.h>

#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define HEAD_END "\r\n\r\n"

struct request_head {
    bool has_length;
    uint64_t length;
    struct slice bearer;
};

/* field-line = field-name ":" OWS field-value OWS */
static enum err request_field_read(struct slice line, struct request_head *io)
{
    struct slice name = piece_cut(&line, ':');
    struct slice value = slice_trim(line);
    if (slice_ieq_str(name, "Transfer-Encoding")) {
        return ERR_PROTOCOL;
    }
    if (slice_ieq_str(name, "Content-Length")) {
        if (io->has_length || slice_u64(value, &io->length) != OK) {
            return ERR_PROTOCOL;
        }
        io->has_length = true;
    }
    if (slice_ieq_str(name, "Authorization") && slice_ieq_str(piece_cut(&value, ' '), "Bearer")) {
        io->bearer = slice_trim(value);
    }
    return OK;
}

static enum err request_head_read(struct slice head, struct request_head *io)
{
    struct slice first = piece_cut(&head, '\n');
    if (!slice_eq_str(piece_cut(&first, ' '), "POST")) {
        return ERR_PROTOCOL;
    }
    while (head.n > 0) {
        TRY(request_field_read(piece_cut(&head, '\n'), io));
    }
    if (io->length == 0) {
        return ERR_PROTOCOL;
    }
    return OK;
}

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
        return ERR_PROTOCOL;
    }
    io->user = arena_strdup(arena, user);
    io->password = arena_strdup(arena, password);
    if (io->user == NULL || io->password == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

enum err ldapd_request_parse(struct slice input, struct arena *arena, struct ldapd_request *out)
{
    struct request_head head = {.has_length = false};
    input = slice_sub(input, 0, LDAPD_REQUEST_BYTES_MAX);
    const uint8_t *end = input.n == 0 ? NULL : memmem(input.p, input.n, HEAD_END, strlen(HEAD_END));
    if (end == NULL && input.n == LDAPD_REQUEST_BYTES_MAX) {
        return ERR_LIMIT;
    }
    if (end == NULL) {
        *out = (struct ldapd_request){.complete = false};
        return OK;
    }
    const size_t head_bytes = (size_t)(end - input.p) + strlen(HEAD_END);
    TRY(request_head_read(slice_sub(input, 0, head_bytes), &head));
    if (head.length > LDAPD_REQUEST_BYTES_MAX - head_bytes) {
        return ERR_LIMIT;
    }
    struct ldapd_request request = {.complete = input.n >= head_bytes + head.length};
    if (request.complete) {
        request.bearer = head.bearer;
        TRY(request_body_read(slice_sub(input, head_bytes, head_bytes + head.length), arena, &request));
    }
    *out = request;
    return OK;
}
