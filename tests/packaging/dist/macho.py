#!/usr/bin/env python3
"""macho.py FILE [FACT VALUE]…: whether a program for macOS is what it must be, without a Mac.

FACT is one of: machine (amd64, arm64), libraries (all that are linked, with commas), oldest (the macOS that it asks for),
signature (adhoc: every page and every other part has the hash that the signature gives it). Says what is not so, and
exits 1. The formats are those of Apple's mach-o/loader.h and of Security's cscdefs.h.
"""
import hashlib
import struct
import sys

MAGIC_64, EXECUTE, FLAG_PIE = 0xFEEDFACF, 2, 0x200000
MACHINES = {"amd64": 0x01000007, "arm64": 0x0100000C}
SEGMENT_64, CODE_SIGNATURE, BUILD_VERSION = 0x19, 0x1D, 0x32
LOAD_DYLIBS = (0x0C, 0x80000018, 0x8000001F, 0x20, 0x80000023)  # ordinary, weak, re-exported, lazy, upward
PLATFORM_MACOS = 1

EMBEDDED_SIGNATURE, CODE_DIRECTORY = 0xFADE0CC0, 0xFADE0C02
SLOT_CODE_DIRECTORY, SLOT_CMS = 0, 0x10000
FLAG_ADHOC = 0x2
SHA256 = 2
EXEC_SEGMENT_VERSION, MAIN_BINARY = 0x20400, 1


class Wrong(Exception):
    """What is not as it must be."""


def need(holds, text):
    if not holds:
        raise Wrong(text)


class Program:
    """The load commands of a file, as (command, bytes)."""

    def __init__(self, data):
        self.data = data
        need(len(data) > 32, "the file is too short")
        magic, self.machine, _, kind, count, size, self.flags, _ = struct.unpack_from("<8I", data)
        need(magic == MAGIC_64, f"the file begins with {magic:#x}: it is no 64-bit Mach-O file")
        need(kind == EXECUTE, f"Mach-O type {kind} is no program")
        self.commands, offset = [], 32
        for _ in range(count):
            command, length = struct.unpack_from("<2I", data, offset)
            need(8 <= length <= 32 + size - offset, f"load command {command:#x} has {length} bytes")
            self.commands.append((command, data[offset:offset + length]))
            offset += length

    def only(self, wanted):
        found = [body for command, body in self.commands if command == wanted]
        need(len(found) == 1, f"{len(found)} load commands {wanted:#x} instead of one")
        return found[0]

    def segment(self, name):
        """File offset and size."""
        for command, body in self.commands:
            if command == SEGMENT_64 and body[8:24].rstrip(b"\0").decode() == name:
                return struct.unpack_from("<2Q", body, 40)
        raise Wrong(f"there is no segment {name}")


def check_machine(program, machine):
    need(program.machine == MACHINES[machine], f"CPU type {program.machine:#x} is not that of {machine}")
    need(program.flags & FLAG_PIE, "the program is not position-independent")


def check_libraries(program, wanted):
    names = [body[struct.unpack_from("<I", body, 8)[0]:].split(b"\0")[0].decode()
             for command, body in program.commands if command in LOAD_DYLIBS]
    need(sorted(names) == sorted(wanted.split(",")), f"linked to {', '.join(names) or 'nothing'}")


def check_oldest(program, wanted):
    platform, oldest = struct.unpack_from("<2I", program.only(BUILD_VERSION), 8)
    need(platform == PLATFORM_MACOS, f"platform {platform} is not macOS")
    version = f"{oldest >> 16}.{oldest >> 8 & 0xFF}"
    need(version == wanted, f"needs macOS {version}")


def check_signature(program, kind):
    need(kind == "adhoc", f"no check for signatures of type {kind}")
    start, size = struct.unpack_from("<2I", program.only(CODE_SIGNATURE), 8)
    offset, length = program.segment("__LINKEDIT")
    need(start % 16 == 0, "the signature is not aligned")
    need(start + size == offset + length == len(program.data), "the signature is not the end of the file")
    blobs = read_blobs(program.data[start:])
    need(SLOT_CODE_DIRECTORY in blobs, "the signature has no code directory")
    need(len(blobs.get(SLOT_CMS, b"")) <= 8, "the signature is not ad hoc: it has a certificate")
    check_code_directory(program, blobs, start)


def read_blobs(signature):
    """The parts of a signature, by slot."""
    magic, length, count = struct.unpack_from(">3I", signature)
    need(magic == EMBEDDED_SIGNATURE and length <= len(signature), "this is no embedded signature")
    blobs = {}
    for number in range(count):
        slot, offset = struct.unpack_from(">2I", signature, 12 + 8 * number)
        size = struct.unpack_from(">I", signature, offset + 4)[0]
        need(offset + size <= length, f"part {slot:#x} ends outside the signature")
        blobs[slot] = signature[offset:offset + size]
    return blobs


def check_code_directory(program, blobs, signed):
    directory = blobs[SLOT_CODE_DIRECTORY]
    magic, _, version, flags, hashes, identifier, special, pages, limit = struct.unpack_from(">9I", directory)
    hash_size, hash_type, _, page_bits = struct.unpack_from("4B", directory, 36)
    need(magic == CODE_DIRECTORY, "the code directory has another magic number")
    need(flags & FLAG_ADHOC, f"the signature is not ad hoc: its flags are {flags:#x}")
    need((hash_type, hash_size) == (SHA256, 32), f"hash type {hash_type} is not SHA-256")
    need(limit == signed, f"{limit} bytes are signed, not all {signed} before the signature")
    need(directory[identifier:].split(b"\0")[0], "the signature has no identifier")
    need(version >= EXEC_SEGMENT_VERSION, f"code directory version {version:#x} does not say what is executable")
    segment = struct.unpack_from(">3Q", directory, 64)
    need(segment == (*program.segment("__TEXT"), MAIN_BINARY), f"the executable segment is signed as {segment}")

    def expected(slot):
        return directory[hashes + slot * 32:hashes + (slot + 1) * 32]

    page = 1 << page_bits
    need(pages == -(-limit // page), f"{pages} pages are signed, not {-(-limit // page)}")
    for number in range(pages):
        content = program.data[number * page:min((number + 1) * page, limit)]
        need(hashlib.sha256(content).digest() == expected(number), f"page {number} was changed after it was signed")
    for slot, blob in blobs.items():
        if slot not in (SLOT_CODE_DIRECTORY, SLOT_CMS):
            need(slot <= special and hashlib.sha256(blob).digest() == expected(-slot), f"part {slot:#x} is not signed")


CHECKS = {"machine": check_machine, "libraries": check_libraries, "oldest": check_oldest, "signature": check_signature}


def main():
    path, *facts = sys.argv[1:]
    try:
        with open(path, "rb") as file:
            program = Program(file.read())
        for fact, value in zip(facts[::2], facts[1::2]):
            CHECKS[fact](program, value)
    except (Wrong, struct.error, IndexError) as wrong:
        print(f"{path}: {wrong}")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
