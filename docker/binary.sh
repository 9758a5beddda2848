# shellcheck shell=bash
# Sourced by the packaging scripts, to inspect and run a Linux binary that may be for another architecture.
# A foreign binary needs Debian's qemu-user, and the C library of the cross-compiler that built it.

# architecture_of PROGRAM: prints x86_64 or aarch64.
architecture_of() {
  case $(od -An -tx1 -j18 -N2 "$1" | tr -d ' ') in
  3e00) echo x86_64 ;;
  b700) echo aarch64 ;;
  *) echo "$1 is not a Linux binary for x86_64 or aarch64" >&2; return 1 ;;
  esac
}

# debian_architecture_of PROGRAM: prints the name that Debian and Docker use, amd64 or arm64.
debian_architecture_of() {
  local architecture
  architecture=$(architecture_of "$1") || return
  if [ "$architecture" = x86_64 ]; then echo amd64; else echo arm64; fi
}

# sysroot_of PROGRAM: prints the directory that holds its libraries, or nothing if it is for this machine.
sysroot_of() {
  local architecture
  architecture=$(architecture_of "$1") || return
  [ "$architecture" = "$(uname -m)" ] || echo "/usr/$architecture-linux-gnu"
}

# run_binary PROGRAM ARGUMENTS…
run_binary() {
  local sysroot
  sysroot=$(sysroot_of "$1") || return
  if [ -z "$sysroot" ]; then "$@"; else "qemu-$(architecture_of "$1")" -L "$sysroot" "$@"; fi
}

# objcopy_for PROGRAM ARGUMENTS…: runs the objcopy of binutils for the binary's architecture.
objcopy_for() {
  local sysroot
  sysroot=$(sysroot_of "$1") || return
  "${sysroot:+${sysroot##*/}-}objcopy" "${@:2}"
}

# install_stripped PROGRAM FILE [OBJCOPY_OPTION…]: copies the binary without its symbols.
install_stripped() {
  mkdir -p "$(dirname "$2")"
  objcopy_for "$1" --strip-all "${@:3}" "$1" "$2"
  chmod 755 "$2"
}

# version_of PROGRAM
version_of() {
  local line
  line=$(run_binary "$1" --version) || return
  echo "${line#ottla }"
}

# libraries_of FILE: prints the paths of the shared libraries that it loads, below its sysroot. A static binary has none.
# An image has no ld.so.cache, so only the loader's default directories count, and not the libgcc of a compiler in /opt.
libraries_of() {
  local sysroot loader
  sysroot=$(sysroot_of "$1") || return
  if [ -z "$sysroot" ]; then
    loader=$(ldd "$1" 2> /dev/null | grep -oE '^\s*/[^ ]+' | tr -d '\t') || return 0
    env -u LD_LIBRARY_PATH "$loader" --inhibit-cache --list "$1"
  elif readelf --program-headers "$1" | grep -q INTERP; then
    QEMU_SET_ENV=LD_TRACE_LOADED_OBJECTS=1 run_binary "$1"
  fi | { grep -oE '/[^ ]+' || true; }
}
