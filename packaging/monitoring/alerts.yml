# Prometheus alerting rules for the /metrics of `grapevine console`. docs/reference/operating.md says how to use them.
groups:
  - name: grapevine
    rules:
      - alert: GrapevineConsoleDown
        expr: absent(grapevine_console_nodes)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No grapevine console can be scraped, so nothing is known about any node.
      - alert: GrapevineNodeDead
        # With several consoles: only if none of them sees it.
        expr: max by (mesh, node) (grapevine_node_up) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} has died."
          action: "grapevine why {{ $labels.node }}"
      - alert: GrapevineMeshSplit
        expr: max by (mesh) (grapevine_mesh_split) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The nodes of {{ $labels.mesh }} disagree about who is in it."
          action: grapevine ls
      - alert: GrapevineCriticalIssue
        expr: max by (mesh, node, kind) (grapevine_alert{severity="critical", kind!~"node_dead|mesh_split"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} has the issue {{ $labels.kind }}."
          action: grapevine health
      - alert: GrapevineEventsAtRisk
        # The node itself has waited for a minute. It shows lost events for ten.
        expr: max by (mesh, node) (grapevine_alert{kind="events_at_risk"})
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} has events with fewer copies than wanted, or has lost some."
          action: grapevine health; grapevine topics
      - alert: GrapevineWarning
        # Among them are no_issuer, issuer_expires_soon, relay_unreachable and certificate_expiring.
        expr: max by (mesh, node, kind) (grapevine_alert{severity="warning", kind!="events_at_risk"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} has the issue {{ $labels.kind }}."
          action: grapevine health
      - alert: GrapevineStateUnknown
        expr: max by (kind, subject) (grapevine_alert{severity="unknown"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The console cannot see everything: {{ $labels.kind }} {{ $labels.subject }}."
