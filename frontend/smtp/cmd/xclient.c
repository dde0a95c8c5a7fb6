#include <stdio.h>

#include "proto/base/networks.h"
#include "frontend/smtp/session/smtp_session.h"
#include "frontend/smtp/smtp_greet.h"
#include "frontend/smtp/smtp_state.h"
#include "proto/base/log.h"

/* The address that the session has now decides, as in Postfix. A proxy that has named its client and then passes that
 * client's commands through does not hand on its right to XCLIENT. */
static bool xclient_offered(const struct smtp_session *s)
{
    if (s->cfg->xclient_networks == NULL || !smtp_session_has_address(s)) {
        return false;
    }
    struct network_address client = network_address_of(conn_peer_addr(s->conn));
    return networks_have(s->cfg->xclient_networks, &client);
}

static void told_recall(const struct smtp_session *s, struct smtp_xclient *out)
{
    out->peer = *conn_peer_addr(s->conn);
    out->proto = s->xclient.proto;
    (void)snprintf(out->name, sizeof(out->name), "%s", s->xclient.name);
    (void)snprintf(out->helo, sizeof(out->helo), "%s", s->xclient.helo ? s->helo : "");
}

static void told_keep(struct smtp_session *s, const struct smtp_xclient *client)
{
    s->xclient = (struct smtp_xclient_values){.proto = client->proto};
    (void)snprintf(s->xclient.name, sizeof(s->xclient.name), "%s", client->name);
    if (client->helo[0] != '\0') {
        smtp_greet_name(s, slice_str(client->helo), false);
        s->xclient.helo = true;
    }
}

/* The session begins anew, as if that client had connected. */
static enum err client_become(struct smtp_session *s, const struct smtp_xclient *client)
{
    char via[INET6_ADDRSTRLEN];
    (void)snprintf(via, sizeof(via), "%s", conn_peer_ip(s->conn));
    if (conn_set_peer(s->conn, &client->peer) != OK) {
        return smtp_reply_close(s, 421, "4.7.0", "too many connections");
    }
    told_keep(s, client);
    smtp_session_forget(s);
    log_info("smtp.xclient", "a trusted server has identified its client with XCLIENT",
             LOG_STR("role", smtp_role_name(s->role)), LOG_STR("ip", conn_peer_ip(s->conn)),
             LOG_STR("name", s->xclient.name), LOG_STR("via", via));
    struct smtp_status st = smtp_abuse_client(s);
    if (st.code != 250) {
        return smtp_reply_close(s, st.code, st.enhanced, st.text);
    }
    return smtp_greet_banner(s);
}

static enum err xclient_run(struct smtp_session *s, struct slice args)
{
    struct smtp_xclient client;
    struct smtp_status st = {550, "5.7.0", "XCLIENT is not allowed from this address"};
    if (xclient_offered(s)) {
        told_recall(s, &client);
        st = smtp_xclient_parse(args, &client);
    }
    if (st.code == 220) {
        return client_become(s, &client);
    }
    log_info("smtp.xclient_refused", "XCLIENT refused", LOG_STR("role", smtp_role_name(s->role)),
             LOG_STR("ip", conn_peer_ip(s->conn)), LOG_STR("result", st.text));
    return smtp_reply_status(s, st);
}

/* Postfix's XCLIENT_README */
SMTP_CMD(xclient) = {
    .name = "XCLIENT",
    .roles = SMTP_ROLE_MX | SMTP_ROLE_LMTP,
    .states = SMTP_STATE_START | SMTP_STATE_READY,
    .args = SMTP_ARGS_REQUIRED,
    .syntax = "attribute=value ...",
    .order = "not within a transaction",
    .keyword = SMTP_XCLIENT_KEYWORD,
    .offered = xclient_offered,
    .run = xclient_run,
};
