#include "frontend/backend/folders.h"
#include "frontend/imap/mailboxes/imap_metadata.h"
#include "frontend/imap/session/imap_send.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

struct getmetadata_args {
    char *mailbox;
    uint32_t value_bytes_max;
    uint32_t depth;
    char *names[METADATA_NAMES_MAX];
    size_t n;
};

/* getmetadata-option = "MAXSIZE" SP number / "DEPTH" SP ("0" / "1" / "infinity") */
static bool parse_get_option(struct imap_cursor *c, struct getmetadata_args *a)
{
    if (imap_take_word(c, "MAXSIZE")) {
        return imap_parse_sp(c) && imap_parse_number(c, &a->value_bytes_max);
    }
    if (!imap_take_word(c, "DEPTH") || !imap_parse_sp(c)) {
        return imap_parse_fail(c, "Unknown GETMETADATA option");
    }
    if (imap_take_word(c, "infinity")) {
        a->depth = UINT32_MAX;
        return true;
    }
    return (imap_parse_number(c, &a->depth) && a->depth <= 1) || imap_parse_fail(c, "DEPTH is 0, 1 or infinity");
}

/* ["(" getmetadata-option *(SP getmetadata-option) ")" SP]. A list of entries does not begin with a letter. */
static bool parse_get_options(struct imap_cursor *c, struct getmetadata_args *a)
{
    struct imap_cursor ahead = *c;
    if (!imap_take_open(&ahead) || imap_peek(&ahead) == '/' || imap_at_string(&ahead)) {
        return true;
    }
    *c = ahead;
    while (imap_take_sp(c)) {
        if (!parse_get_option(c, a)) {
            return false;
        }
    }
    return imap_parse_close(c) && imap_parse_sp(c);
}

/* entries = entry / "(" entry *(SP entry) ")" */
static bool parse_entries(struct imap_cursor *c, struct getmetadata_args *a)
{
    bool list = imap_take_open(c);
    do {
        if (a->n == METADATA_NAMES_MAX) {
            return imap_parse_over_limit(c, "Too many entries, ask for fewer at a time");
        }
        if (!imap_parse_entry(c, metadata_name_is_readable, &a->names[a->n++])) {
            return false;
        }
    } while (list && imap_take_sp(c));
    return !list || imap_parse_close(c);
}

/* getmetadata = "GETMETADATA" [SP getmetadata-options] SP mailbox SP entries
 * The RFC's examples have the options behind the mailbox, and so have some clients. */
static bool getmetadata_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct getmetadata_args *a = arena_zalloc(c->arena, sizeof(*a));
    if (a == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = a;
    a->value_bytes_max = UINT32_MAX;
    return imap_parse_sp(c) && parse_get_options(c, a) && imap_parse_metadata_mailbox(c, &a->mailbox) &&
           imap_parse_sp(c) && parse_get_options(c, a) && parse_entries(c, a) && imap_parse_end(c);
}

/* The one METADATA response, which is written as the pages come. */
struct listing {
    struct imap_session *s;
    const struct getmetadata_args *args;
    struct imap_location at;
    bool begun;
    bool found[METADATA_NAMES_MAX];
    size_t longest_bytes; /* of the values that MAXSIZE has left out */
    char after[METADATA_NAME_BYTES_MAX + 1];
};

static void listing_name(struct listing *l, const char *name)
{
    struct imap_out *o = &l->s->out;
    if (l->begun) {
        imap_out_char(o, ' ');
    } else {
        imap_out_str(o, "* METADATA ");
        imap_out_mailbox(o, l->args->mailbox);
        imap_out_str(o, " (");
    }
    l->begun = true;
    imap_out_astring(o, slice_str(name));
    imap_out_char(o, ' ');
}

/* A name that the client has asked for is given back as the client spells it. */
static const char *listing_find(struct listing *l, const char *name)
{
    for (size_t i = 0; i < l->args->n; i++) {
        if (slice_ieq_str(slice_str(name), l->args->names[i])) {
            l->found[i] = true;
            name = l->args->names[i];
        }
    }
    return name;
}

