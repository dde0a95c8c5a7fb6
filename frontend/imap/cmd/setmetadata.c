#include "frontend/imap/mailboxes/imap_metadata.h"
#include "proto/base/scope.h"

#define CODE_MAXSIZE "METADATA MAXSIZE 65536"
_Static_assert(METADATA_VALUE_BYTES_MAX == 65536, "CODE_MAXSIZE names the limit");

struct setmetadata_args {
    char *mailbox;
    Pb__MetadataChange *changes[METADATA_NAMES_MAX];
    size_t n; /* may be larger than the array */
    size_t bytes;
    bool has_long_value;
};

/* value = nstring / literal8 */
static bool parse_entry_value(struct imap_cursor *c, struct slice *out)
{
    (void)imap_take_binary_mark(c);
    return imap_parse_nstring(c, out);
}

/* entry-value = entry SP value */
static bool parse_change(struct imap_cursor *c, struct setmetadata_args *a)
{
    Pb__MetadataChange change = PB__METADATA_CHANGE__INIT;
    struct slice value;
    if (!imap_parse_entry(c, metadata_name_is_valid, &change.name) || !imap_parse_sp(c) ||
        !parse_entry_value(c, &value)) {
        return false;
    }
    change.remove = value.p == NULL;
    change.value = (ProtobufCBinaryData){.len = value.n, .data = (uint8_t *)(uintptr_t)value.p};
    a->bytes += strlen(change.name) + value.n;
    a->has_long_value = a->has_long_value || value.n > METADATA_VALUE_BYTES_MAX;
    if (a->n++ >= METADATA_NAMES_MAX) {
        return true;
    }
    a->changes[a->n - 1] = arena_dup(c->arena, &change, sizeof(change));
    return a->changes[a->n - 1] != NULL || imap_parse_nomem(c);
}

/* setmetadata = "SETMETADATA" SP mailbox SP "(" entry-value *(SP entry-value) ")" */
static bool setmetadata_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct setmetadata_args *a = arena_zalloc(c->arena, sizeof(*a));
    if (a == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = a;
    if (!imap_parse_sp(c) || !imap_parse_metadata_mailbox(c, &a->mailbox) || !imap_parse_sp(c) || !imap_parse_open(c)) {
        return false;
    }
    do {
        if (!parse_change(c, a)) {
            return false;
        }
    } while (imap_take_sp(c));
    return imap_parse_close(c) && imap_parse_end(c);
}

static bool changes_entry(const struct setmetadata_args *a, const char *name)
{
    for (size_t i = 0; i < a->n; i++) {
        if (slice_ieq_str(slice_str(a->changes[i]->name), name)) {
            return true;
        }
    }
    return false;
}

static enum err setmetadata_send(struct imap_session *s, struct imap_command *cmd)
{
    struct setmetadata_args *a = cmd->args;
    Pb__OpMetadataSet req = PB__OP_METADATA_SET__INIT;
    struct imap_location at;
    SCOPED_REPLY(reply);
    TRY(imap_locate(s, a->mailbox, cmd->arena, &at));
    req.account = at.account->id.v;
    req.mailbox = (char *)(uintptr_t)at.name;
    req.changes = a->changes;
    req.n_changes = a->n;
    if (changes_entry(a, METADATA_SCRIPT_ENTRY)) {
        TRY(backend_session_confirm(s->cfg->backend, &s->account));
    }
    enum err e = imap_call(s, at.account, rpc_metadata_set(&req), cmd->arena, &reply);
    if (e == ERR_LIMIT) {
        return imap_no(cmd, "METADATA TOOMANY", "The mailbox or the account has too many entries");
    }
    if (e == ERR_QUOTA) {
        return imap_no(cmd, "OVERQUOTA", "The entries of the mailbox or of the account take too much room");
    }
    return e;
}

static enum err setmetadata_run(struct imap_session *s, struct imap_command *cmd)
{
    const struct setmetadata_args *a = cmd->args;
    bool server = a->mailbox[0] == '\0';
    if (!imap_metadata_capable(s)) {
        return ERR_UNSUPPORTED;
    }
    if (a->has_long_value) {
        return imap_no(cmd, CODE_MAXSIZE, "A value is too large");
    }
    if (a->n > METADATA_NAMES_MAX || a->bytes > METADATA_REQUEST_BYTES_MAX) {
        return imap_no(cmd, "LIMIT", "Too much for one command, set fewer entries at a time");
    }
    if (server && changes_entry(a, "/shared/admin")) { /* RFC 5464, 3.2.1.1 */
        return imap_no(cmd, "NOPERM", "This entry is read-only");
    }
    if (!server && changes_entry(a, IMAP_SPECIAL_USE_ENTRY)) {
        return imap_no(cmd, "USEATTR", "A mailbox gets its special use when it is created");
    }
    return setmetadata_send(s, cmd);
}

IMAP_CMD(setmetadata) = {
    .name = "SETMETADATA",
    .states = IMAP_STATES_LOGGED_IN,
    .too_large = CODE_MAXSIZE,
    .parse = setmetadata_parse,
    .run = setmetadata_run,
};
