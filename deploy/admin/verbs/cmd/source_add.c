#include "deploy/admin/readers/maildir/maildir_probe.h"
#include "deploy/admin/readers/maildir/maildir_reader.h"
#include "deploy/admin/readers/protocols/source_probe.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/walk.h"
#include "deploy/admin/verbs/apply/nested.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/directory/source.h"
#include "frontend/backend/folders.h"
#include "frontend/dns/endpoint.h"
#include "frontend/external/external_url.h"
#include "frontend/net/tls_clients.h"
#include "frontend/route/smarthost.h"
#include "frontend/source/source_name.h"
#include "proto/base/explain.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "proto/mail/namespace.h"
#include "proto/message/domain_name.h"

#define TEXT_BYTES_MAX 4096 /* of each option */
#define CA_BYTES_MAX (48 * 1024)
#define REASON_BYTES_MAX 8192

static const struct verb_param source_add_params[] = {
    {"name", PARAM_TEXT, PARAM_SUBJECT, "Name of the source (the old server), for use with `account import --source`.",
     .summary = "Name of the source (the old server), for use in the `source` parameter of an import."},
    {"imap", PARAM_TEXT, PARAM_OPTION, "Host and port of the IMAP service on the old server.", .label = "HOST:PORT"},
    {"pop3", PARAM_TEXT, PARAM_OPTION, "Host and port of the POP3 service on the old server.", .label = "HOST:PORT"},
    {"managesieve", PARAM_TEXT, PARAM_OPTION, "Host and port of the ManageSieve service on the old server.",
     .label = "HOST:PORT"},
    {"lmtp", PARAM_TEXT, PARAM_OPTION,
     "Host and port of the LMTP service on the old server. It receives the mail for accounts that the old server still "
     "serves.",
     .label = "HOST:PORT"},
    {"tls", PARAM_CHOICE, PARAM_OPTION,
     "TLS policy for connections to the old server. `verify` requires a valid certificate, `require` accepts any "
     "certificate, `may` uses TLS if it is offered, and `off` never uses TLS.",
     .otherwise = "verify", .choices = VERB_SOURCE_TLS_WORDS},
    {"ca_file", PARAM_INPUT, PARAM_OPTION,
     "CA certificates to trust for connections to the old server, instead of the system's CA certificates.",
     .label = "FILE"},
    {"user", PARAM_TEXT, PARAM_OPTION, "Name of the master user, who can log in to any account on the old server.",
     .label = "MASTER", .otherwise = "", .needs = "password_file"},
    {"password_file", PARAM_INPUT, PARAM_OPTION, "Password of the master user on the old server.", .label = "FILE",
     .needs = "user"},
    {"login_format", PARAM_TEXT, PARAM_OPTION,
     "Format of the combined login name with which the master user logs in to an account on the old server. %m is the "
     "master user, %u the account's login name, %n its local part, and %d its domain.",
     .label = "FORMAT", .otherwise = "", .needs = "user", .excludes = "token_url"},
    {"token_url", PARAM_TEXT, PARAM_OPTION,
     "URL from which the master user, acting as an OAuth client, obtains a token for XOAUTH2.", .label = "URL",
     .otherwise = "", .needs = "user"},
    {"token_scope", PARAM_TEXT, PARAM_OPTION, "OAuth scope to request for the master user's token.", .label = "SCOPE",
     .otherwise = "", .needs = "token_url"},
    {"try", PARAM_TEXT, PARAM_OPTION,
     "Test the master user's login once, by logging in to this user's account on the old server.", .label = "USER",
     .needs = "user"},
    {"connections", PARAM_NUMBER, PARAM_OPTION,
     "Maximum number of accounts that may be read from the old server at the same time.", .label = "N", .min = 1,
     .max = 1000},
    {"estimated_sizes", PARAM_FLAG, PARAM_OPTION,
     "Do not expect the message sizes that the old server reports over IMAP to be exact."},
    {"skip_folders", PARAM_TEXT, PARAM_OPTION,
     "Comma-separated names of folders on the old server to skip because they contain no mail, such as `Calendar`.",
     .label = "NAME,...", .otherwise = ""},
    {"maildir", PARAM_TEXT, PARAM_OPTION,
     "Path of each account's Maildir. %d stands for the account's domain, %n for its local part, and %u for its whole "
     "name.",
     .label = "PATH", .otherwise = ""},
    {"layout", PARAM_CHOICE, PARAM_OPTION, "Layout of the folders in the old server's Maildirs.",
     .otherwise = "maildir++", .choices = VERB_SOURCE_LAYOUT_WORDS},
    {"scripts", PARAM_TEXT, PARAM_OPTION,
     "Path of the directory that contains an account's Sieve scripts on the old server.", .label = "PATH",
     .otherwise = ""},
    {"active_script", PARAM_TEXT, PARAM_OPTION,
     "Path of the symbolic link to an account's active Sieve script on the old server.", .label = "PATH",
     .otherwise = ""},
    {"prefix", PARAM_TEXT, PARAM_OPTION,
     "Namespace prefix that the old server's IMAP clients see in front of each folder name.", .label = "TEXT",
     .otherwise = ""},
    {"separator", PARAM_TEXT, PARAM_OPTION,
     "Hierarchy separator that the old server's IMAP clients see in folder names.", .label = "CHAR", .otherwise = "."},
    {"uidl_format", PARAM_TEXT, PARAM_OPTION,
     "Format of POP3 UIDLs on the old server, as in Dovecot's pop3_uidl_format setting.", .label = "FORMAT",
     .otherwise = "%08Xu%08Xv"},
    {"uses", PARAM_TEXT, PARAM_OPTION,
     "Additional special-use folders on the old server, as comma-separated USE=NAME pairs such as `junk=spam`.",
     .label = "USE=NAME,...", .otherwise = ""},
    {"replace", PARAM_FLAG, PARAM_OPTION, "Replace an existing source (old server) that has the same name."},
    {NULL},
};

