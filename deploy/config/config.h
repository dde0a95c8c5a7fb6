/* Configuration: one table of keys (deploy/config/config_keys.c) from which everything derives: the commented YAML
 * file,
 * `--set key=value`, environment variables (PILLARBOX_ + the key in capitals, dots and dashes as underscores), range
 * checks, and what `pillarbox config` prints.
 *
 * Later sources win: defaults < file < environment < --set. Unknown keys and bad values are refused with where they
 * came from (file and line) and what is allowed. The struct and its strings live until config_fini. Not thread-safe;
 * read-only after config_load. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"

/* X(field, key, kind, default text, min, max, documentation). Kinds: STR, U64, BYTES ("64 MiB"), MS ("30 s", "15 min"),
 * BOOL, ENUM (choices in the documentation's first words are config_keys.c's business). The numbers of BYTES and MS are
 * bytes and milliseconds. */
struct config {
    /* general */
    const char *data_dir;
    const char *hostname;
    const char *log_level;
    /* storage */
    uint64_t storage_shards;
    uint64_t storage_readers;
    uint64_t storage_map_bytes;
    uint64_t storage_reserve_bytes;
    uint64_t storage_undelete_ms;
    uint64_t audit_retention_ms;
    uint64_t audit_bytes;
    uint64_t storage_dedupe_ms;
    uint64_t storage_flush_delay_ms;
    uint64_t storage_copy_bytes_per_s;
    uint64_t storage_scrub_bytes_per_s;
    uint64_t storage_scrub_interval_ms;
    uint64_t storage_log_ms;
    uint64_t storage_log_bytes;
    uint64_t storage_log_entries;
    uint64_t storage_sole_log_bytes;
    uint64_t storage_backup_age_max_ms;
    bool storage_text_index;
    const char *storage_listen;
    const char *storage_publish;
    const char *storage_admin;
    /* cluster */
    const char *cluster_start;
    const char *cluster_first_replicas;
    const char *cluster_seeds;
    const char *cluster_statefulset;
    const char *cluster_service_account;
    bool cluster_watch_pods;
    const char *cluster_peer_listen;
    const char *cluster_peer_address;
    const char *cluster_rpc_address;
    const char *cluster_events_address;
    const char *cluster_zone;
    bool cluster_zone_from_node;
    uint64_t cluster_zone_interval_ms;
    const char *cluster_host;
    const char *cluster_certificate;
    const char *cluster_key;
    const char *cluster_node_ca;
    const char *cluster_frontend_ca;
    const char *cluster_operator_ca;
    const char *cluster_api_ca;
    uint64_t cluster_ca_grace_ms;
    bool cluster_plain;
    uint64_t cluster_replace_after_ms;
    uint64_t cluster_level_max;
    uint64_t read_lease_drift_percent;
    /* frontend */
    const char *frontend_storage;
    const char *frontend_events;
    uint64_t frontend_threads;
    const char *io_backend;
    uint64_t connections_max;
    uint64_t connections_per_ip_max;
    uint64_t fibers_max;
    uint64_t handshake_ms;
    uint64_t write_stall_ms;
    uint64_t out_bytes_high;
    uint64_t buffer_budget_bytes;
    uint64_t rpc_timeout_ms;
    uint64_t rpc_inflight_max;
    uint64_t drain_ms;
    /* TLS */
    const char *tls_certificate;
    const char *tls_key;
    const char *tls_more;
    const char *tls_directory;

