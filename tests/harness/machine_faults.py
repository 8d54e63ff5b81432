"""Gives one process a faulty disk, a wrong wall clock or a new boot id, through the library of machine_faults.cc.

    faults = MachineFaults(binary, directory)
    node = Node(binary, root, name, prefix=faults.prefix)
    faults.set(read_errno=errno.EIO)
    faults.heal()

The library lies beside the server. Sanitizer builds don't have it.
"""
import mmap
import os
import struct
import tempfile

NUMBERS = ("clock_offset_s", "read_errno", "write_errno", "sync_errno", "write_delay_ms", "sync_delay_ms",
           "read_delay_ms", "boot_number", "link_errno", "allocate_errno", "lock_errno", "directory_sync_errno",
           "nowait_errno", "chmod_errno", "statvfs_errno", "full_errno", "reported_blocks", "max_write_bytes")
LAYOUT = struct.Struct(f"{len(NUMBERS)}q1024s256s")
FOREVER_MS = 1 << 40  # a delay that lasts until heal()


class MachineFaults:
    def __init__(self, binary, directory):
        """The disk faults apply to `directory` and the files below it. The control file is made beside it."""
        library = os.path.join(os.path.dirname(os.path.abspath(binary)), "libmachine_faults.so")
        assert os.path.exists(library), f"{library} is missing: build the target machine_faults"
        self.directory = os.path.realpath(directory)
        with tempfile.NamedTemporaryFile(dir=os.path.dirname(self.directory), suffix=".faults", delete=False) as file:
            file.truncate(LAYOUT.size)
            self.control = mmap.mmap(file.fileno(), LAYOUT.size)
        self.prefix = ["env", f"LD_PRELOAD={library}", f"TORC_FAULTS={file.name}"]
        self.heal()

    def set(self, path_part="", **numbers):
        """Replaces the faults with `numbers`, which NUMBERS names. `path_part` limits them to paths that contain it."""
        values = [numbers.pop(name, 0) for name in NUMBERS]
        assert not numbers, f"unknown faults: {numbers}"
        self.control[:] = LAYOUT.pack(*values, self.directory.encode(), path_part.encode())

    def heal(self):
        self.set()