static void listing_add(struct listing *l, const char *name, struct slice value)
{
    name = listing_find(l, name);
    if (value.n > l->args->value_bytes_max) {
        l->longest_bytes = size_max(l->longest_bytes, value.n);
        return;
    }
    listing_name(l, name);
    if (slice_find(value, 0) < value.n) {
        imap_send_literal8(l->s, value);
    } else {
        imap_out_string(&l->s->out, value);
    }
}

static enum err listing_page(struct listing *l, bool *out_more)
{
    Pb__ReadMetadata req = PB__READ_METADATA__INIT;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    const Pb__ReadMetadataResult *r = NULL;
    SCOPED_REPLY(reply);
    req.account = l->at.account->id.v;
    req.mailbox = (char *)(uintptr_t)l->at.name;
    req.names = (char **)(uintptr_t)l->args->names;
    req.n_names = l->args->n;
    req.depth = l->args->depth;
    req.after = l->after;
    TRY(imap_call(l->s, l->at.account, rpc_metadata(&req, &r), &arena, &reply));
    for (size_t i = 0; i < r->n_entries; i++) {
        const Pb__MetadataEntry *entry = r->entries[i];
        if (strlen(entry->name) >= sizeof(l->after) || strcmp(entry->name, l->after) <= 0) {
            return ERR_HERE(ERR_CORRUPT); /* it might never end */
        }
        memcpy(l->after, entry->name, strlen(entry->name) + 1);
        listing_add(l, entry->name, slice_make(entry->value.data, entry->value.len));
    }
    *out_more = r->more && r->n_entries > 0;
    return OK;
}

static enum err listing_special_use(struct listing *l)
{
    const struct getmetadata_args *a = l->args;
    struct folder folder = {.use = SPECIAL_USE_NONE};
    bool wanted = false;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    for (size_t i = 0; i < a->n; i++) {
        wanted = wanted || metadata_name_is_within(slice_str(IMAP_SPECIAL_USE_ENTRY), slice_str(a->names[i]), a->depth);
    }
    if (!wanted || a->mailbox[0] == '\0' || imap_is_shared(l->s, l->at.account)) {
        return OK;
    }
    enum err e = folders_find_named(l->s->cfg->backend, &l->s->account, a->mailbox, &arena, &folder);
    if (e != OK && e != ERR_NOTFOUND) { /* a folder that is \NoSelect is not found */
        return e;
    }
    if (folder.use != SPECIAL_USE_NONE) {
        listing_add(l, IMAP_SPECIAL_USE_ENTRY, slice_str(folders_use_name(folder.use)));
    }
    return OK;
}

static enum err listing_fill(struct listing *l)
{
    for (bool more = true; more && l->s->out.err == OK;) {
        TRY(listing_page(l, &more));
    }
    TRY(listing_special_use(l));
    for (size_t i = 0; i < l->args->n && l->args->depth == 0; i++) {
        if (!l->found[i]) {
            listing_name(l, listing_find(l, l->args->names[i]));
            imap_out_str(&l->s->out, "NIL");
        }
    }
    return OK;
}

static enum err getmetadata_run(struct imap_session *s, struct imap_command *cmd)
{
    struct listing l = {.s = s, .args = cmd->args};
    if (!imap_metadata_capable(s)) {
        return ERR_UNSUPPORTED;
    }
    TRY(imap_locate(s, l.args->mailbox, cmd->arena, &l.at));
    enum err e = listing_fill(&l);
    if (l.begun) {
        imap_out_str(&s->out, ")\r\n");
    }
    if (e != OK || l.longest_bytes == 0) {
        return e;
    }
    return imap_ok(cmd, arena_printf(cmd->arena, "METADATA LONGENTRIES %zu", l.longest_bytes), NULL);
}

IMAP_CMD(getmetadata) = {
    .name = "GETMETADATA",
    .capability = "METADATA",
    .capable = imap_metadata_capable,
    .states = IMAP_STATES_LOGGED_IN,
    .parse = getmetadata_parse,
    .run = getmetadata_run,
};
