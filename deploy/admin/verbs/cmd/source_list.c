#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/directory/source.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_cell source_list_rows[] = {
    {"name", CELL_TEXT, "Name of the source, that is, of the old server that accounts are migrated from."},
    {"options", CELL_TEXT, "Settings of the source (the old server), written as options of `source add`.",
     .only = FORMS_TEXT, .before = " "},
    {"imap", CELL_TEXT, "Host and port of the IMAP service on the old server. Empty if none is configured.",
     .only = FORM_JSON},
    {"pop3", CELL_TEXT, "Host and port of the POP3 service on the old server. Empty if none is configured.",
     .only = FORM_JSON},
    {"managesieve", CELL_TEXT,
     "Host and port of the ManageSieve service on the old server. Empty if none is configured.", .only = FORM_JSON},
    {"lmtp", CELL_TEXT, "Host and port of the LMTP service on the old server. Empty if none is configured.",
     .only = FORM_JSON},
    {"tls", CELL_TEXT, "TLS policy for connections to the old server: `verify`, `require`, `may` or `off`.",
     .only = FORM_JSON},
    {"ca", CELL_BOOL, "Whether custom CA certificates are configured for connections to the old server.",
     .only = FORM_JSON},
    {"user", CELL_TEXT, "Name of the master user on the old server.", .only = FORM_JSON},
    {"connections", CELL_NUMBER,
     "Maximum number of accounts that are read from the old server at the same time. 0 means that no limit is set.",
     .only = FORM_JSON},
    {"maildir", CELL_TEXT, "Path pattern of each account's Maildir on the old server.", .only = FORM_JSON},
    {"layout", CELL_TEXT, "Layout of the folders in the old server's Maildirs: `maildir++` or `fs`.",
     .only = FORM_JSON},
    {"scripts", CELL_TEXT, "Path of the directory that contains an account's Sieve scripts on the old server.",
     .only = FORM_JSON},
    {"active_script", CELL_TEXT, "Path of the symbolic link to an account's active Sieve script on the old server.",
     .only = FORM_JSON},
    {"prefix", CELL_TEXT, "Namespace prefix that the old server's IMAP clients see in front of each folder name.",
     .only = FORM_JSON},
    {"separator", CELL_TEXT, "Hierarchy separator that the old server's IMAP clients see in folder names.",
     .only = FORM_JSON},
    {"uidl_format", CELL_TEXT, "Format of POP3 UIDLs on the old server, as in Dovecot's pop3_uidl_format setting.",
     .only = FORM_JSON},
    {"uses", CELL_TEXT, "Additional special-use folders on the old server, as comma-separated USE=NAME pairs.",
     .only = FORM_JSON},
    {"login_format", CELL_TEXT,
     "Format of the login name with which the master user logs in to an account on the old server.", .only = FORM_JSON},
    {"token_url", CELL_TEXT, "URL from which the master user, acting as an OAuth client, obtains a token for XOAUTH2.",
     .only = FORM_JSON},
    {"token_scope", CELL_TEXT, "OAuth scope that is requested for the master user's token.", .only = FORM_JSON},
    {"estimated_sizes", CELL_BOOL, "Whether the message sizes that the old server reports are treated as estimates.",
     .only = FORM_JSON},
    {"skip_folders", CELL_TEXT, "Comma-separated names of the old server's folders that are not imported.",
     .only = FORM_JSON},
    {NULL},
};

static enum err source_row(struct verb *v, const Pb__Setting *setting, void *user)
{
    const Pb__Source *s = setting->source;
    (void)user;
    VERB_ROW(v, {"name", .text = setting->name}, {"options", .text = verb_source_options(v, s)},
             {"imap", .text = verb_source_server(v, "imap", s->imap)},
             {"pop3", .text = verb_source_server(v, "pop3", s->pop3)},
             {"managesieve", .text = verb_source_server(v, "managesieve", s->managesieve)},
             {"lmtp", .text = verb_source_server(v, "lmtp", s->lmtp)}, {"tls", .text = verb_source_tls(v, s)},
             {"ca", .flag = s->ca.len > 0}, {"user", .text = s->user}, {"connections", .number = s->connections_max},
             {"maildir", .text = s->maildir}, {"layout", .text = verb_source_layout(v, s)},
             {"scripts", .text = s->scripts}, {"active_script", .text = s->active_script},
             {"prefix", .text = s->prefix}, {"separator", .text = s->separator},
             {"uidl_format", .text = s->uidl_format}, {"uses", .text = verb_source_uses(v, s)},
             {"login_format", .text = s->login_format}, {"token_url", .text = s->token_url},
             {"token_scope", .text = s->token_scope}, {"estimated_sizes", .flag = s->estimates_sizes},
             {"skip_folders", .text = verb_source_skipped(v, s)});
    return OK;
}

static enum err source_list_run(struct verb *v)
{
    return verb_setting_list(v, PB__SETTING_KIND__SETTING_SOURCE, source_row, NULL);
}

VERB(source_list) = {
    .name = "source list",
    .group = GROUP_MOVING_IN,
    .help = "list the old servers that accounts are migrated from; passwords are not shown",
    .rows = source_list_rows,
    .forms = FORMS_ALL,
    .run = source_list_run,
    .route = "GET /v1/sources",
};
