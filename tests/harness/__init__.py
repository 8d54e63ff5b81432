"""Runs real servers for tests/integration and bench. Its users need the folder `tests` on PYTHONPATH.

Most tests need only a server (node.py) or a cluster (cluster.py), a connection (client.py) and wait.py. A test imports
from here and from the helper modules in its own folder, never from another test.
"""
