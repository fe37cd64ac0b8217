# SPDX-License-Identifier: GPL-2.0-or-later
"""Has crmsh's library convert between its syntax and XML, in memory.

The input is a <configuration>, whose statements are printed. If a NUL and statements follow it, they replace its own, as in
`crm configure edit`, and it is printed as it was before and after that, with a NUL between.
"""

import logging
import os
import subprocess
import sys
from typing import Any, List

EMPTY = b"""<cib validate-with="pacemaker-3.7" admin_epoch="0" epoch="1" num_updates="0">
<configuration><crm_config/><nodes/><resources/><constraints/></configuration></cib>"""


def forbid_commands() -> None:
    """crmsh hands agent names to a shell unquoted (`ra_meta` in its ra.py), and copes with commands that fail."""
    start = subprocess.Popen.__init__

    def fail(process: Any, *_arguments: Any, **options: Any) -> None:
        streams = ("stdin", "stdout", "stderr", "encoding", "text", "universal_newlines")
        start(process, ["/bin/false"], **{name: options[name] for name in streams if name in options})

    setattr(subprocess.Popen, "__init__", fail)
    setattr(os, "system", lambda _command: 1)


class Errors(logging.Handler):
    """crmsh reports some mistakes only in its log, such as a group's unknown member, and drops that part."""

    def __init__(self) -> None:
        super().__init__(logging.ERROR)
        self.messages: List[str] = []

    def emit(self, record: logging.LogRecord) -> None:
        self.messages.append(record.getMessage())


def main() -> None:
    forbid_commands()
    from crmsh import log

    # With this argument it opens no log file.
    log.setup_logging(only_help=True)
    logger, errors = logging.getLogger("crmsh"), Errors()
    for handler in logger.handlers:
        handler.setLevel(logging.CRITICAL)
    logger.addHandler(errors)
    from crmsh import cibconfig, clidisplay, config
    from lxml import etree

    etree.set_default_parser(etree.XMLParser(resolve_entities=False))
    # The checks need the agents' meta-data; `systole lint` makes them.
    config.core.check_frequency = "never"
    config.core.ignore_missing_metadata = "yes"
    config.core.sort_elements = "yes"
    factory = cibconfig.cib_factory if hasattr(cibconfig, "cib_factory") else cibconfig.cib_factory_instance()

    def load(configuration: bytes) -> None:
        cib = etree.fromstring(EMPTY)
        if configuration:
            cib[0] = etree.fromstring(configuration)
        factory.reset()
        if not factory.initialize(cib=cib):
            sys.exit("; ".join(errors.messages) or "it cannot read the configuration")
        errors.messages.clear()

    def show() -> str:
        with clidisplay.nopretty():
            return str(cibconfig.mkset_obj().repr())

    def edit(text: str) -> bool:
        return bool(cibconfig.mkset_obj().save(text))

    def result() -> bytes:
        return bytes(etree.tostring(factory.cib_elem.find("configuration")))

    current, is_edit, statements = sys.stdin.buffer.read().partition(b"\0")
    output, sys.stdout = sys.stdout.buffer, sys.stderr
    if not is_edit:
        load(current)
        output.write(show().encode())
        return

    text = statements.decode("utf-8-sig")
    load(b"")
    if not edit(text) or errors.messages:
        sys.exit("; ".join(errors.messages[:3]) or "it rejects the statements")
    wanted, after = show(), result()
    load(current)
    before = result()
    # An edit keeps the IDs and the order. But it can fail, or do more than the text says: a deletion changes constraints.
    if edit(show()):
        normalized = result()
        if edit(text) and edit(text) and sorted(show().splitlines()) == sorted(wanted.splitlines()):
            before, after = normalized, result()
    output.write(before + b"\0" + after)


main()
