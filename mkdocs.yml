# The manual as a site; scripts/manual builds it. It loads nothing from the network.
site_name: grapevine
site_dir: build/manual
hooks: [scripts/lib/manual_hooks.py]
not_in_nav: design/*
validation: {omitted_files: warn, unrecognized_links: warn, anchors: warn}
use_directory_urls: false
theme:
  name: material
  font: false
  features: [navigation.tabs, navigation.sections, navigation.footer, content.code.copy, search.highlight]
markdown_extensions: [pymdownx.highlight, pymdownx.superfences, toc: {permalink: true, toc_depth: 3}]
extra_css: [manual.css]
nav:
  - Home: index.md
  - Tutorials:
      - tutorials/install.md
      - tutorials/demo.md
      - tutorials/tutorial.md
      - tutorials/embedding.md
  - Guides:
      - guides/service.md
      - guides/ssh.md
      - guides/web.md
      - guides/database.md
      - guides/sensor.md
      - guides/backup.md
      - guides/workers.md
      - guides/relayed.md
      - guides/stolen.md
      - guides/peering.md
      - guides/pipeline.md
      - guides/remote.md
      - guides/clusters.md
      - guides/containers.md
      - guides/monitoring.md
  - Concepts:
      - concepts/promises.md
      - concepts/meshes.md
      - concepts/closed-meshes.md
      - concepts/nat.md
      - concepts/failure-detection.md
      - concepts/delivery.md
      - concepts/forwarding.md
      - concepts/topics.md
      - concepts/groups.md
      - concepts/connectors.md
      - concepts/leaves.md
      - concepts/testing.md
  - Reference:
      - Running nodes:
          - reference/commands.md
          - reference/settings.md
          - reference/cli.md
          - reference/operating.md
          - Addresses: reference/addresses.md
          - reference/finding.md
          - reference/relay.md
          - reference/authority.md
      - Watching them:
          - reference/health.md
          - reference/console.md
          - reference/top.md
          - Spans and telemetry: reference/telemetry.md
          - reference/metrics.md
          - reference/collector.md
      - Interfaces:
          - Python: reference/python.md
          - C++: reference/library.md
          - C: reference/c.md
          - reference/operations.md
          - reference/control-socket.md
          - reference/supervisor.md
          - reference/wire.md
      - Testing:
          - reference/chaos.md
          - reference/battery.md
          - reference/nat-lab.md
          - reference/simulation.md
          - reference/profiling.md
      - The project:
          - platforms.md
          - upgrading.md
          - security.md
          - limits.md
          - benchmarks.md
          - notebook.md
          - glossary.md
