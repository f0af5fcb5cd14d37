"""Unmodified servers and their own clients across three routers (sites.py). Their settings are those of docs/guides/clusters.md."""

import filecmp
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import exact_bytes
import peers
from harness import Failure
from sites import ROUTERS, Sites, example, pause, wait_for

CHAOS_SECONDS = {"short": 60, "full": 600}
KAFKA, NATS = "4.1.0", "2.15.2"


def debian(package, *programs):
    """They are not installed for the user, because their packages start servers."""
    folders = [os.environ["PATH"], "/usr/sbin", *map(str, Path("/usr/lib/postgresql").glob("*/bin"))]
    found = [shutil.which(program, path=os.pathsep.join(folders)) for program in programs]
    if not all(found):
        raise peers.Unavailable(f"it needs the Debian packages {package}")
    return found


def fetched(name, command):
    """The folder in the cache in which `command` has run once."""
    folder = peers.CACHE / name
    folder.mkdir(parents=True, exist_ok=True)
    if not (folder / "done").exists() and not peers.logged(command(folder), folder, folder / "log"):
        raise peers.Unavailable(f"{name} cannot be fetched: {peers.tail(folder / 'log')}")
    (folder / "done").touch()
    return folder


def nats_programs():
    go = peers.tool("go", peers.GO_MIN, version="version")
    server = fetched(f"nats-{NATS}", lambda folder: ["env", f"GOBIN={folder}", "GOTOOLCHAIN=local", go, "install",
                                                     f"github.com/nats-io/nats-server/v2@v{NATS}"])
    return server / "nats-server", fetched(
        "nats-py", lambda folder: [sys.executable, "-m", "pip", "install", "--target", folder, "nats-py==2.9.0"])


def kafka_programs():
    java, maven = debian("default-jre-headless maven", "java", "mvn")

    def command(folder):
        wanted = "".join(f"<dependency><groupId>org.apache.kafka</groupId><artifactId>{name}</artifactId>"
                         f"<version>{KAFKA}</version></dependency>" for name in ("kafka_2.13", "kafka-tools"))
        (folder / "pom.xml").write_text("<project><modelVersion>4.0.0</modelVersion><groupId>test</groupId><artifactId>"
                                        f"test</artifactId><version>1</version><dependencies>{wanted}</dependencies></project>")
        return [maven, "-B", "dependency:copy-dependencies"]
    return java, "-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", f"{fetched(f'kafka-{KAFKA}', command)}/target/dependency/*"


def write_through_chaos(sites, seed, form, write, pattern, read):
    """`write` runs at site 1, and prints acknowledged numbers as `pattern`. `read` prints all numbers at site 3."""
    file = sites.folder / "acknowledged"

    def acknowledged():
        return set(re.findall(pattern, file.read_text()))
    with file.open("w") as out:
        writer = sites.start(1, *write, stdout=out)
    wait_for(acknowledged, 120, "the first write")
    faults = sites.hurt(CHAOS_SECONDS[form], seed)
    before = len(acknowledged())
    wait_for(lambda: len(acknowledged()) > before + 100, 120, "writes after the last fault")
    writer.kill()
    writer.wait()

    def read_back(when):
        if lost := acknowledged() - set(wait_for(lambda: sites.run(3, *read), 120, "reading").split()):
            raise Failure(f"{when}, {len(lost)} of {len(acknowledged())} acknowledged writes are lost, such as {sorted(lost)[:5]}")
    read_back("after the faults")
    sites.restart_all()
    read_back("after a restart of all")
    return f"all {len(acknowledged())} acknowledged writes read back after {faults} faults, and after a restart of all; seed {seed}"


def jetstream(grapevine, programs, seed, form):
    server, library = programs
    client = "env", f"PYTHONPATH={library}", sys.executable, peers.HERE / "jetstream_client.py"
    with Sites(grapevine, nats=4222, route=6222) as sites:
        for k in ROUTERS:
            sites.start_example(k, "NATS at site 1", server)
        wait_for(lambda: sites.run(1, *client, "create", "127.0.1.1"), 90, "a stream with three replicas")
        return write_through_chaos(sites, seed, form, (*client, "write", "127.0.1.1"), r"(\d+)\n",
                                   (*client, "read", "127.0.1.2"))


def kafka(grapevine, java, seed, form):
    def tool(name):
        return *java, f"org.apache.kafka.tools.{name}", "--bootstrap-server", "127.0.1.1:9092", "--topic", "numbers"
    with Sites(grapevine, kafka=9092, kraft=9093) as sites:
        for k in ROUTERS:
            settings = sites.at[k].home / "server.properties"
            settings.write_text(example("server.properties", k) + f"log.dirs={sites.at[k].home}/data\n")
            sites.run(k, *java, "kafka.tools.StorageTool", "format", "-t", "Z3JhcGV2aW5lLXRlc3QtMQ", "-c", settings)
        for k in ROUTERS:
            sites.start_server(k, *java, "kafka.Kafka", sites.at[k].home / "server.properties")
        wait_for(lambda: sites.run(1, *tool("TopicCommand"), "--create", "--partitions", 3, "--replication-factor", 3),
                 180, "a topic with three replicas")
        return write_through_chaos(sites, seed, form, (*tool("VerifiableProducer"), "--throughput", 20),
                                   r'"producer_send_success".*?"value":"(\d+)"',
                                   (*tool("consumer.ConsoleConsumer"), "--from-beginning", "--timeout-ms", 40000))


