# For `promtool test rules`.
rule_files: [alerts.yml]
tests:
  - name: a restart of less than a minute, and a node that one console still sees, wake nobody
    interval: 15s
    input_series:
      - {series: 'grapevine_node_up{mesh="m",node="m.db.1",instance="a"}', values: 1 0 0 0 1x20}
      - {series: 'grapevine_node_up{mesh="m",node="m.db.2",instance="a"}', values: 0x20}
      - {series: 'grapevine_node_up{mesh="m",node="m.db.2",instance="b"}', values: 1x20}
    alert_rule_test:
      - {eval_time: 1m, alertname: GrapevineNodeDead}
      - {eval_time: 4m, alertname: GrapevineNodeDead}
  - name: a death is told once, though the console has an alert for it too
    interval: 1m
    input_series:
      - {series: 'grapevine_node_up{mesh="m",node="m.db.1"}', values: 0x5}
      - {series: 'grapevine_alert{kind="node_dead",severity="critical",mesh="m",node="m.db.1"}', values: 1x5}
    alert_rule_test:
      - {eval_time: 2m, alertname: GrapevineCriticalIssue}
      - eval_time: 2m
        alertname: GrapevineNodeDead
        exp_alerts:
          - exp_labels: {severity: critical, mesh: m, node: m.db.1}
            exp_annotations: {summary: m.db.1 has died., action: grapevine why m.db.1}
  - name: events at risk are told once, and soon
    interval: 1m
    input_series:
      - {series: 'grapevine_alert{kind="events_at_risk",severity="warning",mesh="m",node="m.db.1"}', values: 1x15}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",alertname!="GrapevineConsoleDown"})
        eval_time: 3m
        exp_samples: [{labels: '{alertname="GrapevineEventsAtRisk"}', value: 1}]
    alert_rule_test:
      - {eval_time: 12m, alertname: GrapevineWarning}
  - name: each other rule fires
    interval: 1m
    input_series:
      - {series: 'grapevine_mesh_split{mesh="m"}', values: 1x15}
      - {series: 'grapevine_alert{kind="expelled",severity="critical",mesh="m",node="m.db.1"}', values: 1x15}
      - {series: 'grapevine_alert{kind="no_issuer",severity="warning",mesh="m",node="m.db.2"}', values: 1x15}
      - {series: 'grapevine_alert{kind="mesh_unknown",severity="unknown",subject="office"}', values: 1x15}
    promql_expr_test:
      - expr: count(count by (alertname) (ALERTS{alertstate="firing"}))
        eval_time: 12m
        exp_samples: [{labels: '{}', value: 5}]
