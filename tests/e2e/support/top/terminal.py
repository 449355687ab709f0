"""Runs a command on a terminal of 80 columns, and prints the text that remains on the screen: terminal.py COMMAND..."""
import fcntl
import os
import pty
import struct
import subprocess
import sys
import termios

import pyte

COLUMNS, ROWS = 80, 200

master, slave = pty.openpty()
fcntl.ioctl(slave, termios.TIOCSWINSZ, struct.pack("HHHH", ROWS, COLUMNS, 0, 0))
process = subprocess.Popen(sys.argv[1:], stdin=slave, stdout=slave, stderr=slave,
                           env=dict(os.environ, TERM="xterm", LC_ALL="C.UTF-8"))
os.close(slave)
screen = pyte.Screen(COLUMNS, ROWS)
stream = pyte.ByteStream(screen)
try:
    while piece := os.read(master, 65536):
        stream.feed(piece)
except OSError:  # Linux reports the end of a terminal's output as EIO.
    pass
print("\n".join(line.rstrip() for line in screen.display).rstrip())
sys.exit(process.wait())
