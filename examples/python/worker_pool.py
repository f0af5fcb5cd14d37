"""A pool of workers. Start any number of them on any hosts; each job goes to one, and to another if that one dies.

python worker_pool.py work TICKET
python worker_pool.py ask TICKET one two three
"""

import asyncio
import hashlib
import sys

import grapevine


async def stretch(job: grapevine.Message) -> bytes:
    key = await asyncio.to_thread(hashlib.pbkdf2_hmac, "sha256", job.data, b"salt", 20_000)
    return key.hex().encode()


async def work(seed: str) -> None:
    async with grapevine.Node(mesh="mesh1", type="worker", seeds=[seed]) as node:
        node.serve(stretch, "/stretch", concurrency=4)
        print(node.name, flush=True)
        await node.wait_closed()


async def ask(seed: str, words: list[str]) -> None:
    async with grapevine.Node(mesh="mesh1", type="client", seeds=[seed]) as node:
        await node.wait_for("mesh1.worker/stretch", timeout=60)
        jobs = [node.request("mesh1.worker/stretch", word.encode(), timeout=60, idempotent=True) for word in words]
        for word, job in zip(words, [asyncio.create_task(job) for job in jobs], strict=True):
            print(word, (await job).decode(), flush=True)


if __name__ == "__main__":
    asyncio.run(work(sys.argv[2]) if sys.argv[1] == "work" else ask(sys.argv[2], sys.argv[3:]))
