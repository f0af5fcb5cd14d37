# The manual as a site; scripts/manual builds it. It loads nothing from the network.
site_name: grapevine
site_dir: build/manual
hooks: [scripts/lib/manual_hooks.py]
exclude_docs: status.md
not_in_nav: design/*
validation: {omitted_files: warn, unrecognized_links: warn, anchors: warn}
use_directory_urls: false
theme:
  name: material
  font: false
  features: [navigation.sections, content.code.copy, search.highlight]
markdown_extensions: [pymdownx.superfences]
nav:
  - index.md
  - Tutorials:
      - demo.md
      - tutorial.md
      - Python: python.md
  - Guides:
      - closed-meshes.md
      - authority.md
      - Forward a TCP port: forwarding.md
      - recipes.md
      - topics.md
      - Run a relay: relay.md
      - finding.md
      - operations.md
      - upgrading.md
      - console.md
      - top.md
      - chaos.md
      - battery.md
      - nat-lab.md
      - simulation.md
      - profiling.md
  - Concepts:
      - promises.md
      - NAT traversal: nat.md
      - Addresses: addresses.md
      - Failure detection: failure-detection.md
      - Delivery: delivery.md
      - security.md
      - limits.md
  - Reference:
      - Commands: commands.md
      - Settings and behaviour: cli.md
      - health.md
      - telemetry.md
      - collector.md
      - control-socket.md
      - supervisor.md
      - C++: library.md
      - C: c.md
      - benchmarks.md
      - gossip-quality.md
      - glossary.md