def etcd(grapevine, programs, _seed, _form):
    server, client = programs
    with Sites(grapevine, etcd=2379, raft=2380) as sites:
        for k in ROUTERS:
            sites.start_example(k, "etcd at site 1", server)
        for k in ROUTERS:
            wait_for(lambda k=k: sites.run(k, client, "--endpoints", f"127.0.1.{k}:2379", "put", f"key{k}", k), 60, "a put")

        def all_read():
            return all(sites.run(k, client, "--endpoints", f"127.0.1.{k % 3 + 1}:2379", "get", "--prefix", "key", "--print-value-only").split()
                       == ["1", "2", "3"] for k in ROUTERS)
        if not all_read():
            raise Failure("a site does not read what all wrote")
        sites.restart_all()
        wait_for(all_read, 90, "reading after a restart of all")
        return "each of three members reads what all wrote, also after a restart of all"


def postgres(grapevine, programs, _seed, _form):
    folder, nobody = Path(programs[0]).resolve().parent, ("setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups")
    os.environ.update(PGDATABASE="postgres", PGPORT="5432")
    with tempfile.TemporaryDirectory() as data, Sites(grapevine, pg=5432) as sites:
        def start(k):
            sites.start_server(k, *nobody, folder / "postgres", "-D", f"{data}/{k}", "-h", f"127.0.1.{k}", "-k", "", "-c", "fsync=off")

        def ask(k, query):
            return sites.run(2, folder / "psql", "-h", f"127.0.1.{k}", "-U", "postgres", "-Atc", query).strip()
        shutil.chown(data, "nobody")
        primary = "-h", "127.0.1.1", "-U", "postgres"
        sites.run(1, *nobody, folder / "initdb", "-U", "postgres", "--no-sync", "--no-locale", f"{data}/1")
        start(1)
        wait_for(lambda: ask(1, "select 1"), 30, "the primary")
        sites.run(2, folder / "pgbench", *primary, "-i")
        sites.run(3, *nobody, "sh", "-c", f"PATH={folder} " + example("At site 3").replace("replica", f"{data}/3"))
        start(3)
        report = sites.run(2, folder / "pgbench", *primary, "-N", "-c", 64, "-t", 50)
        wait_for(lambda: ask(3, "select count(*) from pgbench_history") == "3200", 60, "the replica has all transactions")
        sites.restart_all(signal.SIGQUIT)  # Its processes end at once, without a checkpoint.
        wait_for(lambda: ask(1, "create table if not exists later ()"), 90, "the primary after a restart of all")
        wait_for(lambda: ask(3, "select count(*) from later") == "0", 90, "the replica follows it again")
        return f"pgbench -c 64: 3200 transactions, {re.search(r'tps = [0-9]+', report)[0]}, all at the relayed replica"


def ssh(grapevine, programs, _seed, _form):
    server, client, rsync = programs
    with Sites(grapevine, ssh=22) as sites:
        key, source, copy = (sites.folder / name for name in ("key", "source", "copy"))
        source.write_bytes(os.urandom(20_000_000))
        sites.run(1, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key)
        Path("/run/sshd").mkdir(exist_ok=True)
        for k in 1, 3:
            sites.start(k, server, "-De", "-f", "/dev/null", "-h", key, "-o", f"ListenAddress=127.0.1.{k}", "-o",
                        f"AuthorizedKeysFile={key}.pub", "-o", "StrictModes=no")
        login = client, "-F", "/dev/null", "-i", str(key), "-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=/dev/null"
        wait_for(lambda: all(sites.run(2, *login, f"127.0.1.{k}", "echo") for k in (1, 3)), 30, "a login")
        (settings := sites.folder / "config").write_text(example(".ssh/config", guide="ssh").replace("home.", "m.").replace("grapevine", grapevine))
        session = sites.start(2, "timeout", 180, *login, "-F", settings, "m.site3",
                              "echo before; cat", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        session.stdout.readline()
        transfer = sites.start(2, "timeout", 180, rsync, "-e", " ".join(login), "--inplace", "--bwlimit=2m", source, f"127.0.1.1:{copy}")
        wait_for(lambda: copy.exists() and copy.stat().st_size > 1_000_000, 30, "the transfer begins")
        sites.routers[2].cut()
        pause(45)
        sites.at[2].move(sites.site("cafe", delay=0.01))
        if session.communicate(b"after")[0] != b"after" or transfer.wait() != 0 or not filecmp.cmp(source, copy, False):
            raise Failure(f"not both survived: {sites.nodes[2].log.read_text()[-1000:]}")
        return "a session and an rsync of 20 MB survived a cut of 45 s and a move to another network"


SCENARIOS = {
    "engine-bytes": (exact_bytes.run, lambda: CHAOS_SECONDS),
    "engine-ssh": (ssh, lambda: debian("openssh-server rsync", "sshd", "ssh", "rsync")),
    "engine-postgres": (postgres, lambda: debian("postgresql", "initdb")),
    "engine-etcd": (etcd, lambda: debian("etcd-server etcd-client", "etcd", "etcdctl")),
    "engine-jetstream": (jetstream, nats_programs),
    "engine-kafka": (kafka, kafka_programs),
}
