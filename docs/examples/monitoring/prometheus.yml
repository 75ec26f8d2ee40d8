# Scrapes one deployment. The file `token` holds ROUNDEL_READ_TOKEN.
# Self-hosted behind Caddy: use the scheme http and the target 127.0.0.1:8787.
global: { evaluation_interval: 15s }
rule_files: [alerts.yml]
alerting:
  alertmanagers:
    - static_configs:
        - targets: [localhost:9093]
scrape_configs:
  - job_name: roundel
    scrape_interval: 15s
    metrics_path: /_roundel/metrics
    scheme: https
    authorization: { credentials_file: token }
    static_configs:
      - targets: [www.example.com]