    const char *acme_directory;
    const char *acme_contact;
    const char *acme_listen;
    const char *acme_names;
    const char *acme_hosts;
    const char *acme_ca_file;
    bool acme_private_addresses;
    uint64_t acme_port;
    uint64_t acme_retry_ms;
    uint64_t acme_lease_ms;
    /* logins */
    bool insecure_auth;
    uint64_t auth_threads;
    uint64_t auth_queue_max;
    uint64_t auth_cache_entries;
    uint64_t auth_cache_ms;
    uint64_t auth_failures_ip;
    uint64_t auth_failures_user;
    const char *auth_trusted_networks;
    const char *auth_default_domain;
    const char *auth_key_file;
    /* listeners */
    const char *smtp_listen;
    const char *submission_listen;
    const char *submissions_listen;
    const char *lmtp_listen;
    const char *pop3_listen;
    const char *pop3s_listen;
    const char *imap_listen;
    const char *imaps_listen;
    const char *imap_shared_prefix;
    const char *managesieve_listen;
    const char *https_listen;
    const char *http_listen;
    const char *admin_listen;
    const char *lmtp_networks;
    /* what DNS says of us */
    const char *public_hostname;
    const char *public_ports;
    const char *public_spf;
    const char *public_mx;
    const char *public_https;
    const char *public_mta_sts;
    /* behind balancers */
    const char *proxy_networks;
    uint64_t proxy_timeout_ms;
    const char *smtp_proxy_listen;
    const char *submission_proxy_listen;
    const char *submissions_proxy_listen;
    const char *lmtp_proxy_listen;
    const char *pop3_proxy_listen;
    const char *pop3s_proxy_listen;
    const char *imap_proxy_listen;
    const char *imaps_proxy_listen;
    const char *managesieve_proxy_listen;
    const char *https_proxy_listen;
    const char *http_proxy_listen;
    const char *acme_proxy_listen;
    const char *admin_proxy_listen;
    const char *smtp_xclient_networks;
    /* the HTTP API */
    const char *api_listen;
    const char *api_proxy_listen;
    const char *api_plain;
    const char *api_url;
    const char *api_trusted_proxies;
    const char *api_admin_listen;
    uint64_t api_threads;
    uint64_t api_tenant_rate;
    uint64_t api_stranger_rate;
    uint64_t api_connections_max;
    /* mail from other servers */
    bool smtp_verify;
    uint64_t smtp_verify_ms;
    const char *smtp_authserv_id;
    const char *smtp_trusted_sealers;
    const char *smtp_filter_networks;
    const char *smtp_spool_dir;
    uint64_t smtp_spool_bytes;
    /* Rspamd */
    const char *rspamd_url;
    uint64_t rspamd_timeout_ms;
    const char *rspamd_on_failure;
    bool rspamd_junk;
    const char *rspamd_controller_url;
    const char *rspamd_password_file;
    /* milters */
    const char *milter_servers;
    uint64_t milter_timeout_ms;
    const char *milter_on_failure;
    /* reports */
    const char *reports_sender;
    const char *reports_organization;
    bool reports_dmarc;
    bool reports_tls;
    uint64_t reports_lease_ms;
    /* against abuse */
    const char *abuse_good_networks;
    uint64_t abuse_connections_max;
    uint64_t abuse_connections_minute;
    uint64_t abuse_messages_minute;
    uint64_t abuse_bad_recipients_minute;
    uint64_t abuse_network_factor;
    uint64_t abuse_user_sessions_max;
    uint64_t abuse_tarpit_ms;
    const char *abuse_dns_lists;
    uint64_t abuse_refuse_weight;
    bool abuse_greylist;
    uint64_t abuse_greylist_delay_ms;
    /* protocols */
    uint64_t message_bytes_max;
    uint64_t smtp_recipients_max;
    uint64_t smtp_timeout_ms;
    uint64_t smtp_data_ms;
    uint64_t smtp_data_rate_min;
    uint64_t smtp_errors_max;
    uint64_t smtp_received_max;
    const char *smtp_bare_line_ends;
    char *smtp_postmaster;
    char *smtp_recipient_delimiter;
    bool smtp_detail_folders;
    bool smtp_quota_permanent;
    uint64_t smtp_body_budget_bytes;
    uint64_t smtp_greet_delay_ms;
    const char *imap_hidden;
    uint64_t imap_line_bytes_max;
    uint64_t imap_login_ms;
    uint64_t imap_budget_bytes;
    uint64_t imap_idle_ms;
    uint64_t imap_errors_max;
    uint64_t pop3_login_ms;
    uint64_t pop3_idle_ms;
    bool pop3_mark_seen;
    uint64_t managesieve_login_ms;
    uint64_t managesieve_idle_ms;
    /* Sieve */
    uint64_t sieve_redirects_max;
    uint64_t sieve_redirects_hour;
    uint64_t sieve_replies_hour;
    const char *sieve_reply_sender;
    /* sending */
    bool submission_sent_copy;
    const char *submission_priority_users;
    bool relay_accept;
    const char *relay_hold;
    bool relay_enabled;
    uint64_t relay_threads;
    const char *relay_smarthost;
    uint64_t relay_port;
    const char *relay_user;
    const char *relay_password_file;
    const char *relay_tls;
    const char *relay_dkim;
    const char *relay_authorities;
    uint64_t relay_sts_port;
    bool relay_private_mx;
    uint64_t relay_connections_max;
    uint64_t relay_site_connections_max;
    uint64_t relay_retry_first_ms;
    uint64_t relay_retry_max_ms;
    uint64_t relay_lifetime_ms;
    uint64_t relay_warn_after_ms;
    uint64_t relay_history_ms;
    uint64_t relay_history_bytes;
    uint64_t relay_lease_ms;
    const char *relay_pod_name;
    const char *relay_pod_uid;
    const char *relay_pod_namespace;
    uint64_t relay_connect_timeout_ms;
    uint64_t relay_timeout_ms;
    uint64_t quota_warn_percent;
    uint64_t quota_full_percent;
    char *quota_warn_file;
    char *quota_full_file;
    bool limits_tell_user;
    uint64_t limits_messages_hour;
    uint64_t limits_messages_day;
    uint64_t limits_recipients_hour;
    uint64_t limits_recipients_day;
    uint64_t limits_failed_percent;
    uint64_t limits_queued_bytes;
    const char *dns_servers;
    uint64_t dns_timeout_ms;
    const char *dns_trust_ad;
    bool dns_smarthosts_by_system;
    uint64_t dns_proof_interval_ms;
    /* not keys */
    struct arena arena;
};

struct config_override {
    const char *assignment; /* "key=value" of --set */
};

/* file may be NULL. On failure `why` has a line for each problem (up to 20): where it is and what is allowed. On
 * success it has warnings: a file that sets nothing, an unknown variable PILLARBOX_... */
MUST_CHECK enum err config_load(struct config *c, const char *file, const struct config_override *sets, size_t n_sets,
                                struct buf *why);
/* Also for a struct of zeros, and after a failed config_load. */
void config_fini(struct config *c);
/* The copy needs config_fini in any case. ERR_NOMEM. */
MUST_CHECK enum err config_copy(struct config *to, const struct config *from);
/* A number of bytes as the file has it: "1000000", "64 MiB". ERR_INVAL. */
MUST_CHECK enum err config_bytes_parse(const char *text, uint64_t *out);
/* A time as the file has it: "90 s", "2h". ERR_INVAL. */
MUST_CHECK enum err config_ms_parse(const char *text, uint64_t *out);
/* The effective values with each key's documentation, as a YAML file that config_load reads. */
MUST_CHECK enum err config_print(const struct config *c, struct buf *out);
