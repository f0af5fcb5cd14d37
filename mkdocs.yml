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
      - install.md
      - demo.md
      - tutorial.md
      - embedding.md
  - Guides:
      - guides/database.md
      - guides/sensor.md
      - guides/workers.md
      - guides/relayed.md
      - guides/stolen.md
      - guides/peering.md
      - guides/clusters.md
      - guides/service.md
      - guides/containers.md
      - guides/monitoring.md
  - Concepts:
      - promises.md
      - meshes.md
      - closed-meshes.md
      - nat.md
      - failure-detection.md
      - delivery.md
      - forwarding.md
      - topics.md
      - testing.md
  - Reference:
      - Running nodes:
          - commands.md
          - settings.md
          - cli.md
          - operations.md
          - Addresses: addresses.md
          - finding.md
          - relay.md
          - authority.md
      - Watching them:
          - health.md
          - console.md
          - top.md
          - Spans and telemetry: telemetry.md
          - metrics.md
          - collector.md
      - Interfaces:
          - Python: python.md
          - C++: library.md
          - C: c.md
          - control-socket.md
          - supervisor.md
          - wire.md
      - Testing:
          - chaos.md
          - battery.md
          - nat-lab.md
          - simulation.md
          - profiling.md
      - The project:
          - upgrading.md
          - security.md
          - limits.md
          - benchmarks.md
          - notebook.md
          - glossary.md
