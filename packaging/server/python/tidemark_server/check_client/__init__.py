"""Checks a client library in any language against the rules of docs/any-language.md. Run it with `python -m
tidemark_server.check_client`."""
