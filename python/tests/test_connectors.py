"""How topics and headers are mapped. tests/connectors.py has the real engines."""

import re
import sys

import pytest
from grapevine.connectors import _command, _records
from grapevine.connectors._records import Record


@pytest.mark.parametrize("topic, expected", [
    ("acme/eu/x", "acme/eu/x"), ("zigbee/lamp", "acme/eu/zigbee/lamp"), ("/a b", "acme/eu/=/a=20b"), ("acme/*", "acme/eu/acme/=2A")])
def test_an_import_stays_within_its_topic(topic, expected):
    assert _records.topic_of(Record(topic.split("/"), b"", {}), ["acme", "eu"]) == expected
    assert _records.topic_of(Record(["other"], b"", {"grapevine-topic": topic}), ["acme", "eu"]) == "acme/eu/other"


def test_the_header_of_the_topic_only_undoes_escapes():
    for claimed, expected in ("a/b.c", "a/b.c"), ("z/b.c", "a/b=2Ec"), ("b.c", "a/b.c"), ("a/b.c/d", "a/b=2Ec"):
        assert _records.parts_of(["a", "b=2Ec"], {"grapevine-topic": claimed}, re.compile(r"\.")) == expected.split("/")


def test_escapes_are_undone_only_where_that_is_harmless():
    for part, expected in {"a=20=C3=A4": "a ä", "=": "", "a=b": "a=b", "=24SYS": "=24SYS", "=00": "=00", "=FF": "=FF", "+": "=2B"}.items():
        assert _records.unescaped(part) == expected


@pytest.mark.parametrize("part", ["a b", "a=20b", "=", "", "a=b", "=3D"])
def test_a_command_returns_to_the_topic_that_was_imported(part):
    assert _records.unescaped(_records.topic_of(Record([part], b"", {}), ["acme"]).removeprefix("acme/")) == part


def test_only_the_engine_names_an_event():
    headers = _records.headers_of(Record([], b"", {"event-id": "1", "grapevine-via": "mesh:a"}), "mqtt:b")
    assert headers == {"source-event-id": "1", "grapevine-via": "mesh:a,mqtt:b"}
    ids = {_records.headers_of(Record([], b"", {"event-id": "1"}, name), "kafka:c")["event-id"] for name in ("t/0/1", "t/0/1", "t/0/2")}
    assert len(ids) == 2


def test_a_missing_client_is_named_with_its_extra(monkeypatch, capsys):
    monkeypatch.setitem(sys.modules, "confluent_kafka", None)
    assert _command.kafka() == 1 and "pip install 'grapevine[kafka]'" in capsys.readouterr().err
