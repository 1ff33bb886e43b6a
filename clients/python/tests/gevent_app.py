"""The application of gevent_test.py. Its clients are made before gunicorn forks and gevent patches the library."""

import os
import ssl

import gevent
import tidemark
import tidemark.wsgi

ENDPOINT, CA, TOKEN = os.environ["CLUSTER"].split()
OPTIONS = {"access_token": TOKEN, "timeout": 100, "max_connections": 2}
CLIENTS = {"/ca": tidemark.Client(ENDPOINT, ca=CA, **OPTIONS),
           "/tls": tidemark.Client(ENDPOINT, tls=ssl.create_default_context(cafile=CA), **OPTIONS)}
CLIENTS["/ca"].status()


def view(environ, start_response):
    key = environ["PATH_INFO"]
    db = CLIENTS[key]
    # Each of these ends only if a greenlet that waits lets the others run.
    watcher, idle = gevent.spawn(next, db.changes(key)), gevent.spawn(list, db.changes("nothing"))
    reads = [gevent.spawn(db.get, key) for _ in range(10)]
    gevent.joinall(reads, raise_error=True)
    db.put(key, "written")
    value = watcher.get().value
    db.close()
    start_response("200 OK", [])
    return [f"{value} {idle.get()}".encode()]


app = tidemark.wsgi.Middleware(view, "secret")
