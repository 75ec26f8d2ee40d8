# Sends the alerts of alerts.yml to a Slack channel. `amtool check-config alertmanager.yml` validates it.
# Other receivers: https://prometheus.io/docs/alerting/latest/configuration/
route:
  receiver: chat
  # The problems of one pool share a message.
  group_by: [alertname, pool]
  group_wait: 10s
receivers:
  - name: chat
    slack_configs:
      - api_url: https://hooks.slack.com/services/T000/B000/XXXX
        send_resolved: true
        title: "Roundel: {{ .Status }}"
        text: "{{ range .Alerts }}{{ .Labels.severity }}, {{ .Status }}: {{ .Annotations.summary }}\n{{ end }}"
