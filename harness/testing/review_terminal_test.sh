#!/usr/bin/env bash
# Reviews pending changes in a terminal.
exec python3 harness/testing/review_terminal_test.py harness/harness cluster/testing/fake_node harness/testing/conversation.jsonl
