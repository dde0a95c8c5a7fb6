# For `promtool test rules`. Each case names all alerts that fire at some minutes; series have one value a minute.
rule_files: [../../deploy/integrations/prometheus/alerts.yml]
evaluation_interval: 1m
tests:
  - name: a target is down, and not for a restart or in another job
    interval: 1m
    input_series:
      - {series: 'up{job="pillarbox", instance="a"}', values: 1 0x9}
      - {series: 'up{job="pillarbox", instance="b"}', values: 1 0 1x8}
      - {series: 'up{job="other", instance="c"}', values: 0x10}
    promql_expr_test:
      - {eval_time: 2m, exp_samples: [], expr: &firing 'count by (alertname, instance) (ALERTS{alertstate="firing"})'}
      - {eval_time: 3m, exp_samples: [{labels: '{alertname="PillarboxTargetDown", instance="a"}', value: 1}], expr: *firing}

  - name: a peer is down, once for the cluster, and not for a restart
    interval: 1m
    input_series:
      - {series: 'pillarbox_nodes_down{job="pillarbox", instance="a"}', values: 0 1 0 0 1x6}
      - {series: 'pillarbox_nodes_down{job="pillarbox", instance="b"}', values: 0 1 0 0 1x6}
    promql_expr_test:
      - {eval_time: 2m, exp_samples: [], expr: *firing}
      - {eval_time: 5m, exp_samples: [], expr: *firing}
      - {eval_time: 6m, exp_samples: [{labels: '{alertname="PillarboxPeerDown"}', value: 1}], expr: *firing}

  - name: shards have no leader, and not during a failover
    interval: 1m
    input_series:
      - {series: 'pillarbox_shards{job="pillarbox", instance="a"}', values: 65x10}
      - {series: 'pillarbox_shards{job="pillarbox", instance="b"}', values: 65x10}
      - {series: 'pillarbox_shards_led{job="pillarbox", instance="a"}', values: 33 22 33 33 0x6}
      - {series: 'pillarbox_shards_led{job="pillarbox", instance="b"}', values: 32 21 32 32 32x6}
    promql_expr_test:
      - {eval_time: 1m, exp_samples: [], expr: *firing}
      - {eval_time: 3m, exp_samples: [], expr: *firing}
      - {eval_time: 5m, exp_samples: [{labels: '{alertname="PillarboxShardsWithoutLeader"}', value: 1}], expr: *firing}

  - name: no frontend reports to any node, and not for a restart or on a standby site
    interval: 1m
    input_series:
      - {series: 'pillarbox_frontends{job="pillarbox", instance="a"}', values: 1 0 1 1 0x6}
      - {series: 'pillarbox_frontends{job="pillarbox", instance="b"}', values: 0x10}
      - {series: 'pillarbox_frontends{job="second", instance="c"}', values: 0x10}
      - {series: 'pillarbox_standby_site_lag_max_seconds{job="second", instance="c"}', values: 600x10}
    promql_expr_test:
      - {eval_time: 5m, exp_samples: [], expr: *firing}
      - {eval_time: 6m, exp_samples: [{labels: '{alertname="PillarboxNoFrontend"}', value: 1}], expr: *firing}

  - name: SMTP is left only on loopback, across a change of leader and until it is retired, and not in a drill
    interval: 1m
    input_series:
      - {series: 'pillarbox_service_reach{job="pillarbox", instance="a", protocol="smtp"}', values: 2 0 2 2 1x10}
      - {series: 'pillarbox_service_reach{job="pillarbox", instance="b", protocol="smtp"}', values: 0x14}
      - {series: 'pillarbox_service_expected_reach{job="pillarbox", instance="a", protocol="smtp"}', values: 2x6 0x7}
      - {series: 'pillarbox_service_expected_reach{job="pillarbox", instance="b", protocol="smtp"}', values: 0x7 2 2 0x4}
      - {series: 'pillarbox_service_reach{job="second", instance="c", protocol="smtp"}', values: 0x14}
      - {series: 'pillarbox_service_expected_reach{job="second", instance="c", protocol="smtp"}', values: 2x14}
      - {series: 'pillarbox_cluster_drill{job="second", instance="c"}', values: 1x14}
    promql_expr_test:
      - {eval_time: 5m, exp_samples: [], expr: *firing}
      - {eval_time: 8m, exp_samples: [{labels: '{alertname="PillarboxServiceDown"}', value: 1}], expr: *firing}
      - {eval_time: 11m, exp_samples: [], expr: *firing}

  - name: outgoing mail stays held
    interval: 1m
    input_series:
      - {series: 'pillarbox_queue_held_parcels{job="pillarbox", instance="a"}', values: 0 20x31}
    promql_expr_test:
      - {eval_time: 30m, exp_samples: [], expr: *firing}
      - {eval_time: 31m, exp_samples: [{labels: '{alertname="PillarboxMailHeld"}', value: 1}], expr: *firing}

  - name: leaders change again and again, and not when one node dies
    interval: 1m
    input_series:
      - {series: 'pillarbox_leader_losses_total{job="pillarbox", instance="a"}', values: 0+1x10 10x40}
      - {series: 'pillarbox_leader_losses_total{job="pillarbox", instance="b"}', values: 0 1x49}
    promql_expr_test:
      - {eval_time: 4m, exp_samples: [], expr: *firing}
      - {eval_time: 5m, exp_samples: [{labels: '{alertname="PillarboxLeaderChanges", instance="a"}', value: 1}], expr: *firing}
      - {eval_time: 21m, exp_samples: [], expr: *firing}

  - name: a pod was scaled away undrained, and not while one drains
    interval: 1m
    input_series:
      - {series: 'pillarbox_nodes_scaled_away{job="pillarbox", instance="a"}', values: 2x20}
      - {series: 'pillarbox_nodes_down{job="pillarbox", instance="a"}', values: 0x9 2x10}
    promql_expr_test:
      - {eval_time: 11m, exp_samples: [], expr: *firing}
      - eval_time: 12m
        exp_samples: [{labels: '{alertname="PillarboxNodeScaledAway"}', value: 1}, {labels: '{alertname="PillarboxPeerDown"}', value: 1}]
        expr: *firing

  - name: pods serve on for a majority, and not for a moment
    interval: 1m
    input_series:
      - {series: 'pillarbox_node_stop_delayed{job="pillarbox", instance="a"}', values: 0 1 0x7 1x10}
      - {series: 'pillarbox_node_stop_delayed{job="pillarbox", instance="b"}', values: 0x9 1x10}
    promql_expr_test:
      - {eval_time: 11m, exp_samples: [], expr: *firing}
      - {eval_time: 12m, exp_samples: [{labels: '{alertname="PillarboxNodeScaledAway"}', value: 1}], expr: *firing}

  - name: all storage pods are gone, and not one of them
    interval: 1m
    input_series:
      - {series: 'pillarbox_kubernetes_api_up{job="pillarbox", instance="a"}', values: 1x9 stale}
      - {series: 'pillarbox_kubernetes_api_up{job="pillarbox", instance="b"}', values: 1 stale}
    promql_expr_test:
      - {eval_time: 14m, exp_samples: [], expr: *firing}
      - {eval_time: 15m, exp_samples: [{labels: '{alertname="PillarboxNoStoragePod"}', value: 1}], expr: *firing}

  - name: a suspended token is used, and not one that was used long ago
    interval: 1m
    input_series:
      - {series: 'pillarbox_api_token_suspended_total{job="pillarbox", instance="a"}', values: 0x3 1x3}
      - {series: 'pillarbox_api_token_suspended_total{job="pillarbox", instance="b"}', values: 5x7}
    promql_expr_test:
      - {eval_time: 3m, exp_samples: [], expr: *firing}
      - {eval_time: 5m, exp_samples: [{labels: '{alertname="PillarboxTokenSuspended", instance="a"}', value: 1}], expr: *firing}

  - name: the API server is silent, and not for its restart
    interval: 1m
    input_series:
      - {series: 'pillarbox_kubernetes_api_up{job="pillarbox", instance="a"}', values: 0x12}
      - {series: 'pillarbox_kubernetes_api_up{job="pillarbox", instance="b"}', values: 0x3 1x8}
    promql_expr_test:
      - {eval_time: 9m, exp_samples: [], expr: *firing}
      - {eval_time: 10m, exp_samples: [{labels: '{alertname="PillarboxKubernetesApiSilent", instance="a"}', value: 1}], expr: *firing}

  - name: the last backup is old, and not at a node that is behind or where none is expected
    interval: 1m
    input_series:
      - {series: 'pillarbox_backup_last_success_timestamp_seconds{job="pillarbox", instance="a"}', values: 600x40}
      - {series: 'pillarbox_backup_last_success_timestamp_seconds{job="pillarbox", instance="b"}', values: 1x40}
      - {series: 'pillarbox_backup_age_max_seconds{job="pillarbox", instance="a"}', values: 1200x40}
      - {series: 'pillarbox_backup_age_max_seconds{job="pillarbox", instance="b"}', values: 93600x40}
      - {series: 'pillarbox_backup_last_success_timestamp_seconds{job="pillarbox-2", instance="c"}', values: 1x40}
      - {series: 'pillarbox_backup_age_max_seconds{job="pillarbox-2", instance="c"}', values: 0x40}
    promql_expr_test:
      - {eval_time: 35m, exp_samples: [], expr: *firing}
      - {eval_time: 36m, exp_samples: [{labels: '{alertname="PillarboxBackupOld"}', value: 1}], expr: *firing}

  - name: there never was a backup, and not where none is expected
    interval: 1m
    input_series:
      - {series: 'pillarbox_backup_last_success_timestamp_seconds{job="pillarbox", instance="a"}', values: 0x125}
      - {series: 'pillarbox_backup_age_max_seconds{job="pillarbox", instance="a"}', values: 1200x125}
      - {series: 'pillarbox_backup_last_success_timestamp_seconds{job="pillarbox-2", instance="c"}', values: 0x125}
      - {series: 'pillarbox_backup_age_max_seconds{job="pillarbox-2", instance="c"}', values: 0x125}
    promql_expr_test:
      - {eval_time: 119m, exp_samples: [], expr: *firing}
      - {eval_time: 120m, exp_samples: [{labels: '{alertname="PillarboxBackupMissing"}', value: 1}], expr: *firing}

  - name: the default limit leaves a new cluster time for its first backup, and a test copy needs none
    interval: 1m
    input_series:
      - {series: 'pillarbox_backup_last_success_timestamp_seconds{job="pillarbox", instance="a"}', values: 0x121}
      - {series: 'pillarbox_backup_age_max_seconds{job="pillarbox", instance="a"}', values: 93600x121}
      - {series: 'pillarbox_backup_last_success_timestamp_seconds{job="pillarbox-2", instance="c"}', values: 0x121}
      - {series: 'pillarbox_backup_age_max_seconds{job="pillarbox-2", instance="c"}', values: 1200x121}
      - {series: 'pillarbox_cluster_copy{job="pillarbox-2", instance="c"}', values: 1x121}
    promql_expr_test:
      - {eval_time: 121m, exp_samples: [], expr: *firing}

  - name: a frontend's certificate is refused an operator's request, also before the first scrape
    interval: 1m
    input_series:
      - {series: 'pillarbox_rpc_operator_refused_total{job="pillarbox", instance="a"}', values: 0 0 1x70}
      - {series: 'pillarbox_rpc_operator_refused_total{job="pillarbox", instance="b"}', values: 0x72}
      - {series: 'pillarbox_rpc_operator_refused_total{job="pillarbox", instance="c"}', values: _ _ 1x70}
    promql_expr_test:
      - {eval_time: 1m, exp_samples: [], expr: *firing}
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="PillarboxOperatorRefused", instance="a"}', value: 1}
          - {labels: '{alertname="PillarboxOperatorRefused", instance="c"}', value: 1}
      - {eval_time: 65m, exp_samples: [], expr: *firing}

  - name: a standby site loads and later lags, and not for one node that is behind or in an ordinary cluster
    interval: 1m
    input_series:
      - {series: 'pillarbox_standby_site_lag_seconds{job="pillarbox", instance="a"}', values: -1x3 60x7 400x3}
      - {series: 'pillarbox_standby_site_lag_seconds{job="pillarbox", instance="b"}', values: -1x7 900x7}
      - {series: 'pillarbox_standby_site_lag_max_seconds{job="pillarbox", instance="a"}', values: 300x15}
      - {series: 'pillarbox_standby_site_lag_max_seconds{job="pillarbox", instance="b"}', values: 300x15}
      - {series: 'pillarbox_standby_site_lag_seconds{job="pillarbox-2", instance="c"}', values: 0x15}
      - {series: 'pillarbox_standby_site_lag_max_seconds{job="pillarbox-2", instance="c"}', values: 0x15}
    promql_expr_test:
      - {eval_time: 1m, exp_samples: [], expr: *firing}
      - {eval_time: 2m, exp_samples: [{labels: '{alertname="PillarboxStandbySiteLags"}', value: 1}], expr: *firing}
      - {eval_time: 7m, exp_samples: [], expr: *firing}
      - {eval_time: 13m, exp_samples: [], expr: *firing}
      - {eval_time: 14m, exp_samples: [{labels: '{alertname="PillarboxStandbySiteLags"}', value: 1}], expr: *firing}

  - name: a standby site needs no backup until it is promoted
    interval: 1m
    input_series:
      - {series: 'pillarbox_standby_site_lag_max_seconds{job="pillarbox", instance="a"}', values: 300x129 0x10}
      - {series: 'pillarbox_backup_last_success_timestamp_seconds{job="pillarbox", instance="a"}', values: 1x140}
      - {series: 'pillarbox_backup_age_max_seconds{job="pillarbox", instance="a"}', values: 60x140}
      - {series: 'pillarbox_standby_site_lag_max_seconds{job="pillarbox-2", instance="c"}', values: 300x140}
      - {series: 'pillarbox_backup_last_success_timestamp_seconds{job="pillarbox-2", instance="c"}', values: 0x140}
      - {series: 'pillarbox_backup_age_max_seconds{job="pillarbox-2", instance="c"}', values: 60x140}
    promql_expr_test:
      - {eval_time: 129m, exp_samples: [], expr: *firing}
      - {eval_time: 135m, exp_samples: [{labels: '{alertname="PillarboxBackupOld"}', value: 1}], expr: *firing}

  - name: a drill has no backups and a stopped queue
    interval: 1m
    input_series:
      - {series: 'pillarbox_cluster_drill{job="pillarbox", instance="a"}', values: 1x40}
      - {series: 'pillarbox_backup_last_success_timestamp_seconds{job="pillarbox", instance="a"}', values: 1x40}
      - {series: 'pillarbox_backup_age_max_seconds{job="pillarbox", instance="a"}', values: 60x40}
      - {series: 'pillarbox_queue_stopped_shards{job="pillarbox", instance="a"}', values: 4x40}
      - {series: 'pillarbox_queue_messages{job="pillarbox", instance="a"}', values: 2000x40}
    promql_expr_test:
      - {eval_time: 40m, exp_samples: [], expr: *firing}

  - name: a site is replaced, once for the cluster
    interval: 1m
    input_series:
      - {series: 'pillarbox_cluster_replaced{job="pillarbox", instance="a"}', values: 0 1x10}
      - {series: 'pillarbox_cluster_replaced{job="pillarbox", instance="b"}', values: 0 1x10}
      - {series: 'pillarbox_backup_last_success_timestamp_seconds{job="pillarbox", instance="a"}', values: 1x11}
      - {series: 'pillarbox_backup_age_max_seconds{job="pillarbox", instance="a"}', values: 60x11}
    promql_expr_test:
      - {eval_time: 0m, exp_samples: [], expr: *firing}
      - {eval_time: 10m, exp_samples: [{labels: '{alertname="PillarboxSiteReplaced"}', value: 1}], expr: *firing}

  - name: a standby site may lack the certificates of ACME, but no others
    interval: 1m
    input_series:
      - {series: 'pillarbox_standby_site_lag_max_seconds{job="pillarbox", instance="a"}', values: 300x10}
      - {series: 'pillarbox_tls_certificate_missing{job="pillarbox", instance="b", reason="acme"}', values: 1x10}
      - {series: 'pillarbox_tls_certificate_missing{job="pillarbox", instance="c", reason="unconfigured"}', values: 1x10}
    promql_expr_test:
      - {eval_time: 10m, exp_samples: [{labels: '{alertname="PillarboxCertificateMissing", instance="c"}', value: 1}], expr: *firing}

  - name: a node ails
    interval: 1m
    input_series:
      - {series: 'pillarbox_node_ailing{job="pillarbox", instance="a"}', values: 1x10}
      - {series: 'pillarbox_node_ailing{job="pillarbox", instance="b"}', values: 1 1 0x8}
    promql_expr_test:
      - {eval_time: 4m, exp_samples: [], expr: *firing}
      - {eval_time: 5m, exp_samples: [{labels: '{alertname="PillarboxNodeAiling", instance="a"}', value: 1}], expr: *firing}

  - name: a node has fallen back on its former configuration
    interval: 1m
    input_series:
      - {series: 'pillarbox_config_fallback{job="pillarbox", instance="a"}', values: 1x10}
      - {series: 'pillarbox_config_fallback{job="pillarbox", instance="b"}', values: 0x10}
    promql_expr_test:
      - {eval_time: 1m, exp_samples: [], expr: *firing}
      - {eval_time: 2m, exp_samples: [{labels: '{alertname="PillarboxConfigRefused", instance="a"}', value: 1}], expr: *firing}

  - name: a process could not confine itself
    interval: 1m
    input_series:
      - {series: 'pillarbox_confined{job="pillarbox", instance="a"}', values: 0x10}
      - {series: 'pillarbox_confined{job="pillarbox", instance="b"}', values: 1x10}
    promql_expr_test:
      - {eval_time: 1m, exp_samples: [], expr: *firing}
      - {eval_time: 2m, exp_samples: [{labels: '{alertname="PillarboxNotConfined", instance="a"}', value: 1}], expr: *firing}

  - name: replicas share a host, whichever node leads their shards
    interval: 1m
    input_series:
      - {series: 'pillarbox_shards_sharing_host{job="pillarbox", instance="a"}', values: 4x8 0x30}
      - {series: 'pillarbox_shards_sharing_host{job="pillarbox", instance="b"}', values: 0x8 4x10 0x20}
    promql_expr_test:
      - {eval_time: 14m, exp_samples: [], expr: *firing}
      - {eval_time: 15m, exp_samples: [{labels: '{alertname="PillarboxReplicasOnOneHost"}', value: 1}], expr: *firing}
      - {eval_time: 25m, exp_samples: [], expr: *firing}

  - name: the loss of a zone or host would stop shards, and not in a cluster that has only one
    interval: 1m
    input_series:
      - {series: 'pillarbox_zone_shards_at_risk{job="two-zones", instance="a", zone="east"}', values: 23x8 stale}
      - {series: 'pillarbox_zone_shards_at_risk{job="two-zones", instance="b", zone="east"}', values: _x9 20x10 0x10}
      - {series: 'pillarbox_zone_shards_at_risk{job="two-zones", instance="b", zone="west"}', values: _x9 0x21}
      - {series: 'pillarbox_zone_shards_at_risk{job="two-zones", instance="b"}', values: _x9 5x21}
      - {series: 'pillarbox_cluster_redundant{job="two-zones", instance="a", over="zones"}', values: 1x8 0x21}
      - {series: 'pillarbox_cluster_redundant{job="two-zones", instance="b", over="zones"}', values: 0x8 1x21}
      - {series: 'pillarbox_zone_shards_at_risk{job="one-zone", instance="c", zone="east"}', values: 65x30}
      - {series: 'pillarbox_host_shards_at_risk{job="one-zone", instance="c", host="big"}', values: 65x20 0x9}
      - {series: 'pillarbox_cluster_redundant{job="one-zone", instance="c", over="zones"}', values: 0x30}
      - {series: 'pillarbox_cluster_redundant{job="one-zone", instance="c", over="hosts"}', values: 1x30}
      - {series: 'pillarbox_host_shards_at_risk{job="single", instance="d", host="mail"}', values: 65x30}
      - {series: 'pillarbox_cluster_redundant{job="single", instance="d", over="hosts"}', values: 0x30}
    promql_expr_test:
      - {eval_time: 14m, exp_samples: [], expr: *firing}
      - eval_time: 15m
        expr: count by (alertname, job, zone, host) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="PillarboxShardsAtRisk", job="two-zones", zone="east"}', value: 1}
          - {labels: '{alertname="PillarboxShardsAtRisk", job="one-zone", host="big"}', value: 1}
      - {eval_time: 25m, exp_samples: [], expr: *firing}

  - name: the cluster stays uneven, whichever node plans
    interval: 1m
    input_series:
      - {series: 'pillarbox_balance_blocked{job="pillarbox", instance="a"}', values: 1x30 0x50}
      - {series: 'pillarbox_balance_blocked{job="pillarbox", instance="b"}', values: 0x30 1x35 0x14}
    promql_expr_test:
      - {eval_time: 59m, exp_samples: [], expr: *firing}
      - {eval_time: 60m, exp_samples: [{labels: '{alertname="PillarboxClusterUneven"}', value: 1}], expr: *firing}
      - {eval_time: 75m, exp_samples: [], expr: *firing}

  - name: the cluster fills up
    interval: 1m
    input_series:
      - {series: 'pillarbox_cluster_used_bytes{job="pillarbox", instance="a"}', values: 79x9 81x70}
      - {series: 'pillarbox_cluster_capacity_bytes{job="pillarbox", instance="a"}', values: 100x80}
      - {series: 'pillarbox_cluster_used_bytes{job="pillarbox", instance="b"}', values: 0x80}
      - {series: 'pillarbox_cluster_capacity_bytes{job="pillarbox", instance="b"}', values: 0x80}
    promql_expr_test:
      - {eval_time: 69m, exp_samples: [], expr: *firing}
      - {eval_time: 70m, exp_samples: [{labels: '{alertname="PillarboxClusterFilling"}', value: 1}], expr: *firing}

  - name: calls to storage go on failing, and not after one failover
    interval: 1m
    input_series:
      - {series: 'pillarbox_backend_unavailable_total{job="pillarbox", instance="a"}', values: 1+3x10}
      - {series: 'pillarbox_backend_unavailable_total{job="pillarbox", instance="b"}', values: 1 9x9}
    promql_expr_test:
      - {eval_time: 3m, exp_samples: [], expr: *firing}
      - {eval_time: 7m, exp_samples: [{labels: '{alertname="PillarboxStorageUnreachable", instance="a"}', value: 1}], expr: *firing}

  - name: a frontend does not reach a leader, and not during a failover
    interval: 1m
    input_series:
      - {series: 'pillarbox_backend_unreached_shards{job="pillarbox", instance="a", node="2"}', values: 5x5}
      - {series: 'pillarbox_backend_unreached_shards{job="pillarbox", instance="b", node="2"}', values: 5 stale}
    promql_expr_test:
      - {eval_time: 1m, exp_samples: [], expr: *firing}
      - {eval_time: 2m, exp_samples: [{labels: '{alertname="PillarboxLeaderUnreached", instance="a"}', value: 1}], expr: *firing}

  - name: each outage that lasts fires until it ends, and one failure does not
    interval: 1m
    input_series:
      - {series: 'pillarbox_outage_seconds{job="pillarbox", instance="once", cause="smarthost"}', values: 1x5}
      - {series: 'pillarbox_outage_seconds{job="pillarbox", instance="connections", cause="connections"}', values: 1+60x3 stale}
      - {series: 'pillarbox_outage_seconds{job="pillarbox", instance="files", cause="files"}', values: 1+60x3 stale}
      - {series: 'pillarbox_outage_seconds{job="pillarbox", instance="lmtp", cause="lmtp_networks"}', values: 1+60x3 stale}
      - {series: 'pillarbox_outage_seconds{job="pillarbox", instance="filter", cause="filter"}', values: 1+60x3 stale}
      - {series: 'pillarbox_outage_seconds{job="pillarbox", instance="resolver", cause="resolver"}', values: 1+60x3 stale}
      - {series: 'pillarbox_outage_seconds{job="pillarbox", instance="smarthost", cause="smarthost"}', values: 1+60x3 stale}
      - {series: 'pillarbox_outage_seconds{job="pillarbox", instance="delivery", cause="delivery"}', values: 1+60x3 stale}
      - {series: 'pillarbox_outage_seconds{job="pillarbox", instance="spool", cause="spool"}', values: 1+60x3 stale}
      - {series: 'pillarbox_outage_seconds{job="pillarbox", instance="filter_skipped", cause="filter_skipped"}', values: 1+60x3 stale}
      - {series: 'pillarbox_outage_seconds{job="pillarbox", instance="dns", cause="dns"}', values: 1+60x3 stale}
      - {series: 'pillarbox_outage_seconds{job="pillarbox", instance="spool_size", cause="spool_size"}', values: 1+60x3 stale}
      - {series: 'pillarbox_outage_seconds{job="pillarbox", instance="memory", cause="memory"}', values: 1+60x3 stale}
      - {series: 'pillarbox_outage_seconds{job="pillarbox", instance="threads", cause="threads"}', values: 1+60x3 stale}
      - {series: 'pillarbox_outage_seconds{job="pillarbox", instance="buffers", cause="buffers"}', values: 1+60x3 stale}
      - {series: 'pillarbox_outage_seconds{job="pillarbox", instance="imap_memory", cause="imap_memory"}', values: 1+60x3 stale}
      - {series: 'pillarbox_outage_seconds{job="pillarbox", instance="sieve", cause="sieve"}', values: 1+60x3 stale}
      - {series: 'pillarbox_outage_seconds{job="pillarbox", instance="source", cause="source"}', values: 1+60x3 stale}
    promql_expr_test:
      - {eval_time: 2m, exp_samples: [], expr: *firing}
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="PillarboxConnectionsRefused", instance="connections"}', value: 1}
          - {labels: '{alertname="PillarboxConnectionsRefused", instance="files"}', value: 1}
          - {labels: '{alertname="PillarboxLmtpDeferred", instance="lmtp"}', value: 1}
          - {labels: '{alertname="PillarboxFilterDown", instance="filter"}', value: 1}
          - {labels: '{alertname="PillarboxResolverDown", instance="resolver"}', value: 1}
          - {labels: '{alertname="PillarboxSmarthostDown", instance="smarthost"}', value: 1}
          - {labels: '{alertname="PillarboxNoServerReached", instance="delivery"}', value: 1}
          - {labels: '{alertname="PillarboxSpoolFailing", instance="spool"}', value: 1}
          - {labels: '{alertname="PillarboxMailUnchecked", instance="filter_skipped"}', value: 1}
          - {labels: '{alertname="PillarboxMailUnchecked", instance="dns"}', value: 1}
          - {labels: '{alertname="PillarboxOverloaded", instance="spool_size"}', value: 1}
          - {labels: '{alertname="PillarboxOverloaded", instance="memory"}', value: 1}
          - {labels: '{alertname="PillarboxOverloaded", instance="threads"}', value: 1}
          - {labels: '{alertname="PillarboxOverloaded", instance="buffers"}', value: 1}
          - {labels: '{alertname="PillarboxOverloaded", instance="imap_memory"}', value: 1}
          - {labels: '{alertname="PillarboxOverloaded", instance="sieve"}', value: 1}
          - {labels: '{alertname="PillarboxSourceDown", instance="source"}', value: 1}
      - {eval_time: 4m, exp_samples: [], expr: *firing}

  - name: room is low on a large disk (a), on a small one (b) and above a large reserve (c), and not with a fifth left (d)
    interval: 1m
    input_series:
      - {series: 'pillarbox_store_free_bytes{job="pillarbox", instance="a"}', values: 9e10x10}
      - {series: 'pillarbox_store_used_bytes{job="pillarbox", instance="a"}', values: 91e10x10}
      - {series: 'pillarbox_store_reserve_bytes{job="pillarbox", instance="a"}', values: 3e8x10}
      - {series: 'pillarbox_store_free_bytes{job="pillarbox", instance="b"}', values: 12e8x10}
      - {series: 'pillarbox_store_used_bytes{job="pillarbox", instance="b"}', values: 1e6x10}
      - {series: 'pillarbox_store_reserve_bytes{job="pillarbox", instance="b"}', values: 3e8x10}
      - {series: 'pillarbox_store_free_bytes{job="pillarbox", instance="c"}', values: 2e11x10}
      - {series: 'pillarbox_store_used_bytes{job="pillarbox", instance="c"}', values: 8e11x10}
      - {series: 'pillarbox_store_reserve_bytes{job="pillarbox", instance="c"}', values: 15e10x10}
      - {series: 'pillarbox_store_free_bytes{job="pillarbox", instance="d"}', values: 2e11x10}
      - {series: 'pillarbox_store_used_bytes{job="pillarbox", instance="d"}', values: 8e11x10}
      - {series: 'pillarbox_store_reserve_bytes{job="pillarbox", instance="d"}', values: 3e8x10}
    promql_expr_test:
      - {eval_time: 9m, exp_samples: [], expr: *firing}
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="PillarboxDiskLow", instance="a"}', value: 1}
          - {labels: '{alertname="PillarboxDiskLow", instance="b"}', value: 1}
          - {labels: '{alertname="PillarboxDiskLow", instance="c"}', value: 1}

  - name: the disk is full
    interval: 1m
    input_series:
      - {series: 'pillarbox_store_full{job="pillarbox", instance="a"}', values: 0 1x5}
      - {series: 'pillarbox_store_full{job="pillarbox", instance="b"}', values: 0x6}
    promql_expr_test:
      - {eval_time: 1m, exp_samples: [], expr: *firing}
      - {eval_time: 2m, exp_samples: [{labels: '{alertname="PillarboxDiskFull", instance="a"}', value: 1}], expr: *firing}

  - name: damage is found, on one node before its first scrape, and is forgotten an hour later
    interval: 1m
    input_series:
      - {series: 'pillarbox_damage_found{job="pillarbox", instance="a"}', values: 0x69 1x70}
      - {series: 'pillarbox_damage_found{job="pillarbox", instance="b"}', values: 1x140}
    promql_expr_test:
      - {eval_time: 1m, exp_samples: [{labels: '{alertname="PillarboxDamageFound", instance="b"}', value: 1}], expr: *firing}
      - {eval_time: 71m, exp_samples: [{labels: '{alertname="PillarboxDamageFound", instance="a"}', value: 1}], expr: *firing}
      - {eval_time: 135m, exp_samples: [], expr: *firing}

  - name: a body is lost, a replica has stopped, replicas differ, and one is rebuilt
    interval: 1m
    input_series:
      - {series: 'pillarbox_damage_unrepaired{job="pillarbox", instance="a"}', values: 0 1x9}
      - {series: 'pillarbox_replicas_unsound{job="pillarbox", instance="a", health="damaged"}', values: 0 1x9}
      - {series: 'pillarbox_replicas_unsound{job="pillarbox", instance="b", health="damaged"}', values: 0 1x9}
      - {series: 'pillarbox_replicas_unsound{job="pillarbox", instance="c", health="disputed"}', values: 0 1 1 0x7}
      - {series: 'pillarbox_replicas_unsound{job="pillarbox", instance="d", health="rebuilding"}', values: 1x10}
    promql_expr_test:
      - {eval_time: 2m, exp_samples: [{labels: '{alertname="PillarboxReplicasDisputed", instance="c"}', value: 1}], expr: *firing}
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="PillarboxDamageUnrepaired", instance="a"}', value: 1}
          - {labels: '{alertname="PillarboxDamageUnrepaired", instance="b"}', value: 1}

  - name: the scrub is overdue, but not where it is late by days or run by hand
    interval: 1m
    input_series:
      - {series: 'pillarbox_scrub_age_seconds{job="pillarbox", instance="a"}', values: 1300000x61}
      - {series: 'pillarbox_scrub_age_seconds{job="pillarbox", instance="b"}', values: 900000x61}
      - {series: 'pillarbox_scrub_age_seconds{job="pillarbox", instance="c"}', values: 1300000x61}
      - {series: 'pillarbox_scrub_interval_seconds{job="pillarbox", instance="a"}', values: 604800x61}
      - {series: 'pillarbox_scrub_interval_seconds{job="pillarbox", instance="b"}', values: 604800x61}
      - {series: 'pillarbox_scrub_interval_seconds{job="pillarbox", instance="c"}', values: 0x61}
    promql_expr_test:
      - {eval_time: 61m, exp_samples: [{labels: '{alertname="PillarboxScrubOverdue", instance="a"}', value: 1}], expr: *firing}

  - name: a certificate has 15 days left, then 13, then one, and then it is renewed
    interval: 1m
    input_series:
      - {series: 'pillarbox_tls_certificate_expiry_timestamp_seconds{job="pillarbox", instance="a", name="mail.example.test"}', values: 1296000x69 1123200x69 86400x9 7776000x9}
    promql_expr_test:
      - {eval_time: 69m, exp_samples: [], expr: *firing}
      - {eval_time: 135m, exp_samples: [{labels: '{alertname="PillarboxCertificateExpiresSoon"}', value: 1}], expr: *firing}
      - {eval_time: 146m, exp_samples: [{labels: '{alertname="PillarboxCertificateExpires"}', value: 1}], expr: *firing}
      - {eval_time: 151m, exp_samples: [], expr: *firing}

  - name: six-day certificates have 46 hours left, then a day, and then half a day
    interval: 1m
    input_series:
      - {series: 'pillarbox_tls_certificate_expiry_timestamp_seconds{job="pillarbox", instance="a", name="x"}', values: 165600x69 86400x69 43200x9}
      - {series: 'pillarbox_tls_certificate_lifetime_seconds{job="pillarbox", instance="a", name="x"}', values: 518400x150}
      - {series: 'pillarbox_cluster_certificate_expiry_timestamp_seconds{job="pillarbox", instance="a", key="x"}', values: 165600x69 86400x69 43200x9}
      - {series: 'pillarbox_cluster_certificate_lifetime_seconds{job="pillarbox", instance="a", key="x"}', values: 518400x150}
    promql_expr_test:
      - {eval_time: 69m, exp_samples: [], expr: *firing}
      - eval_time: 135m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PillarboxCertificateExpiresSoon"}', value: 1}
          - {labels: '{alertname="PillarboxClusterCertificateExpiresSoon", instance="a"}', value: 1}
      - eval_time: 146m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PillarboxCertificateExpires"}', value: 1}
          - {labels: '{alertname="PillarboxClusterCertificateExpires", instance="a"}', value: 1}

  - name: ACME obtains a certificate at once on one frontend, and late on another
    interval: 1m
    input_series:
      - {series: 'pillarbox_tls_certificate_missing{job="pillarbox", instance="a", reason="acme"}', values: 1x9 0x9}
      - {series: 'pillarbox_tls_certificate_missing{job="pillarbox", instance="b", reason="acme"}', values: 1 0x18}
    promql_expr_test:
      - {eval_time: 6m, exp_samples: [{labels: '{alertname="PillarboxCertificateMissing", instance="a"}', value: 1}], expr: *firing}
      - {eval_time: 11m, exp_samples: [], expr: *firing}

  - name: certificates become valid after ten minutes
    interval: 1m
    input_series:
      - {series: 'pillarbox_tls_certificate_start_timestamp_seconds{job="pillarbox", instance="a", name="mail.example.test"}', values: 600x19}
      - {series: 'pillarbox_cluster_certificate_start_timestamp_seconds{job="pillarbox", instance="b", key="cluster.certificate"}', values: 600x19}
    promql_expr_test:
      - eval_time: 6m
        exp_samples:
          - {labels: '{alertname="PillarboxCertificateNotYetValid", instance="a"}', value: 1}
          - {labels: '{alertname="PillarboxCertificateNotYetValid", instance="b"}', value: 1}
        expr: *firing
      - {eval_time: 11m, exp_samples: [], expr: *firing}

  - name: a CA between processes has 15 days left, then 13, then one on the node that has not got the new one
    interval: 1m
    input_series:
      - {series: 'pillarbox_cluster_certificate_expiry_timestamp_seconds{job="pillarbox", instance="a", key="cluster.node_ca"}', values: 1296000x69 1123200x69 86400x9 7776000x9}
      - {series: 'pillarbox_cluster_certificate_expiry_timestamp_seconds{job="pillarbox", instance="b", key="cluster.node_ca"}', values: 7776000x160}
    promql_expr_test:
      - {eval_time: 69m, exp_samples: [], expr: *firing}
      - {eval_time: 135m, exp_samples: [{labels: '{alertname="PillarboxClusterCertificateExpiresSoon", instance="a"}', value: 1}], expr: *firing}
      - {eval_time: 146m, exp_samples: [{labels: '{alertname="PillarboxClusterCertificateExpires", instance="a"}', value: 1}], expr: *firing}
      - {eval_time: 151m, exp_samples: [], expr: *firing}

  - name: the queue stays long over all nodes, and not for a newsletter
    interval: 1m
    input_series:
      - {series: 'pillarbox_queue_messages{job="pillarbox", instance="a"}', values: 9000x19 0x9 600x40}
      - {series: 'pillarbox_queue_messages{job="pillarbox", instance="b"}', values: 600x70}
    promql_expr_test:
      - {eval_time: 19m, exp_samples: [], expr: *firing}
      - {eval_time: 59m, exp_samples: [], expr: *firing}
      - {eval_time: 60m, exp_samples: [{labels: '{alertname="PillarboxQueueLong"}', value: 1}], expr: *firing}

  - name: mail waits without a relay, and not with one (b), without mail (c) or with local mail only (d)
    interval: 1m
    input_series:
      - {series: 'pillarbox_queue_relays{job="pillarbox", instance="a"}', values: 0x10}
      - {series: 'pillarbox_queue_messages{job="pillarbox", instance="a"}', values: 3x10}
      - {series: 'pillarbox_queue_unserved_parcels{job="pillarbox", instance="a"}', values: 3x10}
      - {series: 'pillarbox_queue_relays{job="pillarbox", instance="d"}', values: 0x10}
      - {series: 'pillarbox_queue_messages{job="pillarbox", instance="d"}', values: 3x10}
      - {series: 'pillarbox_queue_unserved_parcels{job="pillarbox", instance="d"}', values: 0x10}
      - {series: 'pillarbox_queue_relays{job="pillarbox", instance="b"}', values: 1x10}
      - {series: 'pillarbox_queue_messages{job="pillarbox", instance="b"}', values: 3x10}
      - {series: 'pillarbox_queue_relays{job="pillarbox", instance="c"}', values: 0x10}
      - {series: 'pillarbox_queue_messages{job="pillarbox", instance="c"}', values: 0x10}
    promql_expr_test:
      - {eval_time: 9m, exp_samples: [], expr: *firing}
      - {eval_time: 10m, exp_samples: [{labels: '{alertname="PillarboxQueueWithoutRelay", instance="a"}', value: 1}], expr: *firing}

  - name: the queue stays stopped
    interval: 1m
    input_series:
      - {series: 'pillarbox_queue_stopped_shards{job="pillarbox", instance="a"}', values: 0x39 64x40}
    promql_expr_test:
      - {eval_time: 39m, exp_samples: [], expr: *firing}
      - {eval_time: 69m, exp_samples: [], expr: *firing}
      - {eval_time: 70m, exp_samples: [{labels: '{alertname="PillarboxQueueStopped"}', value: 1}], expr: *firing}

  - name: an account is held
    interval: 1m
    input_series:
      - {series: 'pillarbox_limit_holds_total{job="pillarbox", instance="a"}', values: 0 0 1x70}
    promql_expr_test:
      - {eval_time: 1m, exp_samples: [], expr: *firing}
      - {eval_time: 2m, exp_samples: [{labels: '{alertname="PillarboxAccountHeld", instance="a"}', value: 1}], expr: *firing}
      - {eval_time: 70m, exp_samples: [], expr: *firing}

  - name: undeliverable mail is held
    interval: 1m
    input_series:
      - {series: 'pillarbox_queue_undeliverable{job="pillarbox", instance="a"}', values: 0 0 1 1 0}
    promql_expr_test:
      - {eval_time: 1m, exp_samples: [], expr: *firing}
      - {eval_time: 2m, exp_samples: [{labels: '{alertname="PillarboxMailUndeliverable"}', value: 1}], expr: *firing}
      - {eval_time: 4m, exp_samples: [], expr: *firing}

  - name: a webhook fails
    interval: 1m
    input_series:
      - {series: 'pillarbox_webhooks_failing{job="pillarbox", instance="a"}', values: 0 0 1 1 0}
    promql_expr_test:
      - {eval_time: 1m, exp_samples: [], expr: *firing}
      - {eval_time: 2m, exp_samples: [{labels: '{alertname="PillarboxWebhookFailing"}', value: 1}], expr: *firing}
      - {eval_time: 4m, exp_samples: [], expr: *firing}

  - name: a handoff is stuck, beside copies that wait for quota all the time
    interval: 1m
    input_series:
      - {series: 'pillarbox_handoffs_oldest_seconds{job="pillarbox", instance="a", state="handoff"}', values: 0+60x10 0x3}
      - {series: 'pillarbox_handoffs_oldest_seconds{job="pillarbox", instance="b", state="handoff"}', values: 0+60x10 0x3}
      - {series: 'pillarbox_handoffs_oldest_seconds{job="pillarbox", instance="a", state="quota"}', values: 7200+60x14}
    promql_expr_test:
      - {eval_time: 5m, exp_samples: [], expr: *firing}
      - {eval_time: 8m, exp_samples: [{labels: '{alertname="PillarboxHandoffsStuck"}', value: 1}], expr: *firing}
      - {eval_time: 12m, exp_samples: [], expr: *firing}

  - name: an LDAP server is down while logins succeed, and not for a restart
    interval: 1m
    input_series:
      - {series: 'pillarbox_auth_external_degraded_total{job="pillarbox", instance="a"}', values: 0+3x20 60x20}
      - {series: 'pillarbox_auth_external_degraded_total{job="pillarbox", instance="b"}', values: 0 40x40}
      - {series: 'pillarbox_auth_external_failures_total{job="pillarbox", instance="a"}', values: 0x41}
    promql_expr_test:
      - {eval_time: 12m, exp_samples: [], expr: *firing}
      - {eval_time: 13m, exp_samples: [{labels: '{alertname="PillarboxLdapServerDown", instance="a"}', value: 1}], expr: *firing}
      - {eval_time: 32m, exp_samples: [], expr: *firing}

  - name: logins cannot be checked, and not for a moment
    interval: 1m
    input_series:
      - {series: 'pillarbox_auth_external_failures_total{job="pillarbox", instance="a"}', values: 0+3x20}
      - {series: 'pillarbox_auth_external_failures_total{job="pillarbox", instance="b"}', values: 0 40x19}
    promql_expr_test:
      - {eval_time: 10m, exp_samples: [], expr: *firing}
      - {eval_time: 11m, exp_samples: [{labels: '{alertname="PillarboxExternalLoginsFailing", instance="a"}', value: 1}], expr: *firing}

  - name: mail is given up for the first time, and later again
    interval: 1m
    input_series:
      - {series: 'pillarbox_handoffs_total{job="pillarbox", instance="a", result="refused"}', values: _x5 1x94 2x70}
      - {series: 'pillarbox_handoffs_total{job="pillarbox", instance="a", result="delivered"}', values: 0+5x170}
    promql_expr_test:
      - {eval_time: 4m, exp_samples: [], expr: *firing}
      - {eval_time: 5m, exp_samples: [{labels: '{alertname="PillarboxMailGivenUp", instance="a"}', value: 1}], expr: *firing}
      - {eval_time: 90m, exp_samples: [], expr: *firing}
      - {eval_time: 101m, exp_samples: [{labels: '{alertname="PillarboxMailGivenUp", instance="a"}', value: 1}], expr: *firing}
      - {eval_time: 170m, exp_samples: [], expr: *firing}

  - name: a pack is lost, whichever node leads its shard
    interval: 1m
    input_series:
      - {series: 'pillarbox_archive_lost_packs{job="pillarbox", instance="a"}', values: 0 1 0}
      - {series: 'pillarbox_archive_lost_packs{job="pillarbox", instance="b"}', values: 0 0 1}
    promql_expr_test:
      - {eval_time: 1m, exp_samples: [], expr: *firing}
      - {eval_time: 2m, exp_samples: [{labels: '{alertname="PillarboxArchivePacksLost"}', value: 1}], expr: *firing}

  - name: a node has no bucket, once mail is archived
    interval: 1m
    input_series:
      - {series: 'pillarbox_archive_buckets{job="pillarbox", instance="a"}', values: 0x9}
      - {series: 'pillarbox_archive_buckets{job="pillarbox", instance="b"}', values: 1x9}
      - {series: 'pillarbox_archive_messages{job="pillarbox", instance="b"}', values: 0x4 7x4}
    promql_expr_test:
      - {eval_time: 5m, exp_samples: [], expr: *firing}
      - {eval_time: 6m, exp_samples: [{labels: '{alertname="PillarboxArchiveNotConfigured", instance="a"}', value: 1}], expr: *firing}

  - name: reads of the archive fail, and not for a moment
    interval: 1m
    input_series:
      - {series: 'pillarbox_archive_read_failures_total{job="pillarbox", instance="a"}', values: 0+1x9}
      - {series: 'pillarbox_archive_read_failures_total{job="pillarbox", instance="b"}', values: 0 9x8}
    promql_expr_test:
      - {eval_time: 6m, exp_samples: [], expr: *firing}
      - {eval_time: 7m, exp_samples: [{labels: '{alertname="PillarboxArchiveReadsFailing", instance="a"}', value: 1}], expr: *firing}

  - name: a bucket is unreachable, and not for a moment
    interval: 1m
    input_series:
      - {series: 'pillarbox_archive_unreachable{job="pillarbox", instance="a"}', values: 1x9}
      - {series: 'pillarbox_archive_unreachable{job="pillarbox", instance="b"}', values: 1 1 0x7}
    promql_expr_test:
      - {eval_time: 4m, exp_samples: [], expr: *firing}
      - {eval_time: 5m, exp_samples: [{labels: '{alertname="PillarboxArchiveUnreachable", instance="a"}', value: 1}], expr: *firing}

  - name: the archive is not claimed, once for all nodes
    interval: 1m
    input_series:
      - {series: 'pillarbox_archive_unclaimed{job="pillarbox", instance="a"}', values: 1x30}
      - {series: 'pillarbox_archive_unclaimed{job="pillarbox", instance="b"}', values: 1x30}
    promql_expr_test:
      - {eval_time: 29m, exp_samples: [], expr: *firing}
      - {eval_time: 30m, exp_samples: [{labels: '{alertname="PillarboxArchiveUnclaimed"}', value: 1}], expr: *firing}

  - name: the cluster runs on copied data, or a copy of it has used the archive
    interval: 1m
    input_series:
      - {series: 'pillarbox_archive_owner_in_doubt{job="pillarbox", instance="a"}', values: 1x30}
    promql_expr_test:
      - {eval_time: 29m, exp_samples: [], expr: *firing}
      - {eval_time: 30m, exp_samples: [{labels: '{alertname="PillarboxArchiveOwnerInDoubt"}', value: 1}], expr: *firing}

  - name: a node has other archive buckets than the cluster, or they lack a pack that it has sampled
    interval: 1m
    input_series:
      - {series: 'pillarbox_archive_wrong_buckets{job="pillarbox", instance="a"}', values: 1x30}
    promql_expr_test:
      - {eval_time: 29m, exp_samples: [], expr: *firing}
      - {eval_time: 30m, exp_samples: [{labels: '{alertname="PillarboxArchiveWrongBuckets", instance="a"}', value: 1}], expr: *firing}

  - name: another cluster, or a copy of this one, has backed up to the same place
    interval: 1m
    input_series:
      - {series: 'pillarbox_backup_owner_in_doubt{job="pillarbox", instance="a"}', values: 1x30}
    promql_expr_test:
      - {eval_time: 29m, exp_samples: [], expr: *firing}
      - {eval_time: 30m, exp_samples: [{labels: '{alertname="PillarboxBackupOwnerInDoubt"}', value: 1}], expr: *firing}

  - name: a backup is in an unreadable storage class
    interval: 1m
    input_series:
      - {series: 'pillarbox_backup_cold_locations{job="pillarbox", instance="a"}', values: 1x5}
      - {series: 'pillarbox_backup_cold_locations{job="pillarbox", instance="b"}', values: 0x5}
    promql_expr_test:
      - {eval_time: 4m, exp_samples: [], expr: *firing}
      - {eval_time: 5m, exp_samples: [{labels: '{alertname="PillarboxBackupStorageClass"}', value: 1}], expr: *firing}

  - name: archiving fails repeatedly, and not once
    interval: 1m
    input_series:
      - {series: 'pillarbox_archive_failures_total{job="pillarbox", instance="a"}', values: 0+1x9}
      - {series: 'pillarbox_archive_failures_total{job="pillarbox", instance="b"}', values: 0 9x8}
    promql_expr_test:
      - {eval_time: 7m, exp_samples: [], expr: *firing}
      - {eval_time: 8m, exp_samples: [{labels: '{alertname="PillarboxArchiveFailing", instance="a"}', value: 1}], expr: *firing}

  - name: packs have one copy, once for all nodes
    interval: 1m
    input_series:
      - {series: 'pillarbox_archive_single_packs{job="pillarbox", instance="a"}', values: 3x30}
      - {series: 'pillarbox_archive_single_packs{job="pillarbox", instance="b"}', values: 4x30}
    promql_expr_test:
      - {eval_time: 29m, exp_samples: [], expr: *firing}
      - {eval_time: 30m, exp_samples: [{labels: '{alertname="PillarboxArchiveOneCopy"}', value: 1}], expr: *firing}
