# Scrapes one deployment. The file `token` holds ROUNDEL_READ_TOKEN.
# Self-hosted behind Caddy: use the scheme http and the target 127.0.0.1:8787.
rule_files: [alerts.yml]
scrape_configs:
  - job_name: roundel
    scrape_interval: 30s
    metrics_path: /_roundel/metrics
    scheme: https
    authorization: { credentials_file: token }
    static_configs:
      - targets: [www.example.com]
