"""Where the loader looks for the libraries of installed programs."""
import os
import pathlib
import re
import subprocess


def library_paths(tree):
    """The folders in the RPATH and RUNPATH of all programs and libraries below `tree`, with $ORIGIN filled in."""
    folders = set()
    for path in pathlib.Path(tree).rglob("*"):
        if path.is_file() and path.read_bytes().startswith(b"\x7fELF"):
            section = subprocess.run(["readelf", "--dynamic", path], check=True, text=True, stdout=subprocess.PIPE)
            for listed in re.findall(r"\((?:RPATH|RUNPATH)\).*\[(.*)\]", section.stdout):
                folders.update(os.path.normpath(one.replace("$ORIGIN", str(path.parent))) for one in listed.split(":"))
    return folders
