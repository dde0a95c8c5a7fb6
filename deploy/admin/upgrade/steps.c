#include "deploy/admin/upgrade/steps.h"

#include "deploy/config/config_load.h"
#include "deploy/config/open_ports.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define PACKAGE_DATA_DIR "/var/lib/pillarbox"
/* The value in the last release's kustomize base. */
#define BASE_LMTP_NETWORKS "10.0.0.0/8, 100.64.0.0/10, 172.16.0.0/12, 192.168.0.0/16, 240.0.0.0/4, fc00::/7"

static enum err key_add_if_unset(struct site *s, struct site_names *affected, const char *key, bool has_old_default)
{
    if (!site_key_is_unset(s, key, has_old_default)) {
        return OK;
    }
    return site_names_add(s, affected, "%s", key);
}

static enum err key_add_if_set(struct site *s, struct site_names *affected, const char *key)
{
    const char *value = config_text(&s->config, config_key_find(key));
    if (value[0] == '\0') {
        return OK;
    }
    return site_names_add(s, affected, "%s: %s", key, value);
}

/* --- required steps --- */

/* A load balancer brings other hosts to a port on loopback too. */
static enum err lmtp_networks_find(struct site *s, struct site_names *affected)
{
    size_t n;
    if (s->config.lmtp_networks[0] != '\0') {
        return OK;
    }
    if (open_ports_find(s->config.lmtp_listen, &n) != NULL) {
        TRY(key_add_if_set(s, affected, "lmtp.listen"));
    }
    return key_add_if_set(s, affected, "lmtp.proxy_listen");
}

static enum err base_lmtp_networks_find(struct site *s, struct site_names *affected)
{
    if (strcmp(s->config.lmtp_networks, BASE_LMTP_NETWORKS) != 0) {
        return OK;
    }
    return key_add_if_set(s, affected, "lmtp.networks");
}

/* A node reports the expiry of its certificates under the names of their keys. A full list may lack some. */
static bool node_lacks_operator_ca(const Pb__Process *self)
{
    size_t n = 0;
    bool frontends = false;
    bool operators = false;
    for (size_t i = 0; i < self->n_figures; i++) {
        const Pb__Figure *f = self->figures[i];
        if (f->id == FIGURE_CLUSTER_CERTIFICATE_S) {
            n++;
            frontends = frontends || strcmp(f->label, "cluster.frontend_ca") == 0;
            operators = operators || strcmp(f->label, "cluster.operator_ca") == 0;
        }
    }
    return frontends && !operators && n < FIGURE_SERIES_MAX;
}

static enum err operator_ca_find(struct site *s, struct site_names *affected)
{
    const struct config *c = &s->config;
    if ((s->parts & SITE_STORAGE_CONFIG) != 0) {
        if (c->cluster_frontend_ca[0] == '\0' || c->cluster_operator_ca[0] != '\0') {
            return OK;
        }
        return site_names_add(s, affected, "cluster.operator_ca");
    }
    for (const struct health_node *n = s->survey.nodes; n < s->survey.nodes + s->survey.n_nodes; n++) {
        if (node_lacks_operator_ca(n->said->self)) {
            TRY(site_names_add(s, affected, "cluster.operator_ca of %s", n->title));
        }
    }
    return OK;
}

static enum err plain_ports_find(struct site *s, struct site_names *affected)
{
    SCOPED_BUF(why, 4096);
    if (open_ports_storage(&s->config, &why) == OK) {
        return OK;
    }
    TRY(key_add_if_set(s, affected, "storage.listen"));
    TRY(key_add_if_set(s, affected, "storage.publish"));
    return key_add_if_set(s, affected, "cluster.peer_listen");
}

/* --- changed defaults --- */

static enum err retention_find(struct site *s, struct site_names *affected)
{
    return key_add_if_unset(s, affected, "storage.undelete_retention", s->config.storage_undelete_ms == 0);
}

static enum err backup_age_find(struct site *s, struct site_names *affected)
{
    uint64_t age_max_ms;
    TRY(config_ms_parse(config_key_find("storage.backup_age_max")->fallback, &age_max_ms));
    if ((s->parts & SITE_PROCESSES) != 0 &&
        u64_minus(s->survey.map->wall_ms, 1000 * health_max(&s->survey, FIGURE_BACKUP_S)) <= age_max_ms) {
        return OK;
    }
    return key_add_if_unset(s, affected, "storage.backup_age_max", s->config.storage_backup_age_max_ms == 0);
}

