"""answer.py FIFO COMMAND...: runs the command on a terminal, prints what it shows, and answers each question with yes.

The first answer waits for a line in FIFO. Ends as the command does.
"""
import os
import pty
import sys

pid, terminal = pty.fork()
if pid == 0:
    os.execvpe(sys.argv[2], sys.argv[2:], dict(os.environ, TERM="dumb"))

shown, answers = b"", 0
try:
    while chunk := os.read(terminal, 4096):
        shown += chunk
        os.write(1, chunk.replace(b"\r", b""))
        if shown.count(b"(y/N)") > answers:
            if answers == 0:
                with open(sys.argv[1]) as fifo:
                    fifo.readline()
            answers += 1
            os.write(terminal, b"yes\n")
except OSError:  # Linux reports the end of a terminal in this way
    pass
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
