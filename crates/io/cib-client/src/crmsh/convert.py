# SPDX-License-Identifier: GPL-2.0-or-later
"""Has crmsh's library parse or print single statements, in memory. Each field of the input and output ends with a NUL.

parse: the input is the names of the nodes, and the statements. The output has an element for each, or `!` and crmsh's error, or `?` and
       the name of a setting that is given more often than the element has it.
print: the input is a <configuration>. The output has a statement for each object that crmsh can print.
"""

import logging
import os
import shlex
import subprocess
import sys
from collections import Counter
from typing import Any, Iterator, List

EMPTY = b"""<cib validate-with="pacemaker-3.7" admin_epoch="0" epoch="1" num_updates="0">
<configuration><crm_config/><nodes/><resources/><constraints/></configuration></cib>"""

# The exit code if the library is missing, or older than 4.4.
UNSUPPORTED = 5


def forbid_commands() -> None:
    """crmsh hands agent names to a shell unquoted (`ra_meta` in its ra.py), and copes with commands that fail."""
    start = subprocess.Popen.__init__

    def fail(process: Any, *_arguments: Any, **options: Any) -> None:
        streams = ("stdin", "stdout", "stderr", "encoding", "text", "universal_newlines")
        start(process, ["/bin/false"], **{name: options[name] for name in streams if name in options})

    setattr(subprocess.Popen, "__init__", fail)
    setattr(os, "system", lambda _command: 1)


class Errors(logging.Handler):
    """crmsh reports mistakes only in its log."""

    def __init__(self) -> None:
        super().__init__(logging.ERROR)
        self.messages: List[str] = []

    def emit(self, record: logging.LogRecord) -> None:
        self.messages.append(record.getMessage())


def load(configuration: str, nodes: List[str]) -> Any:
    """Returns crmsh's factory, without which its parser knows no schema."""
    from crmsh import cibconfig, config
    from lxml import etree

    etree.set_default_parser(etree.XMLParser(resolve_entities=False))
    # The checks need the agents' meta-data; `systole lint` makes them.
    config.core.check_frequency = "never"
    config.core.ignore_missing_metadata = "yes"
    # The caller makes a stricter check, and this one raises exceptions for some values.
    cibconfig.CibObject.cli_use_validate = lambda _object: True
    # The targets of `fencing_topology DEVICE...`.
    cibconfig.CibFactory.node_id_list = lambda _factory: nodes
    # The caller resolves references, when it has all statements.
    cibconfig.CibFactory.resolve_id_ref = lambda _factory, _tag, reference: reference
    factory = cibconfig.cib_factory if hasattr(cibconfig, "cib_factory") else cibconfig.cib_factory_instance()
    cib = etree.fromstring(EMPTY)
    if configuration:
        cib[0] = etree.fromstring(configuration.encode())
    factory.initialize(cib=cib)
    return factory


def parse_one(statement: str, nodes: List[str], errors: Errors) -> str:
    from crmsh import parse
    from lxml import etree

    errors.messages.clear()
    try:
        words = shlex.split(statement)
        # Given a string, crmsh would replace all letters outside ASCII.
        element = parse.parse(list(words))
    except Exception:
        element = None
    if not etree.iselement(element) or errors.messages:
        return "!" + "".join(errors.messages[:1])
    kept = Counter(name for inner in element.iter() for name in (*inner.keys(), inner.get("name")))
    for name, count in Counter(word.split("=")[0] for word in words if "=" in word).items():
        if 0 < kept[name] < count:
            return "?" + name
    if element.tag == "node" and element.get("uname") not in nodes:
        nodes.append(element.get("uname"))
    # These IDs are crmsh's own, and would replace those that the cluster has.
    for recipient in element.iter("recipient"):
        recipient.attrib.pop("id", None)
    return str(etree.tostring(element, encoding="unicode"))


def parse_all(names: str, statements: List[str], errors: Errors) -> List[str]:
    nodes = names.split()
    load("", nodes)
    nodes_first = sorted(statements, key=lambda statement: not statement.lower().startswith("node"))
    parsed = {statement: parse_one(statement, nodes, errors) for statement in nodes_first}
    return [parsed[statement] for statement in statements]


def print_all(configuration: str) -> Iterator[str]:
    from crmsh import clidisplay

    # Without nodes, it names the target of each fencing level.
    for item in load(configuration, []).cib_objects:
        try:
            with clidisplay.nopretty():
                yield str(item.repr_cli())
        except Exception:
            continue


def main() -> None:
    forbid_commands()
    first, *rest = sys.stdin.buffer.read().decode().split("\0")[:-1]
    output, sys.stdout = sys.stdout.buffer, sys.stderr
    try:
        from crmsh import log

        # With this argument it opens no log file.
        log.setup_logging(only_help=True)
    except (ImportError, AttributeError, TypeError):
        sys.exit(UNSUPPORTED)
    logger, errors = logging.getLogger("crmsh"), Errors()
    for handler in logger.handlers:
        handler.setLevel(logging.CRITICAL)
    logger.addHandler(errors)
    for field in parse_all(first, rest, errors) if sys.argv[1] == "parse" else print_all(first):
        output.write(field.encode() + b"\0")


main()
