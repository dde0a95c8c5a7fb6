#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/domains/public.h"

static const struct verb_param user_client_settings_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user."},
    {NULL},
};

static const struct verb_cell servers[] = {
    {"protocol", CELL_TEXT, "Protocol of the server: imap, pop3, smtp or managesieve."},
    {"host", CELL_TEXT, "Host name of the server."},
    {"port", CELL_NUMBER, "Port number of the server."},
    {"security", CELL_TEXT, "How the connection is encrypted: tls (implicit TLS) or starttls."},
    {NULL},
};

static const struct verb_cell user_client_settings_fields[] = {
    {"user", CELL_TEXT, "Email address of the user."},
    {"username", CELL_TEXT, "User name to enter in the mail client."},
    {"servers", CELL_LIST, "Servers that the mail client can connect to, in order of preference.", .cells = servers},
    {NULL},
};

static enum err user_client_settings_run(struct verb *v)
{
    static const char *const security[] = {"tls", "starttls"};
    const Pb__ResolvedTarget *user;
    struct autoconfig_settings settings;
    TRY(verb_user_find(v, verb_text(v, "address"), &user));
    TRY(verb_public_settings(v, &settings));
    VERB_FIELDS(v, {"user", .text = user->name}, {"username", .text = user->name});
    verb_list(v, "servers");
    for (size_t i = 0; i < settings.n_services; i++) {
        const struct autoconfig_service *s = &settings.services[i];
        VERB_ROW(v, {"protocol", .text = autoconfig_protocol_name(s->protocol)}, {"host", .text = settings.host},
                 {"port", .number = s->port}, {"security", .text = security[s->starttls]});
    }
    return OK;
}

VERB(user_client_settings) = {
    .name = "user client-settings",
    .group = GROUP_USERS,
    .help = "show the settings that a user must enter in a mail client",
    .params = user_client_settings_params,
    .fields = user_client_settings_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = user_client_settings_run,
    .route = "GET /v1/users/{address}/client-settings",
    .role = ROLE_USER,
};
