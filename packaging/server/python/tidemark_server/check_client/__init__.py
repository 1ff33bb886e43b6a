"""Checks anybody's client against the rules of docs/any-language.md: `python -m tidemark_server.check_client`."""
