"""Runs a command of the plugin on a terminal, and compares the screen with the documentation.

screen.py FILE EXIT_CODE COMMAND

FILE is a page with a block that starts with "$ kubectl consul COMMAND", or an SVG picture. With RENEW_SCREENS=1, the block
or the picture is written instead of compared. Every question is answered with "y".

NAMESPACES has pairs such as "consul=z12345": the documentation shows the first name, and the test uses the second. Both names
have the same length, so that the plugin wraps and aligns its lines in the same way. UNSHOWN_OPTIONS has options that only the
test needs.
"""
import fcntl
import itertools
import os
import pathlib
import pty
import re
import shlex
import struct
import sys
import termios
import xml.etree.ElementTree

import pyte
import rich.console
import rich.terminal_theme
import rich.text

PROMPT = "$ kubectl consul "
INDENT = "    "
COLUMNS = 80 - len(INDENT)
ROWS = 200
NAMESPACES = [pair.split("=") for pair in os.environ["NAMESPACES"].split()]


def become(command):
    for shown, real in NAMESPACES:
        command = re.sub(rf"(-n|--to-namespace) {shown}\b", rf"\1 {real}", command)
    command += " " + os.environ.get("UNSHOWN_OPTIONS", "")
    fcntl.ioctl(0, termios.TIOCSWINSZ, struct.pack("HHHH", ROWS, COLUMNS, 0, 0))
    os.chdir(os.environ["SCREEN_DIRECTORY"])
    environment = dict(os.environ, TERM="xterm", LC_ALL="C.UTF-8", TZ="UTC")
    environment.pop("NO_COLOR", None)
    os.execvpe("kubectl", ["kubectl", "consul", *shlex.split(command)], environment)


def run(command):
    """Returns the exit code, and the bytes that the terminal has received."""
    pid, terminal = pty.fork()
    if pid == 0:
        become(command)
    received, answers = b"", 0
    try:
        while chunk := os.read(terminal, 4096):
            received += chunk
            if received.count(b"(y/N)") > answers:
                answers += 1
                os.write(terminal, b"y\n")
    except OSError:  # Linux reports the end of a terminal in this way.
        pass
    for shown, real in NAMESPACES:
        received = received.replace(real.encode(), shown.encode())
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), received


def emulate(command, received):
    """Returns the terminal as it is at the end. Progress lines that the plugin has erased are not on it."""
    screen = pyte.Screen(COLUMNS * 2, ROWS)  # A line that is too long stays one line, as when it is copied.
    pyte.ByteStream(screen).feed(f"{PROMPT}{command}\r\n".encode() + received)
    return screen


def text_of(screen):
    return "\n".join(line.rstrip() for line in screen.display).rstrip()


def steady(text):
    """Removes what differs between runs: IDs, numbers and their units, and spaces, which depend on the numbers' widths."""
    text = re.sub(r"[0-9a-f]{6}[0-9a-f-]*", "0", text)
    text = re.sub(r"[0-9][0-9.,]*( ?(ms|[KMG]i?B|kB|[smhd]|bytes)(?![a-z]))?", "0", text)
    text = re.sub(r"\b(restart|request)s\b", r"\1", text)
    text = re.sub(r"\b(VERSION|AGE)\b", "", text)  # A table omits these columns if the ages make it too wide.
    return re.sub(r"0+", "0", re.sub(r"[\s\\]+", "", text))


def fold(line):
    """Breaks a line that is too wide for the manual at a space, or else after punctuation. Commands get a backslash."""
    if len(line) <= COLUMNS:
        return [line]
    if " " not in line.strip():
        end = (line.rindex(",", 0, COLUMNS) if "," in line else line.index(".")) + 1
        return [line[:end]] + fold(INDENT + line[end:])
    end = line.rindex(" ", 0, COLUMNS - 1)
    command = line.find(": kubectl ", 0, end)
    if command >= 0:
        return [line[:command + 1]] + fold("  " + line[command + 2:])
    if "kubectl " not in line[:end]:
        return [line[:end]] + fold("  " + line[end + 1:])
    end = line.rindex(" -", 0, COLUMNS - 1)
    return [line[:end] + " \\"] + fold(INDENT + line[end + 1:])


def compare(shown, printed):
    """Fails unless every line of `shown` is printed. The cells of a table are compared one by one."""
    missing = [part for part in re.split(r"\n|   +", shown) if steady(part) not in steady(printed)]
    if missing:
        sys.exit("The plugin no longer prints this text. Run `make screens`.\n" + "\n".join(missing))


def handle_page(path, command, screen, renew):
    page = path.read_text()
    block = re.search(rf"^{INDENT}{re.escape(PROMPT + command)}\n(\n*{INDENT}.*\n)*", page, re.M)
    if not block:
        sys.exit(f"{path} has no block that starts with: {PROMPT}{command}")
    if renew:
        lines = [part for line in text_of(screen).splitlines() for part in fold(line)]
        indented = "".join(f"{INDENT}{line}".rstrip() + "\n" for line in lines)
        path.write_text(page[:block.start()] + indented + page[block.end():])
    else:
        compare(block.group(), text_of(screen))


def style_of(cell):
    color = "yellow" if cell.fg == "brown" else cell.fg
    return f"bold {color}" if cell.bold else color


def draw(screen):
    console = rich.console.Console(record=True, width=COLUMNS, file=open(os.devnull, "w"))
    for row, line in enumerate(text_of(screen).splitlines()):
        cells = (screen.buffer[row][column] for column in range(len(line)))
        text = rich.text.Text()
        for style, group in itertools.groupby(cells, style_of):
            text.append("".join(cell.data for cell in group), style)
        console.print(text)
    picture = console.export_svg(title="", theme=rich.terminal_theme.MONOKAI, unique_id="screen")
    return re.sub(r"\s*@font-face \{.*?\}", "", picture, flags=re.S)  # The picture loads nothing from other sites.


def handle_picture(path, screen, renew):
    if renew:
        path.write_text(draw(screen))
        return
    texts = [element.text for element in xml.etree.ElementTree.parse(path).iterfind(".//{*}text")]
    compare("\n".join(texts).replace("\N{NO-BREAK SPACE}", " "), text_of(screen))


def main(path, wanted_code, command):
    code, received = run(command)
    screen = emulate(command, received)
    print(text_of(screen), flush=True)
    if code != int(wanted_code):
        sys.exit(f"The exit code is {code}, not {wanted_code}.")
    renew = bool(os.environ.get("RENEW_SCREENS"))
    if path.endswith(".svg"):
        handle_picture(pathlib.Path(path), screen, renew)
    else:
        handle_page(pathlib.Path(path), command, screen, renew)


main(*sys.argv[1:])
