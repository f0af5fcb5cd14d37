"""The commands grapevine-kafka, grapevine-jetstream and grapevine-mqtt, which copy events to and from these engines.

docs/concepts/connectors.md says what they promise. They have no interface for programs.
"""
