"""How a client without endpoints finds the nodes, and what it says if it does not."""

import errno
import os
import unittest
from unittest import mock

import nodes
import tidemark
from support import STACK, Case, virtual_time


class Environment(Case):
    def set(self, **variables):
        others = {name: value for name, value in os.environ.items() if not name.startswith("TIDEMARK_")}
        ours = {f"TIDEMARK_{name}": str(value) for name, value in variables.items()}
        self.enterContext(mock.patch.dict(os.environ, others | ours, clear=True))

    def refuse_connections(self):
        """Somebody's node may run at the default port, so nothing is sent there."""
        return self.enterContext(mock.patch("socket.socket.connect_ex", return_value=errno.ECONNREFUSED))

    def test_the_variables_name_the_nodes_their_ca_and_the_access_token(self):
        stack = self.enterContext(type(STACK)())
        endpoint, ca, token = nodes.start_secured_node(stack)
        (stack.dir / "token").write_text(token + "\n")
        self.set(URL=f"https://localhost:{stack.port()}, {endpoint}", CA=ca, TOKEN_FILE=stack.dir / "token",
                 CONNECT="ignored")
        self.client(None).put("k", 1)
        self.assertEqual(self.client(None).get("k"), 1)
        self.assertRaisesRegex(tidemark.NoEffect, "token", self.client(None, access_token="wrong").get, "k")
        proxy = self.proxy()
        self.client(proxy.endpoint).get(self.key)  # another cluster must not get this access token
        self.assertEqual(proxy.headers("GET", "Authorization"), [None])

    @virtual_time()
    def test_without_variables_it_tries_localhost_and_says_how_to_start_a_node(self):
        self.set(URL="")
        connect = self.refuse_connections()
        with self.assertRaisesRegex(tidemark.Unavailable, "tidemark-node serve --dev"):
            self.client(None, timeout=0.5).put("k", 1)
        self.assertEqual({call.args for call in connect.call_args_list}, {(("127.0.0.1", 7410),)})
        with self.assertRaisesRegex(tidemark.Unavailable, "refused$"):
            self.client(self.cluster.endpoints, timeout=0.5).get("k")

    def test_the_variable_of_the_command_line_is_not_silently_ignored(self):
        self.set(CONNECT="127.0.0.1:9411")
        self.assertRaisesRegex(ValueError, "TIDEMARK_CONNECT.*TIDEMARK_URL", self.client, None)
        self.set(CONNECT="127.0.0.1:7411,127.0.0.1:7421")
        with self.assertLogs("tidemark") as logs:
            self.client(None)
        self.assertRegex(logs.output[0], "TIDEMARK_URL.*using 127.0.0.1:7410")

    def test_a_bad_variable_is_named(self):
        for name in "CA", "TOKEN_FILE":
            self.set(**{name: STACK.dir / "missing"})
            self.assertRaisesRegex(ValueError, f"TIDEMARK_{name}.*No such file", self.client, None)
        self.set(URL="ftp://a")
        self.assertRaisesRegex(ValueError, "TIDEMARK_URL", self.client, None)

    def test_an_access_token_leaves_without_tls_only_for_an_endpoint_with_http(self):
        proxy, first_bytes = self.proxy(), []
        self.client(f"http://{proxy.endpoint}", access_token="a.b").get(self.key)
        self.assertEqual(proxy.headers("GET", "Authorization"), ["Bearer a.b"])

        def refuse(connection, _):
            first_bytes.append(connection.recv(1 << 16)[0])
            connection.sendall(b"HTTP/1.1 400 Bad Request\r\n\r\n")

        proxy.finish_request = refuse
        with virtual_time(), self.assertRaisesRegex(tidemark.Unavailable, f"write http://{proxy.endpoint}"):
            self.client(proxy.endpoint, timeout=1, access_token="a.b").get(self.key)
        self.assertEqual(set(first_bytes), {22})  # a handshake of TLS

    def test_the_advice_to_write_http_keeps_the_default_port(self):
        for endpoint, url in ("127.0.0.1", "127.0.0.1:7410"), ("[::1]/kv", "[::1]:7410/kv"):
            with (mock.patch("socket.socket.connect_ex", return_value=errno.ECONNRESET), virtual_time(),
                  self.assertRaises(tidemark.Unavailable) as raised):
                self.client(endpoint, timeout=1, access_token="a.b").get(self.key)
            self.assertIn(f"write http://{url} for", str(raised.exception))

    def test_at_the_port_for_the_line_protocol_the_right_port_is_named(self):
        db = self.client(self.cluster._nodes[0].client)
        for call in lambda: db.get(self.key), lambda: db.put(self.key, 1):
            self.assertRaisesRegex(tidemark.NoEffect, f"speak HTTP here.*{self.cluster.ports[0]}", call)


class AsyncEnvironment(Environment):
    is_async = True


if __name__ == "__main__":
    unittest.main()
