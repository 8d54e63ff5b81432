"""Waits for something that another process brings about."""
import time


def wait_for(what, condition, seconds=60, pause=0.1, ignoring=()):
    """Calls `condition` every `pause` seconds, and returns its first true result. An exception of the types `ignoring`
    counts as false. After `seconds` it raises an AssertionError with `what`: a text, or a function that returns one."""
    deadline = time.monotonic() + seconds
    while True:
        cause = None
        try:
            if result := condition():
                return result
        except ignoring as error:
            cause = error
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {seconds} s: {what() if callable(what) else what}") from cause
        time.sleep(pause)