static char *option_text(const struct verb *v, const char *name)
{
    return (char *)(uintptr_t)verb_text(v, name);
}

static enum err source_arguments_check(struct verb *v)
{
    const char *name = verb_text(v, "name");
    for (const struct verb_arg *arg = v->args; arg < v->args + v->n_args; arg++) {
        bool may_be_empty = strcmp(arg->name, "prefix") == 0;
        if (arg->text != NULL && ((arg->text[0] == '\0' && !may_be_empty) || !verb_printable(arg->text) ||
                                  strlen(arg->text) > TEXT_BYTES_MAX)) {
            return verb_fail(v, ERR_INVAL, arg->name,
                             CODED("source.bad_text option most",
                                   "the value of `%s` must be 1 to %d bytes long, without control characters"),
                             arg->name, TEXT_BYTES_MAX);
        }
    }
    if (name[0] == '-') {
        return verb_misuse(v, "name", CODED("source.name_dash", "the name must not begin with a dash"));
    }
    if (strlen(name) > VERB_SOURCE_NAME_BYTES_MAX || strchr(name, '.') != NULL ||
        !domain_name_valid(slice_str(name), DOMAIN_DNS)) {
        return verb_fail(
            v, ERR_INVAL, "name",
            CODED("source.bad_name", "a source's name must consist of up to 63 letters, digits, '-' and '_'"));
    }
    if (!verb_given(v, "imap") && !verb_given(v, "maildir")) {
        return verb_fail(v, ERR_INVAL, NULL,
                         CODED("source.no_reader",
                               "a source needs --imap or --maildir, to specify how mail is read from the old server"));
    }
    return OK;
}

/* --- servers --- */

struct server_option {
    const char *name;
    uint16_t port;
    const char *tls_scheme; /* NULL: TLS never starts with the first byte */
    uint16_t tls_port;
    Pb__SourceServer **server;
};

