"""Runs a program's steps as ../search_libraries_test.py names them."""
import json
import os
import sys
import traceback

URL = os.environ["REDIS_URL"]


def serve(*steps):
    by_name = {step.__name__: step for step in steps}
    answers, sys.stdout = sys.stdout, sys.stderr  # RedisVL logs to the standard output
    for line in sys.stdin:
        failure = ""
        try:
            by_name[line.strip()]()
        except Exception:
            failure = traceback.format_exc()
        print(json.dumps(failure), file=answers, flush=True)
