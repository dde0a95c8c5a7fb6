#include "frontend/route/smarthost.h"

#include "frontend/dns/endpoint.h"
#include "proto/base/bom.h"
#include "proto/base/explain.h"
#include "proto/base/file.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define USER_BYTES_MAX 255
#define PASSWORD_BYTES_MAX 1024
#define IMPLICIT_TLS_SCHEME "smtps://"

static bool has_control(struct slice text)
{
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] < ' ' || text.p[i] == 0x7f) {
            return true;
        }
    }
    return false;
}

static enum err options_check(const struct smarthost_options *o, struct buf *why)
{
    bool off = strcmp(o->tls, "off") == 0;
    bool login = o->user[0] != '\0';
    if (!off && strcmp(o->tls, "may") != 0 && strcmp(o->tls, "require") != 0 && strcmp(o->tls, "verify") != 0) {
        return EXPLAIN(why, ERR_INVAL, "the TLS mode must be `verify`, `require`, `may` or `off`");
    }
    if (login != (o->password_file[0] != '\0')) {
        return EXPLAIN(why, ERR_INVAL, "a smarthost login needs both a user and a password file");
    }
    if (login && off) {
        return EXPLAIN(why, ERR_INVAL, "a smarthost login requires TLS, because a password is never sent without TLS");
    }
    if (strlen(o->user) > USER_BYTES_MAX || has_control(slice_str(o->user))) {
        return EXPLAIN(why, ERR_INVAL, "the smarthost's user name must be one line of up to %d bytes", USER_BYTES_MAX);
    }
    return OK;
}

enum err password_file_trim(const char *path, struct buf *text, struct buf *why)
{
    bom_drop(text);
    struct slice line = buf_slice(text);
    while (line.n > 0 && (line.p[line.n - 1] == '\n' || line.p[line.n - 1] == '\r')) {
        line.n--;
    }
    if (line.n == 0 || line.n > PASSWORD_BYTES_MAX || has_control(line)) {
        return EXPLAIN(why, ERR_INVAL, "%s must hold one line of UTF-8 that contains a password of up to %d bytes",
                       path, PASSWORD_BYTES_MAX);
    }
    buf_truncate(text, line.n);
    return OK;
}

/* What all smarthosts of the list have in common. */
static enum err common_make(const struct smarthost_options *o, struct arena *arena, Pb__Smarthost *common,
                            struct buf *why)
{
    SCOPED(buf_wipe) struct buf password = {.limit_bytes = PASSWORD_FILE_BYTES_MAX};
    TRY(options_check(o, why));
    if (o->password_file[0] != '\0') {
        TRY(o->read != NULL ? o->read(o->reader, &password, why) : file_read(o->password_file, &password, why));
        TRY(password_file_trim(o->password_file, &password, why));
    }
    common->tls = arena_strdup(arena, o->tls);
    common->user = arena_strdup(arena, o->user);
    common->password = arena_slice_str(arena, buf_slice(&password));
    if (common->tls == NULL || common->user == NULL || common->password == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static enum err smarthost_parse(struct slice text, Pb__Smarthost s, struct arena *arena, Pb__Smarthost **out,
                                struct buf *why)
{
    struct endpoint endpoint = {.port = 0};
    s.implicit_tls = slice_istarts_with(text, IMPLICIT_TLS_SCHEME);
    if (s.implicit_tls) {
        text = slice_sub(text, strlen(IMPLICIT_TLS_SCHEME), text.n);
        endpoint.port = SMARTHOST_IMPLICIT_TLS_PORT;
    }
    if (endpoint_parse(text, endpoint.port, &endpoint) != OK) { /* not quoted: it may be a URL with a password */
        return EXPLAIN(why, ERR_INVAL,
                       "a smarthost must be `host`, `host:port` or `[IPv6]:port`; separate several with commas");
    }
    s.host = arena_slice_str(arena, endpoint.host);
    s.port = endpoint.port;
    Pb__Smarthost *copy = arena_dup(arena, &s, sizeof(s));
    if (s.host == NULL || copy == NULL) {
        return ERR_NOMEM;
    }
    *out = copy;
    return OK;
}

enum err smarthosts_parse(const struct smarthost_options *options, struct arena *arena, Pb__Route *route,
                          struct buf *why)
{
    struct slice list = slice_str(options->list);
    Pb__Smarthost common = PB__SMARTHOST__INIT;
    if (list.n == 0) {
        return OK;
    }
    TRY(common_make(options, arena, &common, why));
    route->smarthosts = arena_calloc(arena, SMARTHOSTS_MAX, sizeof(Pb__Smarthost *));
    TRY_ALLOC(route->smarthosts);
    for (route->n_smarthosts = 0; list.n > 0; route->n_smarthosts++) {
        if (route->n_smarthosts == SMARTHOSTS_MAX) {
            return EXPLAIN(why, ERR_LIMIT, "at most %d smarthosts can be configured", SMARTHOSTS_MAX);
        }
        TRY(smarthost_parse(piece_take(&list, ','), common, arena, &route->smarthosts[route->n_smarthosts], why));
    }
    return OK;
}

enum err smarthosts_check(const struct smarthost_options *options, struct buf *why)
{
    const struct smarthost_options without_login = {options->list, options->tls, "", ""};
    Pb__Route route = PB__ROUTE__INIT;
    SCOPED_ARENA(arena, 64 * 1024);
    if (options->list[0] == '\0') {
        return OK;
    }
    TRY(options_check(options, why));
    return smarthosts_parse(&without_login, &arena, &route, why);
}
