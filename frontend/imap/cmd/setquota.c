#include "frontend/imap/session/imap_session.h"

/* setquota-resource = resource-name SP resource-limit */
static bool parse_resource(struct imap_cursor *c)
{
    struct slice name;
    uint64_t limit;
    return imap_parse_atom(c, &name) && imap_parse_sp(c) && imap_parse_number63(c, &limit);
}

/* setquota = "SETQUOTA" SP quota-root-name SP "(" [setquota-resource *(SP setquota-resource)] ")" */
static bool setquota_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct slice root;
    (void)cmd;
    if (!imap_parse_sp(c) || !imap_parse_astring(c, &root) || !imap_parse_sp(c) || !imap_parse_open(c)) {
        return false;
    }
    while (imap_take_sp(c)) {
        if (!parse_resource(c)) {
            return false;
        }
    }
    return imap_parse_close(c) && imap_parse_end(c);
}

/* QUOTASET is not announced, but to clients of RFC 2087 the command is a part of QUOTA. */
static enum err setquota_run(struct imap_session *s, struct imap_command *cmd)
{
    (void)s;
    return imap_no(cmd, "NOPERM", "Only the postmaster can set a quota");
}

IMAP_CMD(setquota) = {
    .name = "SETQUOTA",
    .states = IMAP_STATES_LOGGED_IN,
    .parse = setquota_parse,
    .run = setquota_run,
};