static enum err server_option_read(struct verb *v, const struct server_option *o, Pb__Source__Tls tls)
{
    Pb__SourceServer server = PB__SOURCE_SERVER__INIT;
    struct endpoint endpoint;
    struct slice text = slice_str(verb_text(v, o->name));
    uint16_t port = o->port;
    server.implicit_tls = o->tls_scheme != NULL && slice_istarts_with(text, o->tls_scheme);
    if (server.implicit_tls) {
        text = slice_sub(text, strlen(o->tls_scheme), text.n);
        port = o->tls_port;
    }
    if (endpoint_parse(text, port, &endpoint) != OK) { /* not quoted: it may be a URL with a password */
        return verb_fail(v, ERR_INVAL, o->name,
                         CODED("source.bad_server option", "--%s must have the form HOST, HOST:PORT or [IPv6]:PORT"),
                         o->name);
    }
    server.implicit_tls = server.implicit_tls || endpoint.port == o->tls_port;
    if (server.implicit_tls && tls == PB__SOURCE__TLS__OFF) {
        return verb_fail(
            v, ERR_INVAL, o->name,
            CODED(
                "source.implicit_tls option",
                "the server in --%s accepts only TLS connections (implicit TLS), so it cannot be used with --tls off"),
            o->name);
    }
    server.host = arena_slice_str(&v->arena, endpoint.host);
    server.port = endpoint.port;
    *o->server = arena_dup(&v->arena, &server, sizeof(server));
    if (server.host == NULL || *o->server == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static enum err master_password_read(struct verb *v, Pb__Source *s)
{
    SCOPED_BUF(why, REASON_BYTES_MAX);
    SCOPED(buf_wipe) struct buf text = {.limit_bytes = PASSWORD_FILE_BYTES_MAX};
    TRY(verb_fail_coded(v, verb_read(v, "password_file", &text, &why), "input.unreadable", &why));
    TRY(verb_fail_coded(v, password_file_trim(verb_input_label(v, "password_file"), &text, &why), "input.bad_password",
                        &why));
    s->password = arena_slice_str(&v->arena, buf_slice(&text));
    TRY_ALLOC(s->password);
    return OK;
}

static enum err authorities_try(struct slice pem, struct buf *why)
{
    struct tls_clients *clients;
    struct tls_client *client;
    if (pem.n == 0) {
        return EXPLAIN(why, ERR_INVAL, "the file given as --ca-file is empty");
    }
    TRY(tls_clients_open(NULL, &clients));
    enum err e = tls_clients_get(clients, pem, &client, why);
    tls_clients_close(clients);
    return e;
}

static enum err authorities_read(struct verb *v, Pb__Source *s)
{
    SCOPED_BUF(why, REASON_BYTES_MAX);
    SCOPED_BUF(pem, CA_BYTES_MAX);
    if (s->tls != PB__SOURCE__TLS__VERIFY) {
        return verb_fail(v, ERR_INVAL, "ca_file",
                         CODED("source.ca_needs_verify",
                               "--ca-file needs --tls verify, because the other TLS modes do not check certificates"));
    }
    TRY(verb_fail_coded(v, verb_read(v, "ca_file", &pem, &why), "input.unreadable", &why));
    TRY(verb_fail_coded(v, authorities_try(buf_slice(&pem), &why), "input.bad_authorities", &why));
    s->ca = (ProtobufCBinaryData){pem.len, arena_dup(&v->arena, buf_slice(&pem).p, pem.len)};
    TRY_ALLOC(s->ca.data);
    return OK;
}

static enum err master_login_read(struct verb *v, Pb__Source *s)
{
    struct external_url url;
    SCOPED_BUF(name, SOURCE_NAME_BYTES_MAX);
    SCOPED_BUF(why, REASON_BYTES_MAX);
    s->login_format = option_text(v, "login_format");
    s->token_url = option_text(v, "token_url");
    s->token_scope = option_text(v, "token_scope");
    if (s->token_url[0] != '\0' && external_url_parse(s->token_url, &url) != OK) { /* not quoted, as a server's */
        return verb_fail(
            v, ERR_INVAL, "token_url",
            CODED("source.bad_token_url", "--token-url must be an https:// URL, or an http:// URL on this machine"));
    }
    if (s->login_format[0] == '\0') {
        return OK;
    }
    return verb_fail_coded(v, source_name_write(s->login_format, s->user, "user", &name, &why),
                           "source.bad_login_format", &why);
}

static enum err skipped_folders_read(struct verb *v, Pb__Source *s)
{
    struct slice rest = slice_str(verb_text(v, "skip_folders"));
    s->skip_folders = arena_calloc(&v->arena, rest.n + 1, sizeof(char *));
    TRY_ALLOC(s->skip_folders);
    while (rest.n > 0) {
        const struct slice name = piece_take(&rest, ',');
        if (name.n == 0 || slice_ieq_str(name, "INBOX")) {
            return verb_fail(
                v, ERR_INVAL, "skip_folders",
                CODED("source.bad_skip_folders",
                      "--skip-folders must list folder names, and must not include INBOX or an empty name"));
        }
        s->skip_folders[s->n_skip_folders] = arena_slice_str(&v->arena, name);
        if (s->skip_folders[s->n_skip_folders++] == NULL) {
            return ERR_NOMEM;
        }
    }
    return OK;
}

static enum err server_options_read(struct verb *v, Pb__Source *s)
{
    const struct server_option options[] = {
        {"imap", 143, "imaps://", 993, &s->imap},
        {"pop3", 110, "pop3s://", 995, &s->pop3},
        {"managesieve", 4190, NULL, 0, &s->managesieve},
        {"lmtp", 24, NULL, 0, &s->lmtp},
    };
    s->tls = (Pb__Source__Tls)verb_number(v, "tls");
    s->user = option_text(v, "user");
    s->connections_max = (uint32_t)verb_number(v, "connections");
    s->estimates_sizes = verb_given(v, "estimated_sizes");
    TRY(master_login_read(v, s));
    TRY(skipped_folders_read(v, s));
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        if (verb_given(v, options[i].name)) {
            TRY(server_option_read(v, &options[i], s->tls));
        }
    }
    if (verb_given(v, "password_file")) {
        TRY(master_password_read(v, s));
    }
    if (verb_given(v, "ca_file")) {
        TRY(authorities_read(v, s));
    }
    return OK;
}

/* --- files --- */

static enum err use_read(struct verb *v, struct slice item, Pb__SourceUse **out)
{
    Pb__SourceUse use = PB__SOURCE_USE__INIT;
    struct slice name = item;
    use.special_use = folders_use_of(piece_take(&name, '='));
    if (use.special_use == SPECIAL_USE_NONE || name.n == 0) {
        return verb_fail(
            v, ERR_INVAL, "uses",
            CODED("source.bad_use value",
                  "--uses takes USE=NAME, where USE is `all`, `archive`, `drafts`, `flagged`, `junk`, `sent` or "
                  "`trash`; '%.*s' is not of that form"),
            (int)item.n, (const char *)item.p);
    }
    use.name = arena_slice_str(&v->arena, name);
    *out = arena_dup(&v->arena, &use, sizeof(use));
    if (use.name == NULL || *out == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static enum err uses_read(struct verb *v, Pb__Source *s)
{
    struct slice rest = slice_str(verb_text(v, "uses"));
    s->uses = arena_calloc(&v->arena, rest.n + 1, sizeof(Pb__SourceUse *));
    TRY_ALLOC(s->uses);
    for (; rest.n > 0; s->n_uses++) {
        TRY(use_read(v, piece_take(&rest, ','), &s->uses[s->n_uses]));
    }
    return OK;
}

static enum err file_options_read(struct verb *v, Pb__Source *s)
{
    struct folder_namespace names;
    SCOPED_BUF(why, REASON_BYTES_MAX);
    TRY(verb_fail_coded(v, namespace_parse(verb_text(v, "prefix"), verb_text(v, "separator"), &names, &why),
                        "namespace.invalid", &why));
    s->prefix = (char *)(uintptr_t)namespace_prefix(names);
    s->separator = option_text(v, "separator");
    s->maildir = option_text(v, "maildir");
    s->layout = (Pb__Source__Layout)verb_number(v, "layout");
    s->scripts = option_text(v, "scripts");
    s->active_script = option_text(v, "active_script");
    s->uidl_format = option_text(v, "uidl_format");
    TRY(uses_read(v, s));
    if (s->maildir[0] == '\0') {
        return OK;
    }
    return verb_fail_coded(v, maildir_source_check(s, &why), "source.bad_maildir", &why);
}

/* --- what the operator should know --- */

static void options_warn(struct verb *v, const Pb__Source *s)
{
    static const char *const for_files[] = {"layout",    "scripts",     "active_script", "prefix",
                                            "separator", "uidl_format", "uses"};
    char option[64];
    for (size_t i = 0; s->maildir[0] == '\0' && i < sizeof(for_files) / sizeof(for_files[0]); i++) {
        if (verb_given(v, for_files[i])) {
            verb_warn(v, CODED("source.needs_maildir option", "%s has no effect without --maildir"),
                      verb_option_name(for_files[i], option));
        }
    }
    if (s->maildir[0] != '\0' && maildir_path_is_shared(s->maildir)) {
        verb_warn(v,
                  CODED("source.shared_path",
                        "the path in --maildir has neither %%n nor %%u, so several accounts would get the same mail"));
    }
    if ((s->imap == NULL || s->user[0] == '\0') && s->layout == PB__SOURCE__LAYOUT__FS && !verb_given(v, "separator")) {
        verb_warn(
            v, CODED("source.separator",
                     "the folder separator may be wrong: this command assumes '.', but Dovecot with LAYOUT=fs "
                     "announces the separator '/' by default; use --separator to specify the old server's separator"));
    }
    if (s->imap != NULL && s->user[0] == '\0' && s->maildir[0] == '\0') {
        verb_warn(v,
                  CODED("source.no_master_passwords",
                        "without --user, there is no master login to the old server, so mail can be imported only with "
                        "the users' own passwords (the import's option --passwords)"));
    }
    if (s->imap != NULL && s->user[0] == '\0' && s->maildir[0] != '\0') {
        verb_warn(
            v, CODED("source.no_master_login",
                     "without --user, there is no master login to the old server, so an import can log in only with "
                     "the users' own passwords (the import's option --passwords). Without those passwords, the import "
                     "reads only the files in --maildir, which must then be the old server's own files"));
    }
    if (s->login_format[0] != '\0' && strstr(s->login_format, "%u") == NULL && strstr(s->login_format, "%d") == NULL) {
        verb_warn(
            v, CODED("source.login_format",
                     "--login-format has neither %%u nor %%d, so users with the same local part in different domains "
                     "would get the same mail"));
    }
    if (s->imap != NULL && s->pop3 == NULL) {
        verb_warn(v, CODED("source.no_pop3", "without --pop3 the UIDLs are not kept from the old server, so POP3 "
                                             "clients will download all mail again"));
    }
    if (s->imap != NULL && s->managesieve == NULL && s->scripts[0] == '\0') {
        verb_warn(
            v, CODED("source.no_managesieve", "without --managesieve no Sieve script is imported from the old server"));
    }
}

static void probe_finding_tell(void *verb, enum probe_finding finding, const char *text)
{
    if (finding == PROBE_FAULT) {
        verb_warn(verb, CODED("source.probe diagnosis", "%s"), text);
    } else {
        verb_say(verb, CODED("source.probe diagnosis", "%s"), text);
    }
}

static void files_finding_tell(void *verb, enum reader_finding finding, const char *text)
{
    struct verb *v = verb;
    probe_finding_tell(v, finding == READER_PROBLEM ? PROBE_FAULT : PROBE_SEEN, verb_safe(&v->arena, text));
}

/* The import reads the files of ctl's machine, which the API's is not. */
static enum err files_probe(struct verb *v, const Pb__Source *s)
{
    if (s->maildir[0] == '\0' || v->caller->client_address != NULL) {
        return OK;
    }
    return maildir_probe(s, &(struct reader_options){.report = files_finding_tell, .user = v});
}

static enum err servers_probe(struct verb *v, const Pb__Source *s)
{
    SCOPED(verb_sources_close) struct verb_sources sources = {NULL};
    TRY(verb_sources_open(v, &sources));
    source_probe_run(&(struct source_probe){sources.sources, s, verb_text(v, "try"), probe_finding_tell, v});
    if (s->imap != NULL && s->user[0] != '\0' && !verb_given(v, "try")) {
        verb_say(v, CODED("source.try_advice", "Add --try USER to test the master user's login, and to see the "
                                               "extensions that IMAP offers after it."));
    }
    return OK;
}

/* --- the verb --- */

static enum err source_put(struct verb *v, Pb__OpSettingSet *op, void *source)
{
    if (op->setting->version != 0 && !verb_given(v, "replace")) {
        return verb_fail(v, ERR_EXISTS, "name",
                         CODED("source.exists", "a source with this name already exists; use --replace to change it"));
    }
    verb_audit(v, op->setting->name, verb_source_options(v, op->setting->source), verb_source_options(v, source));
    op->setting->source = source;
    return OK;
}

static enum err source_add_run(struct verb *v)
{
    Pb__Source source = PB__SOURCE__INIT;
    bool is_stored;
    TRY(source_arguments_check(v));
    TRY(server_options_read(v, &source));
    TRY(file_options_read(v, &source));
    TRY(verb_setting_is(v, PB__SETTING_KIND__SETTING_SOURCE, verb_text(v, "name"), &source.base, &is_stored));
    if (!is_stored || !verb_given(v, "replace")) {
        TRY(verb_setting_change(v, PB__SETTING_KIND__SETTING_SOURCE, verb_text(v, "name"), source_put, &source));
    } else if (verb_is_nested(v)) { /* `apply` does not contact the servers of a source that stays as it is. */
        return OK;
    }
    options_warn(v, &source);
    TRY(files_probe(v, &source));
    return servers_probe(v, &source);
}

VERB(source_add) = {
    .name = "source add",
    .group = GROUP_MOVING_IN,
    .help = "register an old server to migrate accounts from, by its network services, its Maildirs or both, and test "
            "the services; a service that does not answer causes a warning",
    .params = source_add_params,
    .usage = "NAME [--imap HOST:PORT] [--pop3 HOST:PORT] [--managesieve HOST:PORT] [--lmtp HOST:PORT] "
             "[--tls verify|require|may|off] [--ca-file FILE] [--user MASTER --password-file FILE "
             "[--login-format FORMAT | --token-url URL [--token-scope SCOPE]] [--try USER]] [--estimated-sizes] "
             "[--skip-folders NAME,...] "
             "[--connections N] [--maildir PATH] [--layout maildir++|fs] [--scripts PATH] [--active-script PATH] "
             "[--prefix TEXT] [--separator CHAR] [--uidl-format FORMAT] [--uses USE=NAME,...] [--replace]",
    .errors = {{ERR_LIMIT,
                PHRASE("source.limit",
                       "there can be at most 1,000 sources (old servers), each with at most 64 KiB of settings")}},
    .run = source_add_run,
    .route = "POST /v1/sources",
    .traits = VERB_LONG,
};
