#!/usr/bin/env python3
"""Tests of the check that no public operation is missing in the workload: it must find what is planted."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
import operations_check  # noqa: E402

ROOT = Path(__file__).resolve().parent.parent
TABLE = ROOT / 'tools/sim/workload_operations.cpp'
HEADERS = [ROOT / 'src/host/stack/stack.hpp', ROOT / 'include/grapevine/node.hpp', ROOT / 'include/grapevine/endpoint.hpp',
           *ROOT.glob('src/services/*/*.hpp'), *ROOT.glob('src/services/fabric/*/*.hpp')]

HEADER = '''
class Stack {
public:
    Stack();
    // Not declared: old();
    void submit(Submission submission,
                base::TimePoint now);
    [[nodiscard]] std::optional<Event> poll_event() const { return {}; }
    void write(const ByteStreamRef& stream, base::ByteView data);
    void write(quic::ConnectionRef connection, base::ByteView data);
private:
    void hidden();
};
'''
WHOLE = '"Stack::submit Stack::poll_event" "Stack::write(ByteStreamRef) Stack::write(ConnectionRef)"'


class OperationsCheckTest(unittest.TestCase):
    def test_a_whole_table_is_accepted(self):
        self.assertEqual(operations_check.faults(WHOLE, [HEADER]), [])

    def test_a_missing_operation_is_named(self):
        lines = operations_check.faults(WHOLE.replace('Stack::submit', ''), [HEADER])
        self.assertEqual(len(lines), 1)
        self.assertIn('Stack::submit: a public operation that no workload uses', lines[0])

    def test_each_overload_counts(self):
        lines = operations_check.faults(WHOLE.replace('Stack::write(ConnectionRef)', ''), [HEADER])
        self.assertEqual(len(lines), 1)
        self.assertIn('Stack::write(ConnectionRef)', lines[0])

    def test_a_name_that_is_gone_is_found(self):
        lines = operations_check.faults(WHOLE + ' "Stack::old"', [HEADER])
        self.assertEqual(len(lines), 1)
        self.assertIn('Stack::old: is in the table', lines[0])

    def test_a_header_that_cannot_be_read_is_no_success(self):
        self.assertTrue(operations_check.faults('', ['struct Stack {};']))

    def test_a_new_operation_fails_the_build_step(self):
        with tempfile.TemporaryDirectory() as folder:
            changed = Path(folder) / 'stack.hpp'
            text = HEADERS[0].read_text()
            changed.write_text(text.replace('    void leave(', '    void explode(int times);\n    void leave(', 1))
            stamp = Path(folder) / 'stamp'
            command = [sys.executable, ROOT / 'scripts/operations_check.py', TABLE, changed, *HEADERS[1:], '--stamp', stamp]
            done = subprocess.run(command, capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 1)
            self.assertIn('Stack::explode', done.stderr)
            self.assertFalse(stamp.exists())


if __name__ == '__main__':
    unittest.main()