static enum err confinement_find(struct site *s, struct site_names *affected)
{
    return key_add_if_unset(s, affected, "confine.enabled", !s->config.confine_enabled);
}

static enum err forward_junk_find(struct site *s, struct site_names *affected)
{
    return key_add_if_unset(s, affected, "rspamd.forward_junk", s->config.rspamd_forward_junk);
}

static enum err count_local_find(struct site *s, struct site_names *affected)
{
    bool several = true;
    if ((s->parts & SITE_DIRECTORY) != 0) {
        TRY(steps_has_several_customers(s, &several));
    }
    if (!several) {
        return OK;
    }
    return key_add_if_unset(s, affected, "limits.count_local", strcmp(s->config.limits_count_local, "none") == 0);
}

/* `pillarbox config` prints every key, so the operator has not chosen the default values in such a file. */
static enum err generated_defaults_find(struct site *s, struct site_names *affected)
{
    const struct config *c = &s->config;
    const struct {
        const char *key;
        bool has_old_default;
    } keys[] = {{"storage.undelete_retention", c->storage_undelete_ms == 0},
                {"storage.backup_age_max", c->storage_backup_age_max_ms == 0},
                {"confine.enabled", !c->confine_enabled},
                {"rspamd.forward_junk", c->rspamd_forward_junk},
                {"limits.count_local", strcmp(c->limits_count_local, "none") == 0}};
    size_t given = 0;
    for (size_t i = 0; i < config_keys_n; i++) {
        given += s->given[i];
    }
    for (size_t i = 0; given > config_keys_n / 2 && i < sizeof(keys) / sizeof(keys[0]); i++) {
        if (keys[i].has_old_default && !site_key_is_unset(s, keys[i].key, true)) {
            TRY(site_names_add(s, affected, "%s", keys[i].key));
        }
    }
    return OK;
}

static enum err milters_find(struct site *s, struct site_names *affected)
{
    TRY(key_add_if_set(s, affected, "milter.servers"));
    return key_add_if_set(s, affected, "submission.milters");
}

/* --- processes --- */

static enum err mx_frontends_find(struct site *s, struct site_names *affected)
{
    for (const struct health_process *p = s->survey.processes; p < s->survey.processes + s->survey.n_processes; p++) {
        if (p->report->role == PB__PROCESS__ROLE__FRONTEND && site_process_serves_network(p, SERVICE_SMTP)) {
            TRY(site_names_add(s, affected, "%s", p->title));
        }
    }
    return OK;
}

static enum err api_socket_find(struct site *s, struct site_names *affected)
{
    if (site_storage_is_remote(s)) {
        return OK;
    }
    TRY(key_add_if_set(s, affected, "api.listen"));
    return key_add_if_set(s, affected, "api.proxy_listen");
}

static bool has_package_api(const struct site *s)
{
    return s->installed && !site_storage_is_remote(s) &&
           (s->config.api_listen[0] != '\0' || s->config.api_proxy_listen[0] != '\0');
}

static enum err api_certificates_find(struct site *s, struct site_names *affected)
{
    static const char *const keys[] = {"tls.certificate", "tls.key", "tls.more", "tls.directory"};
    for (size_t i = 0; has_package_api(s) && i < sizeof(keys) / sizeof(keys[0]); i++) {
        if (strstr(config_text(&s->config, config_key_find(keys[i])), PACKAGE_DATA_DIR "/") != NULL) {
            TRY(key_add_if_set(s, affected, keys[i]));
        }
    }
    return OK;
}

static enum err api_data_dir_find(struct site *s, struct site_names *affected)
{
    if (!has_package_api(s) || strcmp(s->config.data_dir, PACKAGE_DATA_DIR) == 0) {
        return OK;
    }
    return key_add_if_set(s, affected, "data_dir");
}

static enum err spreading_find(struct site *s, struct site_names *affected)
{
    const struct health_node *end = s->survey.nodes + s->survey.n_nodes;
    for (const struct health_node *n = s->survey.nodes; s->survey.pods && n < end; n++) {
        bool shares = false;
        for (const struct health_node *other = s->survey.nodes; other < end; other++) {
            shares = shares || (other != n && n->host[0] != '\0' && strcmp(other->host, n->host) == 0);
        }
        if (shares) {
            TRY(site_names_add(s, affected, "%s on %s", n->title, n->host));
        }
    }
    return OK;
}

static enum err zone_detection_find(struct site *s, struct site_names *affected)
{
    if (!s->survey.pods || s->config.cluster_zone_from_node || s->config.cluster_zone[0] != '\0') {
        return OK;
    }
    return site_names_add(s, affected, "cluster.zone_from_node");
}

