#!/usr/bin/env python3
"""Compares the public operations of a node with the table of the simulator's workload (tools/sim/workload_operations.cpp).

Runs in each build, which fails where an operation is missing in the table or the table names one that
does not exist. An operation is written Class::name; where a class has several of one name, the type of the first
parameter follows: Stack::write(ByteStreamRef).

usage: operations_check.py TABLE HEADER... [--stamp FILE]
"""

import re
import sys
from collections import Counter
from pathlib import Path

# The operations of a service are its functions that take the time. The others are for the kernel and other services.
SERVICES = ('Admission', 'Lookup', 'Delivery', 'Carriers', 'Topics', 'Watch', 'Issuing', 'RecordExchange')
CLASSES = ('Stack', 'Node', 'Endpoint', *SERVICES)


def without_comments(text):
    return re.sub(r'//[^\n]*|/\*.*?\*/', '', text, flags=re.S)


def body_of(text, name):
    """The text between the braces of a class, or nothing."""
    found = re.search(rf'\bclass {name}\b[^;{{]*{{', text)
    if not found:
        return ''
    depth, start = 1, found.end()
    for at in range(start, len(text)):
        depth += {'{': 1, '}': -1}.get(text[at], 0)
        if depth == 0:
            return text[start:at]
    return ''


def public_part(body):
    """What stands under `public:`."""
    parts = re.split(r'\b(public|protected|private)\s*:(?!:)', body)
    return ' '.join(text for access, text in zip(parts[1::2], parts[2::2]) if access == 'public')


def first_type(parameters):
    """The last word of the first parameter's type: ByteStreamRef of `const ByteStreamRef& stream`."""
    words = re.findall(r'[A-Za-z_]\w*', re.split(r'[,&*]|\)', parameters)[0])
    words = [word for word in words if word not in ('const', 'std')]
    named = len(words) > 1 and not re.match(r'[^,)]*[&*]', parameters)
    return words[-2 if named else -1] if words else ''


def operations_in(text, name):
    """The public member functions of a class, as the table writes them."""
    declared = []
    for declaration in re.sub(r'\)([ a-z]*){[^}]*}', r')\1;', public_part(body_of(text, name))).split(';'):
        if name in SERVICES and 'TimePoint now' not in declaration:
            continue
        found = re.search(r'([~\w]+)\s*\((.*)', declaration, flags=re.S)
        if not found or found[1].lstrip('~') == name or 'operator' in declaration:
            continue
        if (found[1], first_type(found[2])) not in declared:  # A const overload is the same operation.
            declared.append((found[1], first_type(found[2])))
    times = Counter(member for member, _ in declared)
    return [f'{name}::{member}' + (f'({kind})' if times[member] > 1 else '') for member, kind in declared]


def named_in(table):
    """The operations that the strings of the table name."""
    strings = ' '.join(re.findall(r'"((?:[^"\\]|\\.)*)"', without_comments(table)))
    return set(re.findall(rf'\b(?:{"|".join(CLASSES)})::\w+(?:\(\w+\))?', strings))


def faults(table, headers):
    """One line for each operation that is missing in the table, or in the headers."""
    declared = [operation for text in headers for name in CLASSES
                for operation in operations_in(without_comments(text), name)]
    named = named_in(table)
    lines = [f'{operation}: a public operation that no workload uses. Add it to the table of '
             'tools/sim/workload_operations.cpp' for operation in declared if operation not in named]
    lines += [f'{operation}: is in the table, and no public operation has this name'
              for operation in sorted(named - set(declared))]
    if not declared:
        lines.append('no public operations were found: the headers have another form than this check can read')
    return lines


def main(arguments):
    stamp = None
    if '--stamp' in arguments:
        at = arguments.index('--stamp')
        stamp = Path(arguments[at + 1])
        del arguments[at:at + 2]
    table, *headers = [Path(argument).read_text() for argument in arguments]
    lines = faults(table, headers)
    for line in lines:
        print(f'operations_check: {line}', file=sys.stderr)
    if stamp and not lines:
        stamp.write_text('')
    return 1 if lines else 0


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))
