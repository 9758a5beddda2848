"""Runs a command under a seccomp filter for io_uring_setup.

    seccomp.py refuse COMMAND...     the call fails with EPERM, as in Docker
    seccomp.py kill COMMAND...       the call kills the process, as with systemd's SystemCallFilter
"""

import ctypes
import errno
import os
import resource
import struct
import sys

IO_URING_SETUP = 425  # on x86-64 and arm64
PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, SECCOMP_MODE_FILTER = 22, 38, 2
BPF_LOAD, BPF_JUMP_IF_EQUAL, BPF_RETURN = 0x20, 0x15, 0x06
ALLOW = 0x7FFF0000
ACTIONS = {"refuse": 0x50000 | errno.EPERM, "kill": 0x80000000}


def command_prefix(action: str) -> list[str]:
    return [sys.executable, __file__, action]


def prctl(option: int, first: int, second: int = 0) -> None:
    if ctypes.CDLL(None, use_errno=True).prctl(option, *map(ctypes.c_ulong, (first, second, 0, 0))):
        raise OSError(ctypes.get_errno(), "failed to install a seccomp filter")


def main() -> None:
    action, *command = sys.argv[1:]
    steps = (BPF_LOAD, 0, 0, 0), (BPF_JUMP_IF_EQUAL, 0, 1, IO_URING_SETUP), (BPF_RETURN, 0, 0, ACTIONS[action]), (BPF_RETURN, 0, 0, ALLOW)
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    program = ctypes.create_string_buffer(struct.pack("HP", len(steps), ctypes.addressof(code)))
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    prctl(PR_SET_NO_NEW_PRIVS, 1)
    prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, ctypes.addressof(program))
    os.execvp(command[0], command)


if __name__ == "__main__":
    main()
