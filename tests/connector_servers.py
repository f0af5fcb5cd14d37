"""Real Mosquitto, NATS and Kafka on loopback, and a hub, for tests/connectors.py and bench/groups.py."""

import asyncio
import contextlib
import socket
import subprocess

import cli_support as cli

SECONDS = 180
SIZE_MAX = 100_000  # Of a message, at each server.


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return probe.getsockname()[1]


class Engine(contextlib.ExitStack):
    """A server. put() takes (topic, data, headers), and taken() returns all that it has under `acme` or `shop` in that form."""

    def __init__(self, home, command):
        super().__init__()
        self.home, self.command, self.port, self.process = home, command, free_port(), None

    def restart(self):
        if self.process:
            self.process.end(seconds=SECONDS)
        self.process = self.enter_context(cli.Program(self.home, *self.command[1:], *self.words, program=self.command[0]))
        cli.wait_until(lambda: socket.socket().connect_ex(("127.0.0.1", self.port)) == 0, SECONDS, "the server listens", 100)


class Mqtt(Engine):
    source, odd_topic, odd_part, is_exact = "shop/#", "shop/caffè latte", "caff=C3=A8=20latte", False

    def start(self):
        from paho.mqtt import client, enums
        self.server, self.words, self.seen = f"mqtt://127.0.0.1:{self.port}", ["-c", self.home / "conf"], []
        (self.home / "conf").write_text(f"user root\nlistener {self.port} 127.0.0.1\nallow_anonymous true\nlog_dest none\nmax_queued_messages 0\n"
                                        f"message_size_limit {SIZE_MAX}\npersistence true\npersistence_location {self.home}/\n")
        self.restart()
        self.device = client.Client(enums.CallbackAPIVersion.VERSION2, "device", protocol=client.MQTTv5)
        self.device.on_message = lambda _c, _u, m: self.seen.append((m.topic, m.payload, dict(getattr(m.properties, "UserProperty", []))))
        self.device.on_subscribe = lambda *_: self.seen.append(None)
        self.device.connect("127.0.0.1", self.port, clean_start=False, properties=self.properties("CONNECT", SessionExpiryInterval=9999))
        self.device.subscribe([(topic, client.SubscribeOptions(qos=1)) for topic in ("acme/#", "shop/#")])
        self.device.loop_start()
        self.callback(self.device.loop_stop)
        self.callback(self.device.disconnect)
        cli.wait_until(lambda: self.seen, SECONDS, "the subscription")

    def properties(self, packet, **values):
        from paho.mqtt import packettypes, properties
        made = properties.Properties(getattr(packettypes.PacketTypes, packet))
        for name, value in values.items():
            if value:
                setattr(made, name, value)
        return made

    def put(self, records):
        cli.wait_until(self.device.is_connected, SECONDS, "the device is connected")
        for sent in [self.device.publish(topic, data, 1, properties=self.properties("PUBLISH", UserProperty=list(headers.items())))
                     for topic, data, headers in records]:
            sent.wait_for_publish(SECONDS)

    def taken(self):
        return self.seen[1:]


class Jetstream(Engine):
    source, odd_topic, odd_part, is_exact = "shop.>", "shop/caffè", "caff=C3=A8", True

    def ask(self, work):
        import nats

        async def run():
            async with await nats.connect(self.server) as connection:
                return await work(connection.jetstream(timeout=SECONDS))
        return asyncio.run(run())

    def start(self):
        self.server, self.words, self.seen = f"nats://127.0.0.1:{self.port}", ["-js", "-a", "127.0.0.1", "-p", self.port, "-sd", self.home / "nats"], []
        self.restart()
        self.ask(lambda js: js.add_stream(name="all", subjects=["acme.>", "shop.>"], max_msg_size=SIZE_MAX, duplicate_window=900, allow_rollup_hdrs=True))

    def put(self, records):
        self.ask(lambda js: asyncio.gather(*(js.publish(topic.replace("/", "."), data, headers=headers or None) for topic, data, headers in records)))

    def taken(self):
        async def read(js):
            for number in range(len(self.seen), (await js.stream_info("all")).state.last_seq):
                message = await js.get_msg("all", number + 1)
                self.seen.append((message.subject.replace(".", "/"), message.data or b"", message.headers or {}))
        self.ask(read)
        return self.seen


class Kafka(Engine):
    source, odd_topic, odd_part, is_exact = "shop", None, None, True

    def start(self):
        import confluent_kafka as kafka
        from confluent_kafka import admin
        self.server, controller, settings = f"127.0.0.1:{self.port}", f"127.0.0.1:{free_port()}", self.home / "server.properties"
        settings.write_text(f"process.roles=broker,controller\nnode.id=1\nlog.dirs={self.home}/kafka\ncontroller.listener.names=CONTROLLER\n"
                            f"listeners=PLAINTEXT://{self.server},CONTROLLER://{controller}\ncontroller.quorum.voters=1@{controller}\n"
                            "offsets.topic.replication.factor=1\noffsets.topic.num.partitions=1\ngroup.initial.rebalance.delay.ms=0\n"
                            "transaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1\ntransaction.state.log.num.partitions=1\n")
        subprocess.run([*self.command, "kafka.tools.StorageTool", "format", "-t", "Z3JhcGV2aW5lLXRlc3QtMQ", "-c", settings], check=True, capture_output=True)
        self.words, self.seen, client = ["kafka.Kafka", settings], [], {"bootstrap.servers": self.server, "log_level": 0}
        self.restart()
        maker = admin.AdminClient(client)
        for made in maker.create_topics([admin.NewTopic(name, 1, config={"max.message.bytes": SIZE_MAX}) for name in ("acme", "shop")]).values():
            made.result()
        self.producer = kafka.Producer({**client, "batch.size": SIZE_MAX // 2})
        self.consumer = self.enter_context(contextlib.closing(kafka.Consumer({**client, "group.id": "test", "enable.auto.commit": False})))
        self.consumer.assign([kafka.TopicPartition(name, 0, 0) for name in ("acme", "shop")])

    def put(self, records):
        for topic, data, headers in records:
            self.producer.produce("shop", data, topic, headers=headers)
        assert self.producer.flush(SECONDS) == 0

    def taken(self):
        self.seen += [(m.key().decode(), m.value(), {name: value.decode(errors="replace") for name, value in m.headers() or []})
                      for m in self.consumer.consume(100_000, 0.1) if not m.error()]
        return self.seen


class Hub(contextlib.ExitStack):
    def __init__(self, home):
        super().__init__()
        self.home = home

    def start(self):
        self.enter_context(cli.Program(self.home, "init", "farm", "--bind", "127.0.0.1:0")).event("ready")

    def say(self, *words, stdin=b""):
        code, out, err = cli.run(self.home, *words, "--node", "farm.hub", stdin=stdin, seconds=SECONDS)
        assert code == 0, f"{words}: {err}"
        return out
