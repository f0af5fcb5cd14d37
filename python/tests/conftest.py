"""Runs coroutine tests, each on a loop of its own, on which nothing may go wrong unnoticed."""

import asyncio
import gc
import inspect
import os

import pytest

PATIENCE = 900 if os.environ.get("GRAPEVINE_LONG") else 120


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem):
    test = pyfuncitem.obj
    if not inspect.iscoroutinefunction(test):
        return None
    complaints = []

    async def run():
        asyncio.get_running_loop().set_exception_handler(lambda _, context: complaints.append(context))
        await asyncio.wait_for(test(**{name: pyfuncitem.funcargs[name] for name in inspect.signature(test).parameters}),
                               PATIENCE)
        gc.collect()
    asyncio.run(run())
    assert not complaints
    return True
