"""The `ottla` command."""

import os
import sys

from ._broker import BINARY


def main() -> None:
    os.execv(BINARY, ["ottla", *sys.argv[1:]])


if __name__ == "__main__":
    main()
