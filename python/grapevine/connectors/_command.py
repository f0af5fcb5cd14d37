"""The command line that all connectors share."""

import argparse
import asyncio
import collections
import contextlib
import functools
import importlib
import json
import logging
import re
import signal
import sys
from types import ModuleType
from typing import Any

from .._errors import DeniedError, Error, InvalidError
from .._node import Node
from ._connector import Connector, log

_REPORT_EVERY = 60


def _pair(text: str) -> tuple[str, str]:
    key, has_value, value = text.partition("=")
    if not has_value:
        raise argparse.ArgumentTypeError("must be KEY=VALUE")
    return key, value


def _name(text: str) -> str:
    if not re.fullmatch(r"[a-z0-9][a-z0-9-]{0,62}", text):
        raise argparse.ArgumentTypeError("must be 1 to 63 of a-z, 0-9 and '-'")
    return text


def _topic(text: str) -> str:
    if not re.fullmatch(r"[a-z0-9-]+(/[A-Za-z0-9_.:@=+-]+)*", text):
        raise argparse.ArgumentTypeError("must be a topic without wildcards, such as acme/devices")
    return text


def _parser(program: str, engine: ModuleType) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        program,
        description=engine.__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
        fromfile_prefix_chars="@",
        epilog="@FILE stands for the arguments in that file, one on each line. Use it for passwords.\n"
        "Exit codes: 0 ended by a signal, 1 failed, 2 usage, 5 denied",
    )
    directions = parser.add_subparsers(dest="direction", required=True)
    export = directions.add_parser("export", help="copy events from the mesh")
    export.add_argument("pattern", help="the topics, such as 'acme/**'")
    export.add_argument("--from", dest="start", choices=("start", "now"), default="start", help="for the first run")
    export.add_argument("--prefix", default="", help="text to put before each of the engine's topics")
    if strip := getattr(engine, "STRIP", None):
        export.add_argument("--strip", type=_topic, metavar="TOPIC", help=strip)
    import_ = directions.add_parser("import", help="copy records into the mesh")
    import_.add_argument("source", help=engine.SOURCE)
    import_.add_argument("--into", required=True, type=_topic, metavar="TOPIC", help="all topics begin with this")
    for each in (export, import_):
        add = each.add_argument
        add("--server", required=True, help=engine.SERVER)
        add("--name", required=True, type=_name, help="under which its progress is saved; one for each job")
        add("--client", action="append", default=[], type=_pair, metavar="KEY=VALUE", help=engine.CLIENT)
        add("--origin", type=_name, help="the engine's name in the header grapevine-via (default: ask it)")
        add("--dead-letters", type=_topic, metavar="TOPIC", help="for refused records (default .../dead-letters/NAME)")
        add("--token", help="joins the mesh with it (default: through the node of this host)")
        add("--data-dir", metavar="DIR", help="keeps the node's key and events")
        add("--copies", type=int, choices=range(17), metavar="N", help="waits for keepers (default 1; 0 with a DIR)")
        add("--set", action="append", default=[], type=_pair, metavar="KEY=VALUE", help="any setting of the node")
    return parser


async def _report(connector: Connector) -> None:
    told = connector.counts.copy()
    while True:
        await asyncio.sleep(_REPORT_EVERY)
        if connector.counts != told:
            log.info("%s", json.dumps(told := connector.counts.copy()))


async def _run(engine: ModuleType, options: argparse.Namespace) -> None:
    task: Any = asyncio.current_task()
    loop = asyncio.get_running_loop()
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: loop.call_soon_threadsafe(task.cancel))
    settings: dict[str, Any] = collections.defaultdict(list)
    for key, value in [*options.set, ("token", options.token), ("data_dir", options.data_dir)]:
        if value is not None:
            settings[key].append(value)
    has_disk = "data_dir" in settings
    async with Node(**settings) as node:
        copies = max(options.copies or 0, 0 if has_disk else 1)
        connector = Connector(node, options.name, has_disk=has_disk, copies=copies, dead_letters=options.dead_letters)
        reports = asyncio.create_task(_report(connector))
        try:
            if options.direction == "export":
                work = functools.partial(connector.export, pattern=options.pattern, start=options.start)
                connect = engine.sink
            else:
                work = functools.partial(connector.import_, into=options.into)
                connect = engine.source
            await node._unless_expelled(connector.keep_running(functools.partial(connect, options), work))
        finally:
            reports.cancel()
            print(json.dumps(connector.counts), flush=True)


def main(name: str) -> int:
    program = f"grapevine-{name}"
    try:
        engine = importlib.import_module(f"{__package__}._{name}")
    except ModuleNotFoundError as error:
        print(f"{program}: {error}; install it with: pip install 'grapevine[{name}]'", file=sys.stderr)
        return 1
    parser = _parser(program, engine)
    options = parser.parse_args()
    if options.copies == 0 and not options.data_dir:
        parser.error("--copies 0: needs --data-dir, or what is imported would be only in memory")
    logging.basicConfig(format="%(asctime)s %(levelname)s %(name)s: %(message)s")
    log.setLevel(logging.INFO)
    try:
        with contextlib.suppress(asyncio.CancelledError):
            asyncio.run(_run(engine, options))
    except Error as error:
        print(f"{program}: {error}", file=sys.stderr)
        return 2 if isinstance(error, InvalidError) else 5 if isinstance(error, DeniedError) else 1
    return 0


def kafka() -> int:
    return main("kafka")


def jetstream() -> int:
    return main("jetstream")


def mqtt() -> int:
    return main("mqtt")