const struct upgrade_step upgrade_steps[] = {
    {"lmtp_networks", true, SITE_FRONTEND_CONFIG, lmtp_networks_find,
     "An empty lmtp.networks admits only loopback clients, so LMTP mail from other hosts will be deferred.",
     "List the delivering servers in lmtp.networks. Add 127.0.0.1 and ::1 if local programs deliver too, or if no "
     "other host does."},
    {"base_lmtp_networks", true, SITE_FRONTEND_CONFIG, base_lmtp_networks_find,
     "The kustomize base will stop admitting all private networks to LMTP, so mail from other pods will be deferred.",
     "In your overlay's frontend.yaml, set lmtp.networks to the networks of the delivering pods. If no pod delivers by "
     "LMTP, list 127.0.0.1 and ::1."},
    {"operator_ca", true, SITE_STORAGE_CONFIG | SITE_PROCESSES, operator_ca_find,
     "A frontend's certificate will permit only serving mail. Backups, `ctl --node` and API servers that use one will "
     "fail.",
     "Create a CA for operators with make_certs.sh, and set cluster.operator_ca on all storage nodes. Give ctl and "
     "backups a certificate of that CA, and give API servers one of cluster.api_ca."},
    {"plain_ports", true, SITE_STORAGE_CONFIG, plain_ports_find,
     "The storage node will not start, because it listens beyond loopback without TLS.",
     "Set cluster.certificate and the CAs on all processes. If the network is trusted, set `cluster.plain: true` "
     "instead."},

    {"generated_defaults", false, SITE_CONFIG, generated_defaults_find,
     "The file was written by `pillarbox config`, so it keeps the last release's unsafe defaults.",
     "Delete these keys from the file, unless you have chosen their values. Then run this check again."},
    {"undelete_retention", false, SITE_STORAGE_CONFIG, retention_find,
     "Deleted mail and removed users will be kept for 7 days.",
     "Allow disk space for a week of deletions, or set storage.undelete_retention to 0."},
    {"backup_age", false, SITE_STORAGE_CONFIG, backup_age_find,
     "Health will warn and an alert will fire if `ctl backup rotate` has not succeeded for 26 hours.",
     "Run `pillarbox ctl backup rotate FOLDER` every hour. If you take backups in another way, set "
     "storage.backup_age_max to 0."},
    {"confinement", false, SITE_CONFIG, confinement_find,
     "The server will confine itself to the files that its configuration names, and will write no core dumps.",
     "Add other files that it must read, such as those of an NSS module, to confine.read_paths. A systemd unit of your "
     "own needs NotifyAccess=all, and its SystemCallFilter must allow seccomp and Landlock."},
    {"dmarc", false, SITE_DIRECTORY, steps_domains_without_dmarc,
     "These domains have no stored DMARC setting. Mail that fails a DMARC policy of quarantine or reject will be filed "
     "into Junk, which POP3 users do not see.",
     "List the forwarders that you trust in smtp.trusted_sealers. To keep such mail in INBOX, run `pillarbox ctl "
     "domain dmarc DOMAIN mark`."},
    {"journal_junk", false, SITE_DIRECTORY, steps_journals_without_junk,
     "These journals copy no junk, so they will lack the mail that DMARC files into Junk.",
     "If a journal must be complete, run `pillarbox ctl journal set NAME --junk yes`."},
    {"forward_junk", false, SITE_FRONTEND_CONFIG, forward_junk_find,
     "Users' forwards and redirects will leave likely spam in the Junk folder.",
     "Tell users who forward all their mail to check that folder, or set rspamd.forward_junk to true."},
    {"milters", false, SITE_FRONTEND_CONFIG, milters_find,
     "A milter's quarantine and its refusal of a recipient will be obeyed on port 25 and on submission.",
     "Check your milters' rules. After the upgrade, review `pillarbox ctl queue list --state held`."},
    {"count_local", false, SITE_FRONTEND_CONFIG, count_local_find,
     "Mail to other customers on this cluster will count towards the sending limits.",
     "Raise the limits of users who write to many other customers, or set limits.count_local to none."},
    {"domain_moves", false, SITE_DIRECTORY, steps_tokens_that_move,
     "These providers will lose the right to move domains and users to another tenant.",
     "If one needs that right, create its token or role again after the upgrade, with `--domain-moves yes`."},
    {"token_creators", false, SITE_DIRECTORY, steps_tokens_beyond_creators,
     "A token will have no more access than the person who created it has. These tokens will be suspended or narrowed.",
     "If a program needs one of them, give it a token from `pillarbox ctl token add` before the upgrade, or run "
     "`pillarbox ctl token detach ID` afterwards."},
    {"unknown_token_creators", false, SITE_DIRECTORY, steps_tokens_without_creator,
     "These tokens do not record a creator, as is normal for those from ctl. They will keep working, whoever leaves.",
     "Remove those that you do not recognise. After the upgrade, `pillarbox ctl token detach ID` marks one as "
     "independent."},
    {"left_memberships", false, SITE_DIRECTORY, steps_left_memberships,
     "These aliases and forwards name an address that nobody has. A later user with that address would get their mail.",
     "Unless you have prepared them for a new user, run `pillarbox ctl user remove ADDRESS --from-aliases`."},
    {"left_send_rights", false, SITE_DIRECTORY, steps_left_send_rights,
     "These users may send from another owner's domain, or from an address that nobody has. They will keep that right.",
     "Unless you have given the right on purpose, run `pillarbox ctl identity remove USER ADDRESS`."},
    {"tenant_domains", false, SITE_DIRECTORY, steps_tenants,
     "A tenant's new domain will be pending until it is proven, and a domain will change its tenant only on request. "
     "Existing domains stay proven.",
     "A program that checks ownership itself must send `\"pending\": false` (`--pending no`). A program that moves a "
     "domain must send `\"move\": true` (`--move`)."},
    {"unmarked_teams", false, SITE_DIRECTORY, steps_unmarked_teams,
     "These teams were created below cluster level 10, so `team add` will take them for ordinary users and refuse "
     "them.",
     "After the upgrade, add --convert to the next `pillarbox ctl team add` for each of them."},
    {"import_ids", false, SITE_DIRECTORY, steps_domains_with_short_ids,
     "Users of these domains were imported with ids that may be row numbers. `account import` will refuse to rename or "
     "replace a mailbox by such an id.",
     "If the ids come from an admin panel and never change, add --trust-ids to the scheduled import."},
    {"bounce_targets", false, SITE_DIRECTORY, steps_domains_that_forward,
     "These domains have aliases or forwards to other servers. A bounce will name the address that the sender used, "
     "and omit the target and its server's reply. The same applies to Sieve redirects in any domain.",
     "Tell your support staff to find the failed target with `pillarbox ctl trace ID`. Check programs that read "
     "bounces."},
    {"original_to", false, SITE_DIRECTORY, steps_catch_alls,
     "X-Original-To will list several addresses if one message reaches one of these catch-alls by several.",
     "In their users' scripts, test the field with `address` or `:contains` instead of `header :is`. Check programs "
     "that read the field."},
    {"mx_frontends", false, SITE_PROCESSES, mx_frontends_find,
     "These processes serve port 25 and can read all stored mail. The kustomize base will move port 25 to MX "
     "frontends. "
     "Other installations keep it where it is.",
     "With kustomize, add the component no-mx before the upgrade. Afterwards, move port 25 to MX frontends as mx.md in "
     "the manual describes; on a single server, run `pillarbox setup DOMAIN --mx NAME`."},
    {"api_socket", false, SITE_STORAGE_CONFIG, api_socket_find,
     "The API will use a restricted socket, so its routes that change nodes or shards will return 403.",
     "Change nodes and shards with `pillarbox ctl`. Upgrade the storage node before the API server."},
    {"api_certificates", false, SITE_STORAGE_CONFIG, api_certificates_find,
     "The unit pillarbox@api will not be able to read files in " PACKAGE_DATA_DIR ".",
     "Move these files to /etc/pillarbox, and change the keys."},
    {"api_data_dir", false, SITE_STORAGE_CONFIG, api_data_dir_find,
     "The unit pillarbox@api hides only " PACKAGE_DATA_DIR " from the API server, and your mail is stored elsewhere.",
     "Run `systemctl edit pillarbox@api`, and add your data directory to InaccessiblePaths."},
    {"spreading", false, SITE_PROCESSES, spreading_find,
     "These storage pods share a machine. The kustomize base will require a machine for each, so a replaced pod may "
     "stay Pending.",
     "Before the upgrade, add machines, and move the pods to them one at a time. Otherwise add the component "
     "shared-machines."},
    {"zone_detection", false, SITE_STORAGE_CONFIG, zone_detection_find,
     "The chart and the kustomize base will read each pod's zone from its Kubernetes Node, which needs a ClusterRole.",
     "If you may not create ClusterRoles, set rbac.readNodes to false in the chart, or add the component no-zones."},
    {NULL},
};
