"""Reads a key for each line `ENDPOINT CA_FILE`, and prints the value or the error. Equal lines share a client."""

import functools
import ssl
import sys

import tidemark


def refuse(*_, **__):
    raise NotImplementedError


ssl.SSLContext.get_ca_certs = refuse  # as after truststore.inject_into_ssl()


@functools.cache
def client(endpoint, ca):
    return tidemark.Client(endpoint, ca=ca, access_token="a.b", timeout=100)


for line in sys.stdin:
    try:
        print(client(*line.split()).get("key"), flush=True)
    except (tidemark.Error, OSError, ValueError) as error:
        print(repr(error), flush=True)
