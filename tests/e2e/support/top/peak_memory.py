#!/usr/bin/env python3
"""Runs a command, and writes its peak memory in KiB to a file: peak_memory.py FILE COMMAND...

The figure is an upper bound, because Linux also counts this interpreter's memory until the command starts.
"""
import pathlib
import resource
import subprocess
import sys

status = subprocess.call(sys.argv[2:])
pathlib.Path(sys.argv[1]).write_text(f"{resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss}\n")
sys.exit(status)
