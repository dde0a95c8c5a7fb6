# A whole configuration for a Prometheus on Pillarbox's machine. The alerts expect the job's name to begin with "pillarbox".
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - /usr/share/pillarbox/prometheus/alerts.yml

scrape_configs:
  - job_name: pillarbox
    static_configs:
      # Every process of the cluster: admin.listen, or storage.admin of a separate storage node.
      - targets: ["127.0.0.1:2080"]

alerting:
  alertmanagers:
    - static_configs:
        - targets: ["127.0.0.1:9093"]
