#include "frontend/imap/session/imap_session.h"
#include "proto/base/log.h"

struct id_args {
    struct slice name;
    struct slice version;
    struct slice origin; /* a webmail's user */
};

static bool parse_field(struct imap_cursor *c, struct id_args *a)
{
    struct slice key;
    struct slice value;
    if (!imap_parse_astring(c, &key) || !imap_parse_sp(c) || !imap_parse_nstring(c, &value)) {
        return false;
    }
    if (slice_ieq_str(key, "name")) {
        a->name = value;
    } else if (slice_ieq_str(key, "version")) {
        a->version = value;
    } else if (slice_ieq_str(key, "x-originating-ip")) {
        a->origin = value;
    }
    return true;
}

/* id = "ID" SP ("(" [string SP nstring *(SP string SP nstring)] ")" / nil) */
static bool id_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct id_args *a = arena_zalloc(c->arena, sizeof(*a));
    if (a == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = a;
    if (!imap_parse_sp(c)) {
        return false;
    }
    if (imap_take_option(c, "NIL")) {
        return imap_parse_end(c);
    }
    if (!imap_parse_open(c)) {
        return false;
    }
    while (imap_take_sp(c)) {
        if (!parse_field(c, a)) {
            return false;
        }
    }
    return imap_parse_close(c) && imap_parse_end(c);
}

static enum err id_run(struct imap_session *s, struct imap_command *cmd)
{
    const struct id_args *a = cmd->args;
    log_debug("imap.id", "client", LOG_SLICE("name", a->name), LOG_SLICE("version", a->version),
              LOG_STR("ip", conn_peer_ip(s->conn)), LOG_U64("conn", conn_id(s->conn)));
    if (a->origin.n > 0 && a->origin.n < sizeof(s->origin)) {
        memcpy(s->origin, a->origin.p, a->origin.n);
        s->origin[a->origin.n] = '\0';
    }
    imap_out_str(&s->out, "* ID (\"name\" \"Pillarbox\" \"version\" \"" PB_RELEASE "\")\r\n");
    return OK;
}

IMAP_CMD(id) = {
    .name = "ID",
    .capability = "ID",
    .states = IMAP_STATES_ALL,
    .parse = id_parse,
    .run = id_run,
};
