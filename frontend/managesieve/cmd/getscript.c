#include "frontend/managesieve/managesieve_session.h"
#include "proto/base/scope.h"

/* RFC 5804, 2.9. The script is always a literal, since some clients expect nothing else. */
static enum err managesieve_getscript(struct managesieve_session *s, const struct managesieve_value *args)
{
    struct slice text;
    SCOPED_ARENA(arena, MANAGESIEVE_ARENA_BYTES);
    enum err result = script_store_get(s->cfg->backend, &s->account, args[0].name, &arena, &text);
    if (result != OK) {
        return managesieve_reply_result(s, result);
    }
    if (!managesieve_script_reserve(s, text.n)) { /* a slow client keeps it in memory */
        return managesieve_reply_result(s, ERR_OVERLOAD);
    }
    TRY(managesieve_write_literal(s, text));
    TRY(conn_write_str(s->conn, "\r\n"));
    return managesieve_reply_result(s, OK);
}

MANAGESIEVE_CMD(getscript) = {
    .name = "GETSCRIPT",
    .states = MANAGESIEVE_LOGGED_IN,
    .args = {MANAGESIEVE_ARG_NAME},
    .syntax = "\"name\"",
    .run = managesieve_getscript,
};
