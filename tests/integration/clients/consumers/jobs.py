"""What the queues of python_consumers_test.py run: Celery's application and RQ's functions.

TORC_PORT names the server's port.
"""
import os

import celery
import redis

URL = f"redis://127.0.0.1:{os.environ['TORC_PORT']}/0"

app = celery.Celery("jobs", broker=URL, backend=URL)
app.conf.update(
    broker_connection_retry_on_startup=True,
    broker_transport_options={"visibility_timeout": 3},
    task_acks_late=True,
    worker_prefetch_multiplier=1,
)


def note(name: str) -> int:
    """Counts a job's runs where the test sees them."""
    return redis.Redis.from_url(URL).hincrby("runs", name, 1)


@app.task
def add(one: int, other: int) -> int:
    note("add")
    return one + other


@app.task(bind=True, max_retries=5, default_retry_delay=0)
def flaky(self: celery.Task) -> str:
    if note("flaky") < 3:
        raise self.retry()
    return "at last"


@app.task
def total(numbers: list[int]) -> int:
    return sum(numbers)


def multiply(one: int, other: int) -> int:
    note("multiply")
    return one * other


def unsteady() -> str:
    if note("unsteady") < 3:
        raise RuntimeError("not yet")
    return "at last"
