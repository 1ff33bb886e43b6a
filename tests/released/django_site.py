"""Serves one request of a Django site that keeps its sessions in Tidemark.

    django_site.py ENDPOINT COOKIE_HEADER CHANGES [FOLDER STEP]

CHANGES is a JSON object to merge into the session, or null to log out. Prints the session and the session token that
the request came with, and the cookies that the response sets. With FOLDER, the site is at this STEP of a move from a
store in that folder. express_site.js does the same.
"""

import contextlib
import json
import sys
from typing import Any

import django
from django.conf import settings
from django.http import JsonResponse
from django.test import Client
from django.urls import path

endpoint, cookie_header, changes, *move = sys.argv[1:]
settings.configure(
    TIDEMARK={"endpoints": endpoint, "timeout": 60},
    SESSION_ENGINE="tidemark.django",
    SESSION_COOKIE_AGE=100 * 365 * 86400,  # so that the samples do not expire
    MIDDLEWARE=["tidemark.django.middleware", "django.contrib.sessions.middleware.SessionMiddleware"],
    SECRET_KEY="the secret of the samples",
    ALLOWED_HOSTS=["testserver"],
    ROOT_URLCONF=__name__,
)
if move:
    settings.SESSION_ENGINE = "tidemark.django_move"
    settings.CACHES = {"default": {"BACKEND": "django.core.cache.backends.filebased.FileBasedCache", "LOCATION": move[0]}}
    settings.TIDEMARK_SESSION_MOVE = {"from": "django.contrib.sessions.backends.cache", "step": int(move[1])}
django.setup()


def view(request: Any) -> JsonResponse:
    try:
        found = {"token": request.tidemark.token, "session": dict(request.session.items())}
    except OSError:  # The old store has failed. A logout then fails too, but leaves a marker.
        if changes != "null":
            raise
        settings.SESSION_COOKIE_AGE = 3650 * 86400  # the marker's lifetime, and the longest that a node accepts
        with contextlib.suppress(OSError):
            request.session.flush()
        return JsonResponse({}, status=500)
    if changes == "null":
        request.session.flush()
    elif changes != "{}":
        request.session.update(json.loads(changes))
    return JsonResponse(found)


urlpatterns = [path("", view)]
response = Client().get("/", HTTP_COOKIE=cookie_header)
print(json.dumps({**response.json(), "cookies": {name: one.coded_value for name, one in response.cookies.items()}}))
