"""Tests the wheel's platform tags with the headers of programs for other platforms."""

import struct

import pytest
from build_wheel import platform_tags


def elf(machine, segment_type, strings=b""):
    header = struct.pack("<18sH12xQ14xHH6x", b"\x7fELF\x02\x01", machine, 64, 56, 1)
    return header + struct.pack("<I52x", segment_type) + strings


def mach_o(cpu, command):
    other_command = struct.pack("<II16x", 0x1B, 24)
    return struct.pack("<5I12x", 0xFEEDFACF, cpu, 0, 2, 2) + other_command + command


def test_the_tags_follow_the_binary():
    assert platform_tags(elf(183, 3, b"GLIBC_2.9\0GLIBC_2.34\0GLIBC_2.17\0")) == ["manylinux_2_34_aarch64"]
    assert platform_tags(elf(62, 1)) == ["manylinux_2_17_x86_64", "musllinux_1_1_x86_64"]
    assert platform_tags(mach_o(0x0100000C, struct.pack("<4I", 0x32, 24, 1, 0x000B0300))) == ["macosx_11_0_arm64"]
    assert platform_tags(mach_o(0x01000007, struct.pack("<3I", 0x24, 16, 0x000A0C00))) == ["macosx_10_12_x86_64"]


@pytest.mark.parametrize("program", [b"#!/bin/sh\n", elf(243, 1), elf(62, 3)], ids=["script", "risc-v", "dynamic musl"])
def test_other_programs_are_refused(program):
    with pytest.raises(ValueError):
        platform_tags(program)
