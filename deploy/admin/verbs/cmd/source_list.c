#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/directory/source.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_cell source_list_rows[] = {
    {"name", CELL_TEXT, "the source's name"},
    {"options", CELL_TEXT, "the other cells, as options of `source add`", .only = FORMS_TEXT, .before = " "},
    {"imap", CELL_TEXT, "its IMAP server; empty without one", .only = FORM_JSON},
    {"pop3", CELL_TEXT, "its POP3 server", .only = FORM_JSON},
    {"managesieve", CELL_TEXT, "its ManageSieve server", .only = FORM_JSON},
    {"lmtp", CELL_TEXT, "its LMTP server", .only = FORM_JSON},
    {"tls", CELL_TEXT, "verify, require, may or off", .only = FORM_JSON},
    {"ca", CELL_BOOL, "whether it has certificate authorities of its own", .only = FORM_JSON},
    {"user", CELL_TEXT, "the master user", .only = FORM_JSON},
    {"connections", CELL_NUMBER, "how many accounts are read at once; 0: not set", .only = FORM_JSON},
    {"maildir", CELL_TEXT, "the path of an account's Maildir", .only = FORM_JSON},
    {"layout", CELL_TEXT, "maildir++ or fs", .only = FORM_JSON},
    {"scripts", CELL_TEXT, "the path of its Sieve scripts", .only = FORM_JSON},
    {"active_script", CELL_TEXT, "the path of the link to the active one", .only = FORM_JSON},
    {"prefix", CELL_TEXT, "what clients see in front of each folder", .only = FORM_JSON},
    {"separator", CELL_TEXT, "what they see between the levels", .only = FORM_JSON},
    {"uidl_format", CELL_TEXT, "Dovecot's pop3_uidl_format", .only = FORM_JSON},
    {"uses", CELL_TEXT, "as `uses` of a new source takes them", .only = FORM_JSON},
    {"login_format", CELL_TEXT, "the name with which the master user logs in for an account", .only = FORM_JSON},
    {"token_url", CELL_TEXT, "where it gets its token", .only = FORM_JSON},
    {"token_scope", CELL_TEXT, "the scope of that token", .only = FORM_JSON},
    {"estimated_sizes", CELL_BOOL, "whether its sizes are said to be estimates", .only = FORM_JSON},
    {"skip_folders", CELL_TEXT, "as `skip_folders` of a new source takes them", .only = FORM_JSON},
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
    .help = "list the old servers from which accounts move in, without passwords",
    .rows = source_list_rows,
    .forms = FORMS_ALL,
    .run = source_list_run,
    .route = "GET /v1/sources",
};
