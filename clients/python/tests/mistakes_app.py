"""Stores a note and shows it, with the mistake that the path names: mistakes_app.py PORT ENDPOINTS."""

import concurrent.futures
import sys

import tidemark
from django.conf import settings
from django.core.servers import basehttp
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import path

settings.configure(TIDEMARK={"endpoints": sys.argv[2]}, MIDDLEWARE=["tidemark.django.middleware"],
                   SECRET_KEY="for this test only", ALLOWED_HOSTS=["127.0.0.1"], ROOT_URLCONF=__name__)
db = tidemark.Client(sys.argv[2], timeout=600)  # a slow read must not be sent twice, because the test counts reads
pool = concurrent.futures.ThreadPoolExecutor()
jobs = []


def write(_, mistake, key):
    session = tidemark.current_session()
    db.put("visited", True)  # a user without any write has no cookie, and reads linearizably
    before = session.token
    pool.submit(db.put, key, "note", session=None if mistake == "pool" else session).result()
    jobs.append(before if mistake == "job" else session.token)
    return HttpResponse()


def show(_, mistake, key):
    return HttpResponse(str(db.get(key, session=tidemark.Session("new") if mistake == "new" else None)))


def work(_, key, **__):
    return HttpResponse(str(db.get(key, session=tidemark.Session(jobs.pop()))))


urlpatterns = [path(f"{view.__name__}/<mistake>/<key>", view) for view in (write, show, work)]
basehttp.run("127.0.0.1", int(sys.argv[1]), get_wsgi_application(), threading=True)
